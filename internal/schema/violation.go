package schema

import (
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

// Violation describes where data or a schema is invalid, and which rule it breaks. It never contains a value from the
// data.
type Violation struct {
	// Field is the path of the value, such as data.items[2].price. For an invalid schema, it is a path in the schema.
	Field string
	// Rule completes a sentence that starts with Field, for example "is missing".
	Rule string
	// ValidNames lists the valid names to suggest if the last name in Field is unknown.
	ValidNames []string
	// Limit is set if validation was abandoned because it exceeded this limit.
	Limit string
	// Panic is set if validation was abandoned because it panicked. It wraps an *errs.Panic.
	Panic error
}

// Guard returns the result of check. If check panics, it returns a Violation with Panic set, so that the data is not
// mistaken for valid.
func Guard(check func() *Violation) (m *Violation) {
	if err := errs.Guard(func() error { m = check(); return nil }); err != nil {
		return &Violation{Field: root, Rule: "cannot be validated: " + err.Error(), Panic: err}
	}
	return m
}

// limitViolation returns the Violation for data that is too large or too deeply nested to decode. err is the too_large
// error, whose limit name is copied to Violation.Limit.
func limitViolation(err error) *Violation {
	return &Violation{Field: root, Rule: "cannot be decoded: " + err.Error(), Limit: errs.As(err).Details["limit"]}
}

// Code returns the error code with which to refuse the data.
func (v *Violation) Code() errs.Code {
	switch {
	case v.Panic != nil:
		return errs.Internal
	case v.Limit != "":
		return errs.TooLarge
	}
	return errs.Invalid
}

// Unwrap returns the recovered panic, if there is one.
func (v *Violation) Unwrap() error { return v.Panic }

// Error returns the field followed by the rule.
func (v *Violation) Error() string { return strings.TrimSpace(v.Field + " " + v.Rule) }

// plainName matches the names that need no quotes in a path.
var plainName = lazy.Regexp(`^[\pL_$][\pL\pN_$-]{0,59}$`)

// memberPath returns the path of an object's member.
func memberPath(path, name string) string {
	if !plainName().MatchString(name) {
		return fmt.Sprintf("%s[%.60q]", path, name)
	}
	if path == "" {
		return name
	}
	return path + "." + name
}

// itemPath returns the path of a list's item.
func itemPath(path string, i int) string { return fmt.Sprintf("%s[%d]", path, i) }
