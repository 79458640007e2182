package readside

import (
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const prefix = "COS_READ_SIDE_CONFIG__"

// fromVariables parses the legacy format, which has one variable per setting, named SETTING__ID. Only "true" and
// "false" are recognized as booleans, ignoring case.
func fromVariables(all map[string]string) (found []Definition, err error) {
	byID := map[string]*Definition{}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		setting, id, ok := strings.Cut(name, "__")
		if !ok || id == "" || strings.Contains(id, "__") {
			return nil, variableError(name, "missing read side ID; use the form %sHOST__ID, where ID does not contain __", prefix)
		}
		d := byID[id]
		if d == nil {
			d = &Definition{ID: id, AutoStart: true, Enabled: true}
			byID[id] = d
		}
		if err := d.setVariable(setting, all[name]); err != nil {
			return nil, variableError(name, "%w", err)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		if err := byID[id].check(); err != nil {
			return nil, variableError("…__"+id, "%w", err)
		}
		found = append(found, *byID[id])
	}
	return found, nil
}

func variableError(name, format string, args ...any) error {
	return errs.New(errs.Invalid, "variable "+strings.ReplaceAll(prefix+name, "%", "%%")+": "+format, args...).With("field", prefix+name)
}

// setVariable applies one setting.
func (d *Definition) setVariable(setting, value string) error {
	is := func(word string) bool { return strings.EqualFold(strings.TrimSpace(value), word) }
	switch setting {
	case "USE_TLS":
		d.TLS = is("true")
	case "AUTO_START":
		d.AutoStart = is("true")
	case "ENABLED":
		d.Enabled = !is("false")
	case "HOST":
		return d.setter("host")(value)
	case "PORT":
		return d.setter("port")(value)
	case "PROTOCOL":
		return d.setter("protocol")(value)
	case "TIMEOUT":
		return d.setter("timeout")(value)
	case "FAILURE_POLICY":
		return d.setter("failurePolicy")(value)
	default:
		return errs.New(errs.Invalid, "unknown setting %.60q; use HOST, PORT, PROTOCOL, USE_TLS, TIMEOUT, AUTO_START, ENABLED or FAILURE_POLICY", setting)
	}
	return nil
}
