package sqlite

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
)

// bind converts a value to a statement argument that the field's column stores without loss.
func bind(f mirror.Field, v tabledef.Value) (any, error) {
	if v == nil {
		return nil, nil
	} else if f.Source == nil {
		return untag(v)
	}
	detail, value := f.Detail.(columnDetail), sqltext.FromValue(f.Source, v)
	column := detail.affinity
	switch f.Source.Kind {
	case tabledef.Bytes:
		digits, err := sqltext.HexDigits(value)
		if err != nil {
			return nil, err
		}
		return hex.AppendDecode([]byte{}, digits)
	case tabledef.Float:
		// SQLite would store NaN as NULL.
		if n, err := strconv.ParseFloat(string(value), 64); err == nil && column != sqlitetable.Text && !math.IsNaN(n) {
			return n, nil
		}
	case tabledef.Decimal:
		// Without a fixed scale, 7.0 and 7.00 are different streams, and deleting one must not delete the other's row.
		if detail.key && column == sqlitetable.Blob && f.Source.Precision == 0 && len(sqltext.TrimFraction(value)) < len(value) {
			return string(value), nil
		}
		fallthrough
	case tabledef.Bool, tabledef.Int, tabledef.Year:
		if n := exactNumber(value, column); n != nil && column != sqlitetable.Text {
			return n, nil
		}
	}
	if column == sqlitetable.Text || column == sqlitetable.Blob || !sqlitetable.Numeric.Match(value) {
		return string(value), nil
	}
	if n := exactNumber(value, column); n != nil && (f.Source.Kind == tabledef.JSON || bytes.Equal(textOf(n), value)) {
		return n, nil
	}
	return nil, fmt.Errorf("a column of type %s would change the value %.40q; declare the column as text", f.Type, value)
}

// exactNumber returns a number as an int64, or as a float64 that SQLite displays with the same digits. If neither is
// possible in a column with the given affinity, it returns nil.
func exactNumber(digits []byte, column sqlitetable.Affinity) any {
	s := string(sqltext.TrimFraction(digits))
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && column != sqlitetable.Float {
		return n
	}
	if !sqltext.IsNumber(digits) || len(sqltext.Significant(s)) > sqlitetable.ExactDigits {
		return nil
	}
	if n, exact := sqltext.ExactFloat(s, 64); exact {
		return n
	}
	return nil
}

// textOf returns the text of a stored value.
func textOf(cell any) []byte {
	switch cell := cell.(type) {
	case int64:
		return strconv.AppendInt(nil, cell, 10)
	case float64:
		switch size := math.Abs(cell); {
		case math.IsInf(cell, 1):
			return []byte("Infinity")
		case math.IsInf(cell, -1):
			return []byte("-Infinity")
		case size != 0 && (size < 1e-6 || size >= 1e21):
			return strconv.AppendFloat(nil, cell, 'e', -1, 64)
		}
		return strconv.AppendFloat(nil, cell, 'f', -1, 64)
	case string:
		return []byte(cell)
	case []byte:
		return cell
	}
	return nil
}

// valueOf is the inverse of bind.
func valueOf(engine tabledef.Engine, f mirror.Field, cell any) tabledef.Value {
	if cell == nil {
		return nil
	} else if f.Source == nil {
		return tag(cell)
	}
	if data, ok := cell.([]byte); ok {
		return sqltext.BytesValue(data)
	}
	if n, ok := cell.(float64); ok && f.Source.Kind == tabledef.Decimal {
		return sqltext.ToValue(engine, f.Source, strconv.AppendFloat(nil, n, 'f', -1, 64))
	}
	return sqltext.ToValue(engine, f.Source, textOf(cell))
}

// tag encodes a stored value as a letter for its storage class, followed by its text.
func tag(cell any) tabledef.Value {
	class := byte('b')
	switch cell.(type) {
	case int64:
		class = 'i'
	case float64:
		class = 'r'
	case string:
		class = 't'
	}
	return append([]byte{class}, textOf(cell)...)
}

// untag is the inverse of tag.
func untag(v tabledef.Value) (any, error) {
	switch {
	case bytes.HasPrefix(v, []byte("i")):
		return strconv.ParseInt(string(v[1:]), 10, 64)
	case bytes.HasPrefix(v, []byte("r")):
		return strconv.ParseFloat(string(v[1:]), 64)
	case bytes.HasPrefix(v, []byte("t")):
		return string(v[1:]), nil
	case bytes.HasPrefix(v, []byte("b")):
		return []byte(v[1:]), nil
	}
	return nil, errors.New("the value was not read from SQLite")
}
