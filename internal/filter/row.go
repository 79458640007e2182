package filter

import (
	"encoding/json"
	"reflect"
	"strconv"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
)

// Row provides the variable row: the columns of a view's row before an event.
type Row interface {
	// Names returns the names of the columns.
	Names() []string
	// Column returns a column's value, which has the kind None if there is no such column. A Number is an int unless it
	// is Computed, and a JSON value may be any document. An error fails the expressions that read the column.
	Column(name string) (Result, error)
}

// NewRuleValues returns the language for the rules of a view. It has the variables of filters, plus row. Its operators
// also accept numbers in strings; see withNumericStrings.
func NewRuleValues() *Language {
	l := newLanguage(`row.total + data.amount`, variable{"row", cel.DynType})
	l.isForRules = true
	return l
}

// SetRow sets the variable row until the next call to Set or Reset.
func (s *Scope) SetRow(r Row) { s.row.Row = r }

// rowMap presents a Row as a CEL map. It converts only the columns that an expression reads.
type rowMap struct{ Row }

var _ traits.Mapper = (*rowMap)(nil)

// walk follows steps from the row.
func (m *rowMap) walk(steps []step) (Result, error) {
	if len(steps) == 0 {
		return m.result()
	}
	value, err := m.Column(steps[0].name)
	switch {
	case err != nil:
		return Result{}, err
	case value.Kind == JSON:
		return walk([]byte(value.Text), steps[1:]), nil
	case len(steps) > 1:
		return Result{}, nil
	}
	return value, nil
}

// result returns the whole row as an object.
func (m *rowMap) result() (Result, error) {
	for _, name := range m.Names() {
		if _, err := m.Column(name); err != nil {
			return Result{}, err
		}
	}
	return resultOf(m, maxScopeBytes)
}

// Find returns the value of a column.
func (m *rowMap) Find(key ref.Val) (ref.Val, bool) {
	name, _ := key.(types.String)
	value, err := m.Column(string(name))
	if err != nil {
		return types.WrapErr(err), true
	}
	return columnValue(value), value.Kind != None
}

// columnValue converts the result of Row.Column.
func columnValue(r Result) ref.Val {
	switch r.Kind {
	case Bool:
		return types.Bool(r.Text == "true")
	case Text:
		return types.String(r.Text)
	case Time:
		t, _ := time.Parse(time.RFC3339Nano, r.Text) // the format of this kind
		return types.Timestamp{Time: t}
	case JSON:
		document := tree{doc: []byte(r.Text)}
		return types.DefaultTypeAdapter.NativeToValue(document.value())
	case Number:
		if r.Computed {
			return exactDouble(r.Text)
		}
		n, _ := strconv.ParseInt(r.Text, 10, 64)
		return types.Int(n)
	}
	return types.NullValue
}

// exactDouble returns a number in JSON notation as a double that keeps its digits.
func exactDouble(text string) ref.Val {
	f, _ := json.Number(text).Float64()
	if len(text) <= exactDigits {
		return types.Double(f)
	}
	return withDigits(f, text)
}

// all returns a map with all columns, for the operations that rarely apply to a row.
func (m *rowMap) all() traits.Mapper {
	columns := map[ref.Val]ref.Val{}
	for _, name := range m.Names() {
		columns[types.String(name)], _ = m.Find(types.String(name))
	}
	return types.NewRefValMap(types.DefaultTypeAdapter, columns)
}

// Get returns the value of a column, or an error if there is none.
func (m *rowMap) Get(key ref.Val) ref.Val {
	value, found := m.Find(key)
	if !found {
		return types.NewErr("no such key: %v", key)
	}
	return value
}

// Contains reports whether the row has a column.
func (m *rowMap) Contains(key ref.Val) ref.Val { return m.names().Contains(key) }

// Iterator yields the names of the columns, always in the same order.
func (m *rowMap) Iterator() traits.Iterator { return m.names().Iterator() }

func (m *rowMap) names() traits.Lister {
	return types.NewStringList(types.DefaultTypeAdapter, m.Names())
}

// Size returns the number of columns.
func (m *rowMap) Size() ref.Val { return types.Int(len(m.Names())) }

// Type returns the type of maps.
func (m *rowMap) Type() ref.Type { return types.MapType }

// Equal compares the row with a value.
func (m *rowMap) Equal(other ref.Val) ref.Val { return m.all().Equal(other) }

// Value returns the row as a Go value.
func (m *rowMap) Value() any { return m.all().Value() }

// ConvertToNative converts the row to a Go type.
func (m *rowMap) ConvertToNative(to reflect.Type) (any, error) { return m.all().ConvertToNative(to) }

// ConvertToType implements the conversion functions.
func (m *rowMap) ConvertToType(to ref.Type) ref.Val { return m.all().ConvertToType(to) }
