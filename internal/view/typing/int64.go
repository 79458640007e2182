package typing

import (
	"slices"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// A column without a type stores a 64-bit integer of a Protobuf state as a number. Release 0.4 stored its text, so
// programs compare it with either form.

func (v value) isText() bool { return v.typ == Text || (v.onlyText && !v.hasInt64) }

// integerOrText converts the text of an integer to the form in which such a column stores it.
func (v value) integerOrText() value { return v.replace(Unknown, call("integer", v.sql)) }

// comparesInt64WithText reports whether the first value is such an integer and another is text, or the reverse.
func comparesInt64WithText(values []value) bool {
	first := values[0]
	return slices.ContainsFunc(values[1:], func(v value) bool {
		return (first.hasInt64 && v.isText()) || (first.isText() && v.hasInt64)
	})
}

// compareInt64s tests equality on text, because the column may hold both forms. It orders by value, as ORDER BY does.
func compareInt64s(values []value, equality bool) (collation string) {
	mayBeText := func(v value) bool { return v.hasInt64 && !v.onlyNumbers }
	if !equality && slices.ContainsFunc(values, mayBeText) { // SQLite would order all text after a converted bound
		for i, v := range values {
			values[i] = v.text()
		}
		return sqlite.NumberOrText
	}
	for i, v := range values {
		switch {
		case equality && v.hasInt64:
			values[i] = v.text()
		case equality && v.typ.isNumber():
			values[i] = v.replace(Text, call("shortest", v.sql))
		case !equality && v.isText():
			values[i] = v.integerOrText()
		}
	}
	if equality {
		compareKeys(values)
	}
	return ""
}
