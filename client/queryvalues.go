package client

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// Decimal is an exact decimal number in a query or in a field of an entity, such as "12.50".
type Decimal string

func (q Query) request() (*gestav1.QueryRequest, error) {
	if !utf8.ValidString(q.SQL) {
		return nil, &Error{Code: CodeInvalid, Message: "the statement is not valid UTF-8", Details: map[string]string{"field": "sql"}}
	}
	m := &gestav1.QueryRequest{Sql: q.SQL, After: q.After, At: q.At, Stale: q.Stale, Typed: q.Typed}
	add := func(name string, label, v any) error {
		value, err := encodeParameter(v)
		if err != nil {
			return &Error{Code: CodeInvalid, Message: fmt.Sprintf("parameter %v: %v", label, err), Details: map[string]string{"field": "params"}, cause: err}
		}
		m.Params = append(m.Params, &gestav1.Parameter{Name: name, Value: value})
		return nil
	}
	for i, v := range q.Params {
		if err := add("", i+1, v); err != nil {
			return nil, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(q.Named)) {
		if err := add(name, name, q.Named[name]); err != nil {
			return nil, err
		}
	}
	return m, nil
}

func encodeParameter(v any) (*gestav1.Value, error) {
	r := reflect.ValueOf(v)
	if v == nil || r.Kind() == reflect.Pointer && r.IsNil() {
		return &gestav1.Value{}, nil
	}
	switch v := v.(type) {
	case *time.Time:
		return encodeParameter(*v)
	case time.Time:
		t := timestamppb.New(v)
		return &gestav1.Value{Kind: &gestav1.Value_Timestamp{Timestamp: t}}, t.CheckValid()
	case Decimal:
		return &gestav1.Value{Kind: &gestav1.Value_Decimal{Decimal: string(v)}}, nil
	case []byte:
		return &gestav1.Value{Kind: &gestav1.Value_Blob{Blob: v}}, nil
	case encoding.TextMarshaler:
		text, err := v.MarshalText()
		if err != nil {
			return nil, err
		}
		r = reflect.ValueOf(string(text))
	}
	switch {
	case r.Kind() == reflect.Pointer:
		return encodeParameter(r.Elem().Interface())
	case r.Kind() == reflect.String && !utf8.ValidString(r.String()):
		return nil, errors.New("the string is not valid UTF-8; pass binary data as []byte")
	case r.Kind() == reflect.String:
		return &gestav1.Value{Kind: &gestav1.Value_Text{Text: r.String()}}, nil
	case r.Kind() == reflect.Bool:
		return &gestav1.Value{Kind: &gestav1.Value_Boolean{Boolean: r.Bool()}}, nil
	case r.CanInt():
		return &gestav1.Value{Kind: &gestav1.Value_Integer{Integer: r.Int()}}, nil
	case r.CanUint() && r.Uint() > math.MaxInt64:
		return nil, fmt.Errorf("%d exceeds a signed 64-bit integer; pass it as a Decimal", r.Uint())
	case r.CanUint():
		return encodeParameter(int64(r.Uint()))
	case r.CanFloat() && !math.IsNaN(r.Float()):
		return &gestav1.Value{Kind: &gestav1.Value_Real{Real: r.Float()}}, nil
	}
	text, err := json.Marshal(v)
	return &gestav1.Value{Kind: &gestav1.Value_Json{Json: string(text)}}, err
}

// Decode stores the rows in the slice that target points to. For a slice of structs, each exported field takes the
// column with the name in its json tag or its own name, ignoring case and underscores. Other columns are ignored. A
// result with one column can also be decoded into a slice of plain values, such as []string.
//
// NULL becomes the zero value; use a pointer to detect it. JSON is unmarshaled into the field, and text is passed to an
// encoding.TextUnmarshaler. Decode returns CodeInvalid for a field without a column, or a value that does not fit.
//
// If the client came from [Start], a json.Unmarshaler takes precedence, and receives text as a JSON string.
func (r *QueryResult) Decode(target any) error {
	slice := reflect.ValueOf(target)
	if slice.Kind() != reflect.Pointer || slice.Elem().Kind() != reflect.Slice {
		return &Error{Code: CodeInvalid, Message: fmt.Sprintf("cannot decode rows into %T; pass a pointer to a slice", target)}
	}
	slice = slice.Elem()
	bindings, err := r.bind(slice.Type().Elem())
	if err != nil {
		return &Error{Code: CodeInvalid, Message: fmt.Sprintf("cannot decode rows into %s: %v", slice.Type(), err)}
	}
	rows := reflect.MakeSlice(slice.Type(), len(r.Rows), len(r.Rows))
	for i, row := range r.Rows {
		for _, b := range bindings {
			field := rows.Index(i)
			for _, index := range b.path {
				field = allocate(field).Field(index)
			}
			if err := r.assignCell(field, row[b.column]); err != nil {
				message := fmt.Sprintf("cannot decode column %q of row %d into %s: %v", r.Columns[b.column].Name, i+1, field.Type(), err)
				return &Error{Code: CodeInvalid, Message: message, cause: err}
			}
		}
	}
	slice.Set(rows)
	return nil
}

func (r *QueryResult) assignCell(field reflect.Value, cell any) error {
	if r.Started {
		return assignStored(field, cell)
	}
	return assign(field, cell)
}

// columnBinding assigns a column to the field at path, or to the whole row if path is empty.
type columnBinding struct {
	column int
	path   []int
}

// isPlainValue reports whether a type takes one cell, instead of a column for each of its fields.
func (r *QueryResult) isPlainValue(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	if t.Kind() != reflect.Struct || implements[encoding.TextUnmarshaler](pointer) {
		return true
	}
	unmarshals := r.Started && unmarshalsJSON(pointer)
	return unmarshals && !slices.ContainsFunc(reflect.VisibleFields(t), reflect.StructField.IsExported)
}

func (r *QueryResult) bind(row reflect.Type) ([]columnBinding, error) {
	if row.Kind() == reflect.Pointer {
		row = row.Elem()
	}
	if r.isPlainValue(row) {
		if len(r.Columns) != 1 {
			return nil, fmt.Errorf("the result has %d columns; use a slice of structs", len(r.Columns))
		}
		return []columnBinding{{}}, nil
	}
	var bindings []columnBinding
	for _, f := range reflect.VisibleFields(row) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous && f.Type.Kind() == reflect.Pointer && !f.IsExported() {
			return nil, fmt.Errorf("the embedded pointer %s is not exported", f.Name)
		}
		if f.Anonymous || !f.IsExported() || name == "-" {
			continue
		}
		if name == "" {
			name = f.Name
		}
		column := slices.IndexFunc(r.Columns, func(c Column) bool { return c.Name == name })
		if column < 0 {
			column = slices.IndexFunc(r.Columns, func(c Column) bool {
				return strings.EqualFold(strings.ReplaceAll(c.Name, "_", ""), strings.ReplaceAll(name, "_", ""))
			})
		}
		if column < 0 {
			return nil, fmt.Errorf("the result has no column for the field %s; select one, or name it with AS", f.Name)
		}
		bindings = append(bindings, columnBinding{column, f.Index})
	}
	return bindings, nil
}

// allocate returns the value that v points to, creating it if necessary, or v itself if it is not a pointer.
func allocate(v reflect.Value) reflect.Value {
	if v.Kind() == reflect.Pointer && v.IsNil() {
		v.Set(reflect.New(v.Type().Elem()))
	}
	return reflect.Indirect(v)
}

// assign stores a cell in a field that has its zero value. SQL expressions have no declared type, so it also accepts
// integers as booleans, and text as times and JSON.
func assign(field reflect.Value, cell any) error {
	if cell == nil {
		return nil
	}
	field, value := allocate(field), reflect.ValueOf(cell)
	parser, parses := field.Addr().Interface().(encoding.TextUnmarshaler)
	var text []byte
	switch isText := value.Kind() == reflect.String; {
	case value.Type().AssignableTo(field.Type()):
		field.Set(value)
		return nil
	case isText && parses:
		return parser.UnmarshalText([]byte(value.String()))
	case isText && field.Kind() == reflect.String:
		field.SetString(value.String())
		return nil
	case value.CanInt() && field.Kind() == reflect.Bool:
		field.SetBool(value.Int() != 0)
		return nil
	case isText:
		text = []byte(value.String())
	default:
		var err error
		if text, err = json.Marshal(cell); err != nil {
			return err
		}
		if field.Type() == reflect.TypeFor[Decimal]() && (value.CanInt() || value.CanFloat()) {
			field.SetString(string(text))
			return nil
		}
	}
	return unmarshalExact(text, field.Addr().Interface())
}
