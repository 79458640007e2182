package filter

import (
	"iter"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// Name is a text in which expressions stand, such as the name of an event's type.
type Name struct{ pieces []namePiece }

// namePiece is a text, or an expression that gives one.
type namePiece struct {
	text  string
	value *Value
}

// Name compiles a name of its parts: pairs of a text and an expression, one of which is empty. Errors are those of Value.
func (l *Language) Name(field string, parts iter.Seq2[string, string]) (*Name, error) {
	n := new(Name)
	for text, expression := range parts {
		p := namePiece{text: text}
		if expression != "" {
			var err error
			if p.value, err = l.Value(expression, field); err != nil {
				return nil, err
			}
		}
		n.pieces = append(n.pieces, p)
	}
	return n, nil
}

// Of puts the name together. The error is that of Value.Name.
func (n *Name) Of(s *Scope) (string, error) {
	if len(n.pieces) == 1 && n.pieces[0].value == nil {
		return n.pieces[0].text, nil
	}
	var name strings.Builder
	for _, p := range n.pieces {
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

// Name is Of for an expression that names something: a text, or a number's digits. Anything else is invalid, as is a missing field.
func (x *Value) Name(s *Scope) (string, error) {
	r, err := x.Of(s)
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

// Missing is the error for who needs the value where there is none.
func (x *Value) Missing() error {
	return errs.New(errs.Invalid, "%s: the expression reads a field that the event does not have", x.field).With("field", x.field)
}
