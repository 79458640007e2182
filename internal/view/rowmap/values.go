package rowmap

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// convert returns the stored form of a value in a column of the given type. The numeric types also accept numbers in
// strings, which is how JSON usually carries decimals and 64-bit integers.
func convert(v filter.Result, columnType string) (stored any, err error) {
	if v.Kind <= filter.Null {
		return nil, nil
	}
	numeric, ok := v.Kind == filter.Number || v.Kind == filter.Text, false
	switch columnType {
	case "":
		return convertUntyped(v)
	case "json":
		return string(v.AppendJSON(nil)), nil
	case "text":
		return convertText(v.Text)
	case "boolean":
		stored, ok = v.Text == "true", v.Kind == filter.Bool
	case "integer":
		stored, ok = parseInteger(v.Text)
		ok = ok && numeric
	case "real":
		stored, ok = parseReal(v.Text)
		ok = ok && numeric
	case "decimal":
		stored, ok = sqlite.Decimal(v.Text)
		ok = ok && numeric
	case "timestamp":
		t, valid := sqlite.ParseTimestamp(v.Text)
		stored, ok = sqlite.Timestamp(t), valid
	}
	if !ok {
		return nil, fmt.Errorf("%.60s does not fit the type %s", v.AppendJSON(nil), columnType)
	}
	return stored, nil
}

// convertUntyped converts a value as SQLite's JSON functions do.
func convertUntyped(v filter.Result) (any, error) {
	switch v.Kind {
	case filter.Bool:
		return v.Text == "true", nil
	case filter.Bytes:
		return []byte(v.Text), nil
	case filter.Time:
		return convert(v, "timestamp")
	case filter.Number:
		if n, err := strconv.ParseInt(v.Text, 10, 64); err == nil {
			return n, nil
		}
		// 1.5 and 1e3 are reals. An ID such as 18446744073709551615 is not, because a real would silently round it.
		if v.Computed || strings.ContainsAny(v.Text, ".eE") {
			return convert(v, "real")
		}
		return nil, fmt.Errorf("%.60s does not fit a 64-bit integer; set the column's type to decimal or real", v.Text)
	}
	return convertText(v.Text)
}

func convertText(text string) (any, error) {
	if !utf8.ValidString(text) {
		return nil, errors.New("the text is not valid Unicode")
	}
	return text, nil
}

// parseInteger parses a 64-bit integer in any notation, such as 12.0 or 1e3.
func parseInteger(text string) (int64, bool) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, true
	}
	plain, _ := sqlite.Decimal(text)
	whole, fraction, _ := strings.Cut(plain, ".")
	n, err := strconv.ParseInt(whole, 10, 64)
	return n, err == nil && strings.Trim(fraction, "0") == ""
}

// parseReal parses a finite number in decimal notation.
//
// strconv alone would accept the strings "Inf", "NaN" and "0x1p4".
func parseReal(text string) (float64, bool) {
	f, err := strconv.ParseFloat(text, 64)
	return f, err == nil && !math.IsInf(f, 0) && !math.IsNaN(f) && !strings.ContainsAny(text, "xX_")
}

// Column is a column of a view. Its type is empty if the definition declares none.
type Column struct{ Name, Type string }

// CreateTable returns the statement that creates a table with a quoted name.
func CreateTable(name string, columns []Column) string {
	var declared []string
	for _, c := range columns {
		declared = append(declared, sqlite.Quote(c.Name)+" "+sqlite.Declaration(c.Type))
	}
	return "create table " + name + " (" + strings.Join(declared, ", ") + ")"
}
