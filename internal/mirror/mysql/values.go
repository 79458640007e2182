package mysql

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
)

// withFormats returns the fields with a Source in each. The dialect's own format is that of a MySQL source.
func withFormats(fields []mirror.Field) []mirror.Field {
	fields = slices.Clone(fields)
	for i, f := range fields {
		if t := typeOf(f.Column); f.Source == nil {
			fields[i].Source = &tabledef.Type{Kind: cmp.Or(t.Kind(), tabledef.Other)}
		}
	}
	return fields
}

// literalRow is a row of SQL literals.
type literalRow struct {
	values [][]byte
	// lenient is set if the server rejects a value in strict mode, although its column can hold it. Writing the row
	// then causes the given number of warnings.
	lenient  bool
	warnings int
}

// encoder converts rows to literals, which share its buffer.
type encoder struct {
	fields []mirror.Field
	engine tabledef.Engine
	buffer []byte
}

// row converts one row. The Row of an error is not set.
func (e *encoder) row(values tabledef.Row) (literalRow, *mirror.ValueError) {
	row := literalRow{values: make([][]byte, len(e.fields))}
	if cap(e.buffer)-len(e.buffer) < 1<<10 {
		e.buffer = make([]byte, 0, min(2*cap(e.buffer)+2<<10, 64<<10))
	}
	for i, f := range e.fields {
		literal, err := e.append(e.buffer[len(e.buffer):], f, values[i], &row)
		if err != nil {
			return row, &mirror.ValueError{Column: i, Reason: err.Error()}
		}
		e.buffer, row.values[i] = literal, literal
	}
	return row, nil
}

// errValueDoesNotFit means that a column would reject or change a value.
var errValueDoesNotFit = errors.New("the value does not fit")

func (e *encoder) append(dst []byte, f mirror.Field, v tabledef.Value, row *literalRow) (literal []byte, err error) {
	if v == nil {
		return append(dst, "null"...), nil
	}
	t, value := typeOf(f.Column), sqltext.FromValue(f.Source, v)
	switch t.Kind() {
	case tabledef.Int, tabledef.Year, tabledef.Decimal:
		literal, err = appendExact(dst, t.SQLType, value)
	case tabledef.Float:
		literal, err = e.appendFloat(dst, t.SQLType, f.Source, string(value))
	case tabledef.Date, tabledef.Timestamp, tabledef.Duration:
		literal, err = appendTemporal(dst, t.SQLType, value)
	case tabledef.Bytes:
		literal, err = appendBinary(dst, t.SQLType, f.Source, value)
	case tabledef.JSON:
		return mysqltable.AppendJSON(dst, value)
	case tabledef.Enum:
		literal, err = appendLabel(dst, t.SQLType, value, row)
	default:
		row.lenient = row.lenient || t.checkedJSON && (len(value) == 0 || nesting(value) >= mariaDBMaxNesting)
		literal, err = e.appendCharacters(dst, t.SQLType, f.Source, value)
	}
	if err == nil && isText(f.Source) && !keepsText(t.SQLType, value) {
		err = errValueDoesNotFit
	}
	if errors.Is(err, errValueDoesNotFit) {
		return nil, fmt.Errorf("type %.80s cannot store the value %.40q exactly; alter the target column to a type "+
			"that can, such as text", f.Type, value)
	}
	return literal, err
}

// isText reports whether the values of a type are strings that must be copied character by character.
func isText(t *tabledef.Type) bool {
	return t.Kind == tabledef.Text || t.Kind == tabledef.Enum || t.Kind == tabledef.Set
}

// keepsText reports whether a column that accepts a string also returns it in the same form, unlike an int column for
// the string 007.
func keepsText(t *mysqltable.SQLType, value []byte) bool {
	switch t.Kind() {
	case tabledef.Int, tabledef.Year, tabledef.Decimal:
		_, fraction, _ := bytes.Cut(value, []byte("."))
		negativeZero := bytes.HasPrefix(value, []byte("-")) && sqltext.Significant(string(value)) == ""
		return sqltext.IsNumber(value) && sqltext.IsDecimal(value) && len(fraction) == t.Size(1) && !negativeZero
	case tabledef.Float:
		f, err := strconv.ParseFloat(string(value), floatBits(t))
		return err == nil && strconv.FormatFloat(f, 'f', -1, floatBits(t)) == string(value)
	case tabledef.Timestamp, tabledef.Duration:
		_, fraction, _ := bytes.Cut(value, []byte("."))
		return bytes.Contains(value, []byte(":")) && len(fraction) == t.Size(0)
	}
	return true
}

func appendExact(dst []byte, t *mysqltable.SQLType, value []byte) ([]byte, error) {
	if !sqltext.IsDecimal(value) {
		f, err := strconv.ParseFloat(string(value), 64)
		if err != nil || !sqltext.IsNumber(value) {
			return nil, errValueDoesNotFit
		}
		value = strconv.AppendFloat(nil, f, 'f', -1, 64)
	}
	whole, fraction, _ := sqltext.Fraction(value)
	twoDigitYear := t.Name == "year" && len(whole) < 4 && string(whole) != "0"
	if len(fraction) > t.Size(1) || len(whole) > mysqltable.MaxDigits+1 || twoDigitYear || t.Name == "bit" && value[0] == '-' {
		return nil, errValueDoesNotFit
	}
	return append(dst, sqltext.TrimFraction(value)...), nil
}

func floatBits(t *mysqltable.SQLType) int {
	if t.Name == "float" {
		return 32
	}
	return 64
}

// appendFloat appends a double literal. For a float column, that is the exact value, so that it is not rounded twice.
func (e *encoder) appendFloat(dst []byte, t *mysqltable.SQLType, source *tabledef.Type, value string) ([]byte, error) {
	if !sqltext.IsNumber([]byte(value)) {
		return nil, errValueDoesNotFit
	}
	var f float64
	var exact bool
	if source.Kind == tabledef.Float && source.Bits <= floatBits(t) {
		parsed, err := strconv.ParseFloat(value, floatBits(t))
		f, exact = parsed, err == nil
	} else {
		f, exact = sqltext.ExactFloat(value, floatBits(t))
	}
	if len(t.Sizes) == 2 && e.engine == tabledef.Postgres { // the server rounds to the declared scale
		_, fraction, _ := sqltext.Fraction(strconv.AppendFloat(nil, f, 'f', -1, floatBits(t)))
		exact = exact && len(fraction) <= t.Size(1)
	}
	if !exact {
		return nil, errValueDoesNotFit
	}
	return strconv.AppendFloat(dst, f, 'e', -1, 64), nil
}

func appendTemporal(dst []byte, t *mysqltable.SQLType, value []byte) ([]byte, error) {
	whole, fraction, ok := sqltext.Fraction(value)
	date := len(value) == len(sqltext.DateLayout) && sqltext.Matches(value, sqltext.DateLayout)
	switch t.Kind() {
	case tabledef.Date:
		ok = date
	case tabledef.Timestamp:
		ok = date || sqltext.IsTimestamp(value)
	default:
		whole = bytes.TrimPrefix(whole, []byte("-"))
		ok = ok && (len(whole) == 8 && sqltext.Matches(whole, "00:00:00") || len(whole) == 9 && sqltext.Matches(whole, "000:00:00"))
	}
	if !ok || len(fraction) > t.Size(0) {
		return nil, errValueDoesNotFit
	}
	return mysqltable.AppendString(dst, value), nil
}

func appendBinary(dst []byte, t *mysqltable.SQLType, source *tabledef.Type, value []byte) ([]byte, error) {
	if source.Kind != tabledef.Bytes {
		value = fmt.Appendf(nil, `\x%x`, value)
	}
	digits, err := sqltext.HexDigits(value)
	if err != nil {
		return nil, err
	} else if t.Name == "binary" && len(digits) != 2*t.Size(0) {
		return nil, errValueDoesNotFit
	}
	return append(append(append(dst, "x'"...), digits...), '\''), nil
}

func appendLabel(dst []byte, t *mysqltable.SQLType, value []byte, row *literalRow) ([]byte, error) {
	switch label := string(value); {
	case slices.Contains(t.Labels, label):
	case label == "": // the value that a lenient server stores in place of an invalid one
		row.lenient, row.warnings = true, row.warnings+1
	case utf8.RuneCountInString(label) == len(label) || !strings.Contains(strings.Join(t.Labels, ""), "?"):
		// The server could choose a similar label. The catalog shows characters outside utf8mb3 as question marks.
		return nil, errValueDoesNotFit
	}
	return mysqltable.AppendString(dst, value), nil
}

// appendCharacters appends the literal for a text column. A time, a float or a padded string has the text that ALTER
// TABLE gives it, so that rows still match after their column has been converted.
func (e *encoder) appendCharacters(dst []byte, t *mysqltable.SQLType, source *tabledef.Type, value []byte) ([]byte, error) {
	switch source.Kind {
	case tabledef.Text:
		if source.Padded && source.Length > 0 && e.engine == tabledef.Postgres {
			value = bytes.TrimRight(value, " ")
		}
	case tabledef.Time, tabledef.Duration:
		value = sqltext.PadFraction(value, source.Scale)
	case tabledef.Timestamp, tabledef.TimestampTZ:
		if sqltext.IsTimestamp(value) {
			value = sqltext.PadFraction(value, source.Scale)
		}
	case tabledef.Float:
		if f, err := strconv.ParseFloat(string(value), 64); err == nil && sqltext.IsNumber(value) {
			return fmt.Appendf(dst, "concat(%s)", strconv.FormatFloat(f, 'e', -1, 64)), nil
		}
	}
	// The server removes trailing spaces without an error.
	if bytes.HasSuffix(value, []byte(" ")) && (t.Name == "char" || t.Name == "varchar" && utf8.RuneCount(value) > t.Size(0)) {
		return nil, errValueDoesNotFit
	}
	return mysqltable.AppendString(dst, value), nil
}

// selectExpression returns the expression that reads a column without loss.
func selectExpression(c *mirror.Column) string {
	switch t := typeOf(c); {
	case t.Kind() == tabledef.Float:
		return mysqltable.Quote(c.Name) + " * 1e0"
	case t.Name == "bit" || t.Name == "year" || t.Zerofill:
		return mysqltable.Quote(c.Name) + " + 0"
	}
	return mysqltable.Quote(c.Name)
}

// decode converts the result of selectExpression to a value. It may share memory with cell.
func decode(engine tabledef.Engine, f mirror.Field, cell []byte) tabledef.Value {
	switch t := typeOf(f.Column); {
	case cell == nil:
		return nil
	case t.Kind() == tabledef.Bytes && f.Source.Kind == tabledef.Bytes:
		return sqltext.BytesValue(cell)
	case t.Kind() == tabledef.Float:
		n, _ := strconv.ParseFloat(string(cell), 64)
		format := byte('f')
		if size := max(n, -n); size != 0 && (size < 1e-6 || size >= 1e21) {
			format = 'e'
		}
		cell = strconv.AppendFloat(nil, n, format, -1, floatBits(t.SQLType))
	case t.Kind() == tabledef.Timestamp && f.Source.Kind == tabledef.Date:
		cell = bytes.TrimSuffix(sqltext.TrimFraction(cell), []byte(" 00:00:00"))
	}
	return sqltext.ToValue(engine, f.Source, cell)
}

// appendEqual appends the condition that a column has exactly the given value.
func appendEqual(dst []byte, c *mirror.Column, literal []byte) []byte {
	switch t, name := typeOf(c), mysqltable.Quote(c.Name); {
	case string(literal) == "null":
		return append(dst, name+" is null"...)
	case t.Name == "json" || t.IsOpaque():
		return fmt.Appendf(dst, "cast(%s as binary) = cast(%s as binary)", name, literal)
	case t.needsExactComparison(): // the first comparison can use an index
		return fmt.Appendf(dst, "%s = %s and cast(convert(%[1]s using utf8mb4) as binary) = cast(%[2]s as binary)", name, literal)
	default:
		return append(append(dst, name+" = "...), literal...)
	}
}

// mariaDBMaxNesting limits the nesting of documents in MariaDB's check constraint and its functions.
const mariaDBMaxNesting = 32

// nesting returns the depth of a document's arrays and objects.
func nesting(doc []byte) (deepest int) {
	depth := 0
	for _, token := range mysqltable.JSONTokens(doc) {
		switch token[0] {
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			depth--
		}
	}
	return deepest
}
