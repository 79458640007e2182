package query

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

func errParams(format string, args ...any) error {
	return errs.New(errs.Invalid, format, args...).With("field", "params")
}

// arguments converts the value for each of a statement's parameters, whose names are given with their prefixes.
func arguments[T any](names []string, params []*gestav1.Parameter, convert func(*gestav1.Value) (T, error)) ([]T, error) {
	if slices.ContainsFunc(params, func(p *gestav1.Parameter) bool { return p.GetName() != "" }) {
		return namedArguments(names, params, convert)
	}
	if len(params) != len(names) && len(params) != countDistinct(names) {
		return nil, errParams("wrong number of parameters: the statement has %d, and the request has %d",
			countDistinct(names), len(params))
	}
	args := make([]T, len(names))
	for i, name := range names {
		at := i
		if n := dollarNumber(name); n >= 1 && n <= len(params) {
			at = n - 1
		}
		var err error
		if args[i], err = convert(params[at].GetValue()); err != nil {
			return nil, errParams("parameter %d %w", at+1, err)
		}
	}
	return args, nil
}

// withoutCast removes the cast from a name such as $1::int, all of which SQLite takes for the name.
func withoutCast(name string) string {
	name, _, _ = strings.Cut(name, "::")
	return name
}

// dollarNumber returns 2 for $2, which SQLite takes for a name and numbers by its first use. It returns 0 for other names.
func dollarNumber(name string) int {
	digits, ok := strings.CutPrefix(withoutCast(name), "$")
	if !ok {
		return 0
	}
	n, _ := strconv.Atoi(digits)
	return n
}

// countDistinct returns the number of values that parameters need, if $1 and $1::int share one.
func countDistinct(names []string) int {
	highest := 0
	for _, name := range names {
		n := dollarNumber(name)
		if n < 1 || n > len(names) {
			return len(names)
		}
		highest = max(highest, n)
	}
	return highest
}

func namedArguments[T any](names []string, params []*gestav1.Parameter, convert func(*gestav1.Value) (T, error)) ([]T, error) {
	known, used := make([]string, len(names)), map[string]bool{}
	for i, name := range names {
		if name == "" || name[0] == '?' {
			return nil, errParams("the statement has positional parameters, but the request has named ones; write :name in the statement, or pass a list")
		}
		known[i] = name[1:]
		isGiven := func(p *gestav1.Parameter) bool { return p.GetName() == known[i] }
		if short := withoutCast(known[i]); short != known[i] && !slices.ContainsFunc(params, isGiven) {
			known[i] = short
		}
		used[known[i]] = true
	}
	values := map[string]T{}
	for _, p := range params {
		name := p.GetName()
		_, repeated := values[name]
		switch {
		case name == "":
			return nil, errParams("parameters must be either all positional or all named")
		case repeated:
			return nil, errParams("parameter %.60q is given twice", name)
		case !used[name]:
			return nil, errParams("the statement has no parameter %.60q%s", name, suggest.DidYouMean(name, known))
		}
		var err error
		if values[name], err = convert(p.GetValue()); err != nil {
			return nil, errParams("parameter %.60q %w", name, err)
		}
	}
	args := make([]T, len(names))
	for i, name := range known {
		var ok bool
		if args[i], ok = values[name]; !ok {
			return nil, errParams("parameter %.60q has no value", name)
		}
	}
	return args, nil
}

// argument returns the stored form of a value. The error continues a sentence about the parameter.
func argument(v *gestav1.Value) (any, error) {
	switch v := v.GetKind().(type) {
	case *gestav1.Value_Text:
		return v.Text, nil
	case *gestav1.Value_Integer:
		return v.Integer, nil
	case *gestav1.Value_Real:
		return v.Real, nil
	case *gestav1.Value_Boolean:
		return v.Boolean, nil
	case *gestav1.Value_Timestamp:
		if !v.Timestamp.IsValid() {
			return nil, errParams("is not a time between the years 1 and 9999")
		}
		return v.Timestamp.AsTime(), nil
	case *gestav1.Value_Decimal:
		if d, ok := sqlite.Decimal(v.Decimal); ok {
			return d, nil
		}
		return nil, errParams("is not a decimal number: %.60q", v.Decimal)
	case *gestav1.Value_Json:
		if !jsondata.Valid([]byte(v.Json)) {
			return nil, errParams("is not valid JSON")
		}
		return v.Json, nil
	case *gestav1.Value_Blob:
		return v.Blob, nil
	}
	return nil, nil
}

// cellBytes is the memory that a cell needs in addition to its text.
const cellBytes = 32

// readRow copies the current row, and returns its approximate size.
func (x *execution) readRow() (*gestav1.Row, int, error) {
	columns := x.statement.columns
	cells := make([]gestav1.Value, len(columns))
	row, size := &gestav1.Row{Values: make([]*gestav1.Value, len(columns))}, cellBytes*(len(columns)+1)
	for i, column := range columns {
		v, cell := x.stmt.Column(i), &cells[i]
		row.Values[i] = cell
		switch kind := v.Kind(); kind {
		case sqlite.Integer:
			if n := v.Int(); column.Type == "boolean" && (n == 0 || n == 1) {
				cell.Kind = &gestav1.Value_Boolean{Boolean: n == 1}
			} else {
				cell.Kind = &gestav1.Value_Integer{Integer: n}
			}
		case sqlite.Real:
			cell.Kind = &gestav1.Value_Real{Real: v.Float()}
		case sqlite.Text, sqlite.Blob:
			b := v.Bytes()
			if v.Kind() == sqlite.Null { // expanding a zeroblob has failed
				return nil, 0, sqlite.ErrMemory
			}
			if size += len(b); size > maxValueBytes {
				return nil, 0, errValueSize()
			}
			if kind == sqlite.Blob || !utf8.Valid(b) {
				cell.Kind = &gestav1.Value_Blob{Blob: slices.Clone(b)}
			} else {
				x.setText(cell, i, b)
			}
		}
	}
	return row, size, nil
}

// setText sets a cell to a value of its column's type, unless the text does not fit, as can happen in a UNION.
func (x *execution) setText(cell *gestav1.Value, column int, b []byte) {
	text := string(b)
	if x.statement.computed[column] && !x.typed {
		switch n := sqlite.Plain(text).(type) {
		case int64:
			cell.Kind = &gestav1.Value_Integer{Integer: n}
			return
		case float64:
			cell.Kind = &gestav1.Value_Real{Real: n}
			return
		}
	}
	switch x.statement.columns[column].Type {
	case "timestamp":
		if t, ok := sqlite.ParseTimeOperand(text); ok && (x.typed || len(text) == sqlite.TimestampBytes) && t.Year() > 0 {
			cell.Kind = &gestav1.Value_Timestamp{Timestamp: timestamppb.New(t)}
			return
		}
	case "decimal":
		if d, ok := sqlite.Decimal(text); ok && (d == text || sqlite.Plain(text) != nil) {
			cell.Kind = &gestav1.Value_Decimal{Decimal: d}
			return
		}
	case "json":
		if jsondata.Valid(b) {
			cell.Kind = &gestav1.Value_Json{Json: text}
			return
		}
	}
	cell.Kind = &gestav1.Value_Text{Text: text}
}
