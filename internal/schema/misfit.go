package schema

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// Misfit says where something does not fit a schema, and which rule it breaks. It shows no value of the data.
type Misfit struct {
	// Field is the place: data.items[2].price; for a schema, the place in it.
	Field string
	// Rule goes on where the field's name ends: "is missing".
	Rule string
	// Known are fields that could have been meant, where there is none by the last name of Field.
	Known []string
	// Limit is set if there is no verdict because the check exceeded this limit.
	Limit string
	// Panic is set if there is no verdict because the check panicked. It wraps an *errs.Panic.
	Panic error
}

// Guard returns the result of check. If check panics, it returns a Misfit with Panic set, so that the data is not
// mistaken for valid.
func Guard(check func() *Misfit) (m *Misfit) {
	if err := errs.Guard(func() error { m = check(); return nil }); err != nil {
		return &Misfit{Field: root, Rule: "cannot be validated: " + err.Error(), Panic: err}
	}
	return m
}

// overLimit converts a too_large error about the data.
func overLimit(err error) *Misfit {
	return &Misfit{Field: root, Rule: "cannot be decoded: " + err.Error(), Limit: errs.As(err).Details["limit"]}
}

// Code returns the error code with which to refuse the data.
func (m *Misfit) Code() errs.Code {
	switch {
	case m.Panic != nil:
		return errs.Internal
	case m.Limit != "":
		return errs.TooLarge
	}
	return errs.Invalid
}

// Unwrap returns the recovered panic, if there is one.
func (m *Misfit) Unwrap() error { return m.Panic }

// Error is the whole sentence.
func (m *Misfit) Error() string { return strings.TrimSpace(m.Field + " " + m.Rule) }

// plainName is a name that needs no quotes in a place.
var plainName = regexp.MustCompile(`^[\pL_$][\pL\pN_$-]{0,59}$`)

// below gives the place of a member.
func below(place, name string) string {
	if !plainName.MatchString(name) {
		return fmt.Sprintf("%s[%.60q]", place, name)
	}
	if place == "" {
		return name
	}
	return place + "." + name
}

// item gives the place of an item of a list.
func item(place string, i int) string { return fmt.Sprintf("%s[%d]", place, i) }
