package sqltable

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

// Value is the input of an encoder: the result of an expression, or a value of a captured column.
type Value struct {
	filter.Result
	// Source is the type of the captured column, or nil. If it is set, Text is in the JSON format of row events.
	Source *tabledef.Type
	Engine tabledef.Engine
}

// Mapped returns the Value for the result of an expression.
func Mapped(r filter.Result) Value { return Value{Result: r} }

// Captured returns the Value for a captured value other than NULL. It shares memory with v, which must not change while
// the Value or its encoding is in use.
func Captured(engine tabledef.Engine, source *tabledef.Type, v tabledef.Value) Value {
	return Value{Result: filter.Result{Kind: filter.JSON, Text: asString(v)}, Source: source, Engine: engine}
}

// asString and asBytes avoid copying every value that a mirror writes.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
func asBytes(s string) []byte  { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// IsCaptured reports whether v is a value of a captured column.
func (v *Value) IsCaptured() bool { return v.Source != nil }

// From reports whether v is a value of a captured column of one of the given kinds.
func (v *Value) From(kinds ...tabledef.Kind) bool {
	return v.IsCaptured() && slices.Contains(kinds, v.Source.Kind)
}

// Content returns the text of v, without the JSON encoding of a captured string.
func (v *Value) Content() string {
	if !v.IsCaptured() || len(v.Text) < 2 || v.Text[0] != '"' {
		return v.Text
	}
	return asString(jsonwalk.Unquote(asBytes(v.Text)))
}

// SQLText is like Content, but formats a captured value with sqltext.FromValue.
func (v *Value) SQLText() string {
	if !v.IsCaptured() {
		return v.Text
	}
	return asString(sqltext.FromValue(v.Source, asBytes(v.Text)))
}

// HasSurrogate reports whether an expression returned a string with an unpaired surrogate.
func (v *Value) HasSurrogate() bool {
	return !v.IsCaptured() && v.Kind != filter.Bytes && !utf8.ValidString(v.Text)
}

// IsList reports whether v is a JSON list.
func (v *Value) IsList() bool {
	return v.Kind == filter.JSON && strings.HasPrefix(v.Text, "[")
}

// Elements iterates over the elements of a list. They have the list's Source.
func (v *Value) Elements(yield func(Value) bool) {
	if !v.IsCaptured() {
		for _, element := range v.Members() {
			if !yield(Mapped(element)) {
				return
			}
		}
		return
	}
	list, _ := jsonwalk.List(asBytes(v.Text))
	for raw, ok := list.Next(); ok; raw, ok = list.Next() {
		element := Captured(v.Engine, v.Source, raw)
		if raw[0] == 'n' {
			element.Kind = filter.Null
		}
		if !yield(element) {
			return
		}
	}
}

// CheckSpaces rejects a string that exceeds a column's length and ends with a space. A database rejects any other
// string that is too long, but silently removes trailing spaces.
func CheckSpaces(s string, length int) error {
	if strings.HasSuffix(s, " ") && utf8.RuneCountInString(s) > length {
		return fmt.Errorf("the string, including its trailing spaces, exceeds the column's length of %d", length)
	}
	return nil
}
