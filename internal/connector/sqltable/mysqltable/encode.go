package mysqltable

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
)

var (
	errInexact           = errors.New("the column would reject or change the value")
	errUnpairedSurrogate = errors.New("the string contains an unpaired surrogate, which this column cannot store; use a json column")
	errNotInteger        = errors.New("the column requires an integer value; use round(x) in the expression to round a fraction")
	errYear              = errors.New("the column would add a century to a year below 100")
	errNegative          = errors.New("the column cannot store a negative number")
	errLabel             = errors.New("the value is not one of the column's labels, in their exact spelling")
	errPadded            = errors.New("the column would pad the value with zero bytes; change the column to varbinary")
)

// form is the syntax in which a value's text is written.
type form uint8

const (
	quoted      form = iota
	bare             // a number or an expression
	hexadecimal      // the digits of a binary string
)

// Append appends a value as a literal for the column. It fails if the server would accept the value, but store another
// one.
func (t *Type) Append(dst []byte, v sqltable.Value) ([]byte, error) {
	document := t.kind == tabledef.JSON
	verbatim := v.Verbatim && t.kind != tabledef.Timestamp && t.kind != tabledef.Date // the server rejects RFC 3339
	v.Text = v.SQLText()
	switch {
	case v.Kind <= filter.Null && !(document && t.notNull):
		return append(dst, "null"...), nil
	case verbatim && !(document && json.Valid([]byte(v.Text))):
		return AppendUntyped(dst, v.Result)
	case document:
		return t.appendDocument(dst, v)
	}
	s, as, err := t.format(v)
	isText := v.From(tabledef.Text, tabledef.Enum, tabledef.Set)
	switch {
	case (err != nil && v.IsCaptured()) || (isText && !t.keepsText(v.Text)):
		return nil, fmt.Errorf("type %.80s cannot store the value %.40q exactly; alter the target column to a type "+
			"that can, such as text", t.SQLType, v.Text)
	case err != nil:
		return nil, err
	case as == quoted && v.IsCaptured():
		return AppendString(dst, s), nil
	case as == quoted && v.Kind == filter.Bytes:
		return AppendBytes(dst, []byte(s)), nil
	}
	return as.append(dst, s), nil
}

func (f form) append(dst []byte, s string) []byte {
	switch f {
	case bare:
		return append(dst, s...)
	case hexadecimal:
		return append(append(append(dst, "x'"...), s...), '\'')
	}
	return appendText(dst, s)
}

// jsonNumber matches a JSON number.
var jsonNumber = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?$`)

// AppendUntyped appends a literal of the value's own type, because the target type is unknown.
func AppendUntyped(dst []byte, v filter.Result) ([]byte, error) {
	v.Verbatim = false
	switch {
	case v.Kind == filter.Bool:
		return append(dst, v.Text...), nil
	case v.Kind == filter.Number && jsonNumber.MatchString(v.Text):
		if v.Text[0] == '-' { // after a minus sign, it would start a comment
			return append(append(append(dst, '('), v.Text...), ')'), nil
		}
		return append(dst, v.Text...), nil
	case v.Kind == filter.Time:
		return anyTimestamp.Append(dst, sqltable.Mapped(v))
	}
	return anyText.Append(dst, sqltable.Mapped(v))
}

// appendDocument appends a JSON document. A captured one is always an expression of the type json, because rows are
// compared with it.
func (t *Type) appendDocument(dst []byte, v sqltable.Value) ([]byte, error) {
	var doc []byte
	if v.IsCaptured() || v.Verbatim || (t.textual && v.Kind == filter.Text && isDocument(v.Text)) {
		doc = []byte(v.Text)
	} else {
		doc = v.AppendJSON(nil)
	}
	if t.Name == "json" && (v.IsCaptured() || hasInexactNumber(doc)) {
		return appendJSON(dst, doc)
	}
	return appendText(dst, string(doc)), nil
}

// isDocument reports whether s is JSON that cannot be mistaken for an ordinary string.
func isDocument(s string) bool {
	return s != "" && strings.IndexByte(`{["`, s[0]) >= 0 && json.Valid([]byte(s))
}

// format returns a value's text in the column's format. The Text of v must be its SQLText.
func (t *Type) format(v sqltable.Value) (s string, as form, err error) {
	if v.HasSurrogate() {
		return "", quoted, errUnpairedSurrogate
	}
	switch t.kind {
	case tabledef.Int, tabledef.Year, tabledef.Decimal, tabledef.Float:
		s, err = t.number(v)
		if t.IsInteger() || v.IsCaptured() {
			as = bare
		}
	case tabledef.Date, tabledef.Timestamp, tabledef.Duration:
		s, err = t.temporal(v)
	case tabledef.Bytes:
		s, err = t.binary(v)
		as = hexadecimal
	case tabledef.Enum:
		return v.Text, quoted, t.checkLabel(v.Text, v.IsCaptured())
	case tabledef.JSON:
		s = v.Text
	default:
		return t.characters(v)
	}
	return s, as, err
}

// keepsText reports whether a column that accepts a string also returns it in the same form, unlike an int column for
// the string 007.
func (t *Type) keepsText(s string) bool {
	switch t.kind {
	case tabledef.Int, tabledef.Year, tabledef.Decimal:
		_, fraction, _ := strings.Cut(s, ".")
		negativeZero := strings.HasPrefix(s, "-") && sqltext.Significant(s) == ""
		return sqltext.IsNumber(s) && sqltext.IsDecimal(s) && len(fraction) == t.Size(1) && !negativeZero
	case tabledef.Float:
		f, err := strconv.ParseFloat(s, t.FloatBits())
		return err == nil && strconv.FormatFloat(f, 'f', -1, t.FloatBits()) == s
	case tabledef.Timestamp, tabledef.Duration:
		_, fraction, _ := strings.Cut(s, ".")
		return strings.Contains(s, ":") && len(fraction) == t.Size(0)
	}
	return true
}

// temporal returns the text for a date, time or timestamp column.
func (t *Type) temporal(v sqltable.Value) (string, error) {
	switch {
	case v.IsCaptured() && !t.storesTime(v.Text):
		return "", errInexact
	case v.IsCaptured():
		return v.Text, nil
	case t.kind == tabledef.Date:
		return sqltable.ParseDate(v.Text)
	case t.kind == tabledef.Duration:
		return sqltable.ParseClock(v.Text, t.Size(0), false)
	}
	at, err := sqltable.ParseTimestamp(v.Text)
	fraction := sqltable.Fraction(at.Fraction+"000000", t.Size(0))
	return at.Date + " " + cmp.Or(at.Clock, "00:00:00") + fraction + at.Era, err
}

// storesTime reports whether s has the format of a temporal column, and fits its precision.
func (t *Type) storesTime(s string) bool {
	is := func(text, layout string) bool { return len(text) == len(layout) && sqltext.Matches(text, layout) }
	whole, fraction, ok := sqltext.Fraction(s)
	switch {
	case !ok || len(fraction) > t.Size(0):
		return false
	case t.kind == tabledef.Duration:
		whole = strings.TrimPrefix(whole, "-")
		return is(whole, "00:00:00") || is(whole, "000:00:00")
	}
	return is(s, sqltext.DateLayout) || (t.kind == tabledef.Timestamp && is(whole, sqltext.TimestampLayout))
}

// binary returns the hexadecimal digits for a binary column.
func (t *Type) binary(v sqltable.Value) (string, error) {
	digits, err := sqltext.HexDigits(v.Text)
	isHex := v.From(tabledef.Bytes) || (v.Kind == filter.Text && err == nil)
	if !isHex {
		digits = hex.EncodeToString([]byte(v.Text))
	} else if err != nil {
		return "", err
	}
	switch {
	case t.Name != "binary":
	case len(digits) < 2*t.Size(0):
		return "", errPadded
	case len(digits) > 2*t.Size(0) && v.IsCaptured():
		return "", errInexact
	}
	return digits, nil
}

// checkLabel rejects a name that is not a label of an enum or set. The server would match it under the collation, or
// read a number as a position. The catalog shows a character outside of utf8mb3 as a question mark.
func (t *Type) checkLabel(name string, captured bool) error {
	shown := func(r rune) rune {
		if r > 0xffff {
			return '?'
		}
		return r
	}
	switch {
	case slices.Contains(t.Labels, name), slices.Contains(t.Labels, strings.Map(shown, name)):
	case captured && name == "": // the value that a lenient server stores in place of an invalid one
	case captured && utf8.RuneCountInString(name) < len(name) && strings.Contains(strings.Join(t.Labels, ""), "?"):
	default:
		return errLabel
	}
	return nil
}

// set returns the text for a set column, given a list of labels or their text.
func (t *Type) set(v sqltable.Value) (_ string, err error) {
	var names []string
	if v.IsList() {
		for element := range v.Elements {
			names = append(names, element.Text)
		}
	} else if v.Text != "" {
		names = strings.Split(v.Text, ",")
	}
	for _, name := range names {
		err = cmp.Or(err, t.checkLabel(name, false))
	}
	return strings.Join(names, ","), err
}

// characters returns the text for any other column. A captured time, float or padded string has the text that ALTER
// TABLE gives it, so that rows still match after their column has been converted.
func (t *Type) characters(v sqltable.Value) (string, form, error) {
	s := v.Text
	switch {
	case !v.IsCaptured() && t.kind == tabledef.Set:
		s, err := t.set(v)
		return s, quoted, err
	case !v.IsCaptured() && t.Name == "uuid":
		s = strings.ToLower(s)
	case v.From(tabledef.Text):
		if v.Source.Padded && v.Source.Length > 0 && v.Engine == tabledef.Postgres {
			s = strings.TrimRight(s, " ")
		}
	case v.From(tabledef.Time, tabledef.Duration),
		v.From(tabledef.Timestamp, tabledef.TimestampTZ) && sqltext.IsTimestamp(s):
		s = sqltext.PadFraction(s, v.Source.Scale)
	case v.From(tabledef.Float) && sqltext.IsNumber(s):
		if f, err := strconv.ParseFloat(s, 64); err == nil {
			return "concat(" + strconv.FormatFloat(f, 'e', -1, 64) + ")", bare, nil
		}
	}
	return s, quoted, t.checkSpaces(s, v.IsCaptured())
}

// checkSpaces rejects a string whose trailing spaces the server would remove without an error.
func (t *Type) checkSpaces(s string, captured bool) error {
	if !strings.HasSuffix(s, " ") {
		return nil
	}
	switch limit := maxTextBytes[t.Name]; {
	case t.Name == "varchar":
		return sqltable.CheckSpaces(s, t.Size(0))
	case captured && t.Name == "char":
		return errInexact
	case !captured && limit > 0 && len(s) > limit:
		return fmt.Errorf("the string, including its trailing spaces, exceeds the column's limit of %d bytes", limit)
	}
	return nil
}

// maxTextBytes holds the sizes of the text types that an event can exceed.
var maxTextBytes = map[string]int{"tinytext": 1<<8 - 1, "text": 1<<16 - 1, "mediumtext": 1<<24 - 1}

// EncodeKey returns the canonical text of a mapped key, so that values that are equal on the server have equal text.
func (t *Type) EncodeKey(v sqltable.Value) (string, error) {
	s, as, err := t.format(v)
	switch {
	case err != nil:
		return "", err
	case t.IsInteger():
		return s, sqltable.CheckIntegerKey(s)
	case as == hexadecimal:
		return `\x` + strings.ToLower(s), nil
	}
	return t.KeyFromServer(s), nil
}

// KeyFromServer is like EncodeKey for a value that the server returned.
func (t *Type) KeyFromServer(s string) string {
	switch t.kind {
	case tabledef.Decimal:
		return sqltable.ShortDecimal(s)
	case tabledef.Bytes:
		return `\x` + hex.EncodeToString([]byte(s))
	}
	return s
}

// AppendKey appends the result of EncodeKey as a literal for comparison with the column. Numbers are not quoted,
// because comparing a number with a string converts both to doubles.
func (t *Type) AppendKey(dst []byte, s string) []byte {
	switch {
	case t.IsInteger(), t.kind == tabledef.Decimal && sqltext.IsDecimal(s):
		return bare.append(dst, s)
	case t.kind == tabledef.Bytes:
		return hexadecimal.append(dst, strings.TrimPrefix(s, `\x`))
	}
	return quoted.append(dst, s)
}
