package pgtable

import (
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

var (
	// ErrNUL reports a captured string that only a bytea column can store.
	ErrNUL = errors.New("PostgreSQL cannot store U+0000 in text")

	errInvalidCharacter = errors.New("the string contains U+0000 or an unpaired surrogate, which this column cannot store; use a json column")
	errTruncated        = errors.New("the column would truncate the string; change the column to text")
)

// Encode returns a value in the column's input format. null is true for SQL NULL. It fails if the server would accept
// the value, but store another one.
func (t *Type) Encode(v sqltable.Value) (s string, null bool, err error) {
	switch {
	case v.Kind <= filter.Null && !(t.RejectsNull && t.is(document)):
		return "", true, nil
	case v.Verbatim && !t.is(bytea):
		s, err = t.scalar(plain, v)
		s = t.localize(s)
	case t.Arrays > 0 && (!v.IsCaptured() || v.From(tabledef.Array)):
		s, err = t.array(v, t.Arrays, t.Dimensions)
	default:
		s, err = t.scalar(t.class, v)
	}
	if err != nil {
		return "", false, err
	}
	return s, false, nil
}

// EncodeKey returns the canonical text of a key value, so that values that are equal on the server have equal text.
func (t *Type) EncodeKey(v sqltable.Value) (string, error) {
	s, _, err := t.Encode(v)
	switch {
	case err != nil:
		return "", err
	case t.is(integer):
		return s, sqltable.CheckIntegerKey(s)
	case t.is(decimal):
		s = sqltable.ShortDecimal(s)
	case t.is(uuid):
		s = strings.ToLower(s)
	}
	return s, nil
}

// scalar returns the text of a value or of an array element.
func (t *Type) scalar(of class, v sqltable.Value) (string, error) {
	if v.From(tabledef.JSON) || (of == document && v.From(tabledef.Array)) {
		return v.Text, nil
	}
	v.Text = v.Content()
	switch {
	case of == document && !v.IsCaptured():
		return string(v.AppendJSON(nil)), nil
	case of == document && v.From(tabledef.JSONText):
		return string(tabledef.Document([]byte(v.Text))), nil
	case of == bytea:
		return binaryText(v)
	}
	hasNUL := strings.IndexByte(v.Text, 0) >= 0
	if hasNUL && v.IsCaptured() {
		return "", ErrNUL
	} else if hasNUL || (!v.IsCaptured() && !utf8.ValidString(v.Text)) {
		return "", errInvalidCharacter
	}
	switch of {
	case integer, decimal, float4, float8, money:
		return t.number(of, v)
	case instant, zonedInstant, date, clock, zonedClock:
		return t.temporal(of, v)
	case varchar, paddedChar, identifierName, singleByte:
		return v.Text, t.checkLength(of, v)
	}
	return v.Text, nil
}

// binaryText returns a value in the hexadecimal format of bytea, in which the server interprets no other backslashes.
func binaryText(v sqltable.Value) (string, error) {
	switch {
	case v.HasSurrogate():
		return "", errInvalidCharacter
	case v.From(tabledef.Bytes), !v.IsCaptured() && v.Kind != filter.Bytes && hexBytes.MatchString(v.Text):
		return v.Text, nil
	}
	return `\x` + hex.EncodeToString([]byte(v.Text)), nil
}

// The output formats of bytea, and of a "char" outside of ASCII.
var (
	hexBytes  = regexp.MustCompile(`^\\x(?:[0-9a-fA-F]{2})*$`)
	octalByte = regexp.MustCompile(`^\\[23][0-7]{2}$`)
)

// checkLength rejects a string that the column would truncate without an error.
func (t *Type) checkLength(of class, v sqltable.Value) error {
	s := v.Text
	length := t.Modifier - typmodHeader
	switch {
	case v.IsCaptured():
		if length >= 0 && len(s) > length && utf8.RuneCountInString(s) > length {
			return fmt.Errorf("the value has more than %d characters; widen the column in the target", length)
		}
	case of == varchar && length >= 0:
		return sqltable.CheckSpaces(s, length)
	case of == identifierName && len(s) > MaxNameLength, of == singleByte && len(s) > 1 && !octalByte.MatchString(s):
		return errTruncated
	}
	return nil
}

// checkFraction rejects a number or a time with more fractional digits than limit, unless that is negative.
func checkFraction(s string, limit int) error {
	if limit >= 0 && fractionDigits(s) > limit {
		return fmt.Errorf("the value has more than %d fractional digits; widen the column in the target", limit)
	}
	return nil
}

// fractionDigits returns the number of significant digits after the decimal point.
func fractionDigits(s string) (n int) {
	_, fraction, _ := strings.Cut(s, ".")
	for i := 0; i < len(fraction) && fraction[i] >= '0' && fraction[i] <= '9'; i++ {
		if fraction[i] != '0' {
			n = i + 1
		}
	}
	return n
}
