package node

import (
	"cmp"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// AcceptedFields returns every setting under every name that is accepted as input: the fields of [Fields], followed by
// an alias for each renamed setting.
func AcceptedFields() []Field {
	fields := Fields()
	for _, f := range fields {
		if f.Former != "" {
			fields = append(fields, f.alias())
		}
	}
	return fields
}

// alias returns the setting under its former name.
func (f Field) alias() Field {
	f.Name = f.Former
	return f
}

// IsAlias reports whether f is a renamed setting under its former name.
func (f Field) IsAlias() bool { return f.Name == f.Former }

// stableName returns the name that identifies the setting in machine-readable output. A rename does not change it.
func (f Field) stableName() string { return cmp.Or(f.Former, f.Name) }

// CheckAliases returns an error if values, which is keyed by setting name, sets a renamed setting to different values
// under its two names.
func CheckAliases(values map[string]string) error {
	return checkAliases(values, "", func(f Field) string { return f.Name })
}

// checkAliases is CheckAliases for one source of settings. keyOf returns a setting's key in values, and the error shows
// the keys after prefix. Values from different sources never conflict: the usual precedence applies.
func checkAliases(values map[string]string, prefix string, keyOf func(Field) string) error {
	for _, f := range Fields() {
		if f.Former == "" {
			continue
		}
		key, formerKey := keyOf(f), keyOf(f.alias())
		value, ok := values[key]
		formerValue, formerOK := values[formerKey]
		if ok && formerOK && f.normalize(value) != f.normalize(formerValue) {
			return errs.New(errs.Invalid, "%s and its former name %s are set to different values (%q and %q); remove %s",
				prefix+key, prefix+formerKey, value, formerValue, prefix+formerKey).With("field", f.stableName())
		}
	}
	return nil
}

// normalize returns the canonical form of a value, so that 1GiB equals 1024MiB. An invalid value is returned unchanged.
func (f Field) normalize(value string) string {
	var c Config
	if f.Set(&c, value) != nil {
		return value
	}
	return f.Get(&c)
}
