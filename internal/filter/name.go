package filter

import (
	"iter"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Name is a string template with embedded expressions, used for example for an event's type.
type Name struct{ parts []namePart }

// namePart is either literal text or an expression.
type namePart struct {
	text  string
	value *Value
}

// Name compiles a template. Each part is a pair of literal text and an expression, one of which is empty. It returns
// the same errors as Value.
func (l *Language) Name(field string, parts iter.Seq2[string, string]) (*Name, error) {
	n := new(Name)
	for text, expression := range parts {
		p := namePart{text: text}
		if expression != "" {
			var err error
			if p.value, err = l.Value(expression, field); err != nil {
				return nil, err
			}
		}
		n.parts = append(n.parts, p)
	}
	return n, nil
}

// Eval renders the template. It returns the same errors as Value.Name.
func (n *Name) Eval(s *Scope) (string, error) {
	if len(n.parts) == 1 && n.parts[0].value == nil {
		return n.parts[0].text, nil
	}
	var name strings.Builder
	for _, p := range n.parts {
		if p.value != nil {
			var err error
			if p.text, err = p.value.Name(s); err != nil {
				return "", err
			}
		}
		name.WriteString(p.text)
	}
	return name.String(), nil
}

// Name evaluates an expression that must return a string or a number, and returns the result as text. Any other result,
// or a missing field, is an invalid error.
func (x *Value) Name(s *Scope) (string, error) {
	r, err := x.Eval(s)
	switch {
	case err != nil:
		return "", err
	case r.Kind == None:
		return "", x.Missing()
	case r.Kind != Text && r.Kind != Number:
		return "", errs.New(errs.Invalid, "%s: the expression must return a string or a number", x.field).With("field", x.field)
	}
	return r.Text, nil
}

// Missing returns the error for a required value whose expression read a missing field.
func (x *Value) Missing() error {
	return errs.New(errs.Invalid, "%s: the expression reads a field that the event does not have", x.field).With("field", x.field)
}
