package pgtable

import (
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

// escapeElement escapes a quoted element of an array literal.
var escapeElement = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// array converts a JSON list to the literal for an array type that is nested the given number of times. Any other value
// is a literal already.
func (t *Type) array(v sqltable.Value, arrays, dimensions int) (string, error) {
	if !v.IsList() && v.IsCaptured() {
		return v.Content(), nil
	} else if !v.IsList() {
		s, err := t.scalar(plain, v)
		if err != nil {
			return "", err
		}
		return t.encodeElements(s, arrays)
	}
	// A nested list is another dimension, unless it can be the value of an element.
	nests := t.class != document || dimensions > 1
	var elementType *tabledef.Type
	if v.IsCaptured() {
		elementType = v.Source.Element
		nests = elementType.Kind != tabledef.JSON
	}
	literal := append(make([]byte, 0, 2*len(v.Text)), '{')
	for element := range v.Elements {
		var s string
		var err error
		quoted := true
		switch {
		case element.Kind == filter.Null:
			s = "NULL"
			quoted = false
		case arrays > 1 && !v.IsCaptured():
			s, err = t.array(element, arrays-1, 1)
		case nests && element.IsList():
			s, err = t.array(element, arrays, dimensions-1)
			quoted = false
		default:
			element.Source = elementType
			s, err = t.scalar(t.class, element)
		}
		if err != nil {
			return "", err
		}
		if len(literal) > 1 {
			literal = append(literal, t.Delimiter...)
		}
		if quoted {
			literal = append(append(append(literal, '"'), escapeElement.Replace(s)...), '"')
		} else {
			literal = append(literal, s...)
		}
	}
	return string(append(literal, '}')), nil
}

// literalElement matches a quoted or an unquoted element of an array literal whose delimiter is a comma.
var literalElement = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|(?:[[:space:]]*(?:\\.|[^{},"\\[:space:]]))+`)

// literalEscape matches an escaped character in an array literal.
var literalEscape = regexp.MustCompile(`(?s)\\(.)`)

// encodeElements applies the rules for scalars to the elements of an array literal, if the server could round or
// truncate them. It leaves the bounds and the syntax to the server.
func (t *Type) encodeElements(literal string, arrays int) (_ string, err error) {
	start := strings.IndexByte(literal, '{')
	if start < 0 || slices.Contains([]class{plain, paddedChar, integer, document, bytea, uuid}, t.class) {
		return literal, nil
	}
	elements := literalElement.ReplaceAllStringFunc(literal[start:], func(token string) string {
		text := strings.TrimLeft(token, " \t\n\v\f\r")
		if err != nil || strings.EqualFold(text, "NULL") {
			return token
		}
		if text[0] == '"' {
			text = text[1 : len(text)-1]
		}
		text = literalEscape.ReplaceAllString(text, "$1")
		var encoded string
		if arrays > 1 {
			encoded, err = t.encodeElements(text, arrays-1)
		} else {
			encoded, err = t.encodeElement(text)
		}
		if encoded == text {
			return token
		}
		return `"` + escapeElement.Replace(encoded) + `"`
	})
	return literal[:start] + elements, err
}

// encodeElement encodes an innermost element of an array literal. One in an unknown notation cannot be checked, and is
// rejected only if the element type has a scale, a precision or a length.
func (t *Type) encodeElement(text string) (string, error) {
	s, err := t.scalar(t.class, sqltable.Mapped(filter.Result{Kind: filter.Text, Text: text}))
	if t.Modifier < 0 && sqltable.IsUnknownNotation(err) {
		return text, nil
	}
	return s, err
}
