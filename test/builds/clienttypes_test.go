package builds

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"math/big"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/test/testkit"
)

// Types that reflection cannot create.
type (
	tree struct {
		Children []tree
		Next     *tree `json:"next,omitempty"`
	}
	forest map[string]forest
	octet  uint8
	Left   struct {
		Shadowed, Ambiguous, Tagged bool
		Own                         int8
	}
	right struct {
		Ambiguous string
		Winner    string `json:"Tagged"`
	}
	embedding struct {
		*Left
		right
		tree     `json:"named"`
		Shadowed float32
		Lock     *sync.Mutex
	}
)

var leafValues = []any{
	false, "", 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0), uint64(0), float32(0),
	0.0, octet(0), time.Second, time.Time{}, json.Number(""), client.Decimal(""), new(big.Int), tree{}, forest{}, embedding{},
}

// entityOf returns an entity whose commands and first event have the given values' types.
func entityOf(values ...any) *client.Entity[struct{}, any, any] {
	e := &client.Entity[struct{}, any, any]{
		Kind: "sample", Commands: client.Commands[any]{}, Events: client.Events[any]{"Event": {0: values[0]}},
		Decide: func(struct{}, any, *client.About) (d client.Decision[any], err error) { return d, nil },
		Fold:   func(s struct{}, _ any) struct{} { return s },
	}
	for i, v := range values {
		e.Commands[fmt.Sprint("Command", i)] = v
	}
	return e
}

// declarationOf returns what a handler of a kind sends when it attaches.
func declarationOf(t *testing.T, k client.Kind) (kind *gestav1.EntityKind) {
	t.Helper()
	capture := func(_ context.Context, h *gestav1.Hello) (handling.Link, *gestav1.Welcome, error) {
		kind = h.Kinds[0]
		return nil, nil, errors.ErrUnsupported
	}
	err := client.ServeLocal(t.Context(), capture, client.Service{Kinds: []client.Kind{k}, Logger: quiet})
	if kind == nil {
		t.Fatal(err)
	}
	must(t, declared.Validate(kind))
	return kind
}

func declaredType(t *testing.T, v any) (_ *declared.Type, schema string) {
	t.Helper()
	schema = declarationOf(t, entityOf(v)).Events[0].Schemas[0]
	parsed, err := declared.Parse([]byte(schema))
	must(t, err)
	return parsed, schema
}

// generator creates Go types, their values, and the JSON that their schemas allow.
type generator struct{ *rand.Rand }

func pick[T any](g generator, from ...T) T { return from[g.IntN(len(from))] }

func (g generator) structType(depth int) reflect.Type {
	fields := make([]reflect.StructField, g.IntN(6))
	for i := range fields {
		name := pick(g, "", "", "", "a", "b.c", "é", "F0", "-", "1'")
		options := pick(g, "", "", ",omitempty", ",omitzero", ",string", ",omitempty,string")
		tag := reflect.StructTag(fmt.Sprintf("json:%q", name+options))
		fields[i] = reflect.StructField{Name: fmt.Sprint("F", i), Type: g.goType(depth), Tag: tag}
	}
	return reflect.StructOf(fields)
}

func (g generator) goType(depth int) reflect.Type {
	if depth == 0 || g.IntN(2) == 0 {
		return reflect.TypeOf(pick(g, leafValues...))
	}
	switch g.IntN(5) {
	case 0:
		return reflect.PointerTo(g.goType(depth - 1))
	case 1:
		return reflect.SliceOf(g.goType(depth - 1))
	case 2:
		return reflect.ArrayOf(g.IntN(3), g.goType(depth-1))
	case 3:
		return reflect.MapOf(reflect.TypeFor[string](), g.goType(depth-1))
	}
	return g.structType(depth - 1)
}

// fill sets the parts of a value to extremes, and leaves some of them zero.
func (g generator) fill(v reflect.Value, depth int) {
	if !v.CanSet() || depth == 0 || g.IntN(5) == 0 {
		return
	}
	switch p := v.Addr().Interface().(type) {
	case *time.Time:
		*p = time.Unix(0, g.Int64()).In(time.FixedZone("", 3600*g.IntN(3)))
	case *json.Number, *client.Decimal:
		v.SetString(pick(g, "12.50", "-1e30", "7"))
	case *big.Int:
		p.Lsh(big.NewInt(-3), g.UintN(100))
	case *string:
		*p = `<"é">`
	case *bool:
		*p = true
	case *float32:
		*p = pick[float32](g, math.MaxFloat32, -math.MaxFloat32, 0.1)
	case *float64:
		*p = pick(g, math.MaxFloat64, -1e-9)
	default:
		g.fillByKind(v, depth-1)
	}
}

func (g generator) fillByKind(v reflect.Value, depth int) {
	switch t := v.Type(); {
	case v.CanInt():
		v.SetInt(pick[int64](g, math.MinInt64, math.MaxInt64) >> (64 - t.Bits()))
	case v.CanUint():
		v.SetUint(math.MaxUint64)
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		g.fill(v.Elem(), depth)
	case t.Kind() == reflect.Map:
		value := reflect.New(t.Elem()).Elem()
		g.fill(value, depth)
		v.Set(reflect.MakeMap(t))
		v.SetMapIndex(reflect.ValueOf("key"), value)
	case t.Kind() == reflect.Struct:
		for _, field := range v.Fields() {
			g.fill(field, depth)
		}
	default:
		if t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, g.IntN(3), 2))
		}
		for i := range v.Len() {
			g.fill(v.Index(i), depth)
		}
	}
}

// schemaNode has the keywords that the client uses.
type schemaNode struct {
	Ref                  string                `json:"$ref"`
	Defs                 map[string]schemaNode `json:"$defs"`
	Type, Format         string
	AnyOf                []schemaNode
	Enum                 []any
	Const                any
	Minimum, Maximum     json.Number
	Properties           map[string]schemaNode
	AdditionalProperties any
	Items                *schemaNode
	MinItems             *int
}

var sampleStrings = map[string]string{
	"": "text", "date-time": "2026-03-01T12:00:00.5+02:00", "decimal": "-12.50", "byte": "AP8=", "json-string": `"text"`,
}

// instance returns a value that is valid for a schema.
func (g generator) instance(s schemaNode, defs map[string]schemaNode) any {
	switch {
	case s.Ref != "":
		return g.instance(defs[strings.TrimPrefix(s.Ref, "#/$defs/")], defs)
	case s.AnyOf != nil:
		return g.instance(pick(g, s.AnyOf...), defs)
	case s.Enum != nil:
		return pick(g, s.Enum...)
	case s.Const != nil:
		return s.Const
	case s.Minimum != "" && s.Type == "string":
		return string(pick(g, s.Minimum, s.Maximum))
	case s.Minimum != "":
		return pick(g, s.Minimum, s.Maximum)
	case s.Type == "array":
		items := make([]any, g.IntN(3))
		if s.MinItems != nil {
			items = make([]any, *s.MinItems)
		}
		for i := range items {
			items[i] = g.instance(*s.Items, defs)
		}
		return items
	case s.Type == "object":
		members := map[string]any{}
		for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
			if g.IntN(4) > 0 {
				members[name] = g.instance(s.Properties[name], defs)
			}
		}
		if values, isMap := s.AdditionalProperties.(map[string]any); isMap {
			members["key"] = g.instance(schemaNode{Ref: values["$ref"].(string)}, defs)
		}
		return members
	}
	huge := json.Number(strings.Repeat("9", 30))
	return map[string]any{"boolean": true, "integer": huge, "number": -1.5e300, "string": sampleStrings[s.Format]}[s.Type]
}

func TestClientTypesMatchEncodingJSON(t *testing.T) {
	for i := range testkit.Seeds(500) {
		g := generator{rand.New(rand.NewPCG(testkit.Seed(), uint64(i)))}
		goType := g.structType(3)
		parsed, text := declaredType(t, reflect.Zero(goType).Interface())
		check := func(problem string, ok bool, detail any) {
			t.Helper()
			if !ok {
				t.Fatalf("TEST_SEED=%d: %s: %s\ntype: %v\nschema: %s", testkit.Seed(), problem, detail, goType, text)
			}
		}
		check("parts are not described", len(parsed.Unchecked()) == 0, fmt.Sprint(parsed.Unchecked()))
		var schema schemaNode
		must(t, json.Unmarshal([]byte(text), &schema))
		for range 5 {
			value := reflect.New(goType).Elem()
			g.fill(value, 6)
			written, err := json.Marshal(value.Interface())
			must(t, err)
			check("a written value is invalid", parsed.Check(written) == declared.Fits, written)

			valid, err := json.Marshal(g.instance(schema, schema.Defs))
			must(t, err)
			check("a generated instance is invalid", parsed.Check(valid) == declared.Fits, valid)
			decoder := json.NewDecoder(bytes.NewReader(valid))
			decoder.DisallowUnknownFields()
			err = decoder.Decode(reflect.New(goType).Interface())
			check("cannot decode "+string(valid), err == nil, err)
		}
	}
}

func TestClientTypeChanges(t *testing.T) {
	type plain struct {
		A *int
		B []string
	}
	type rearranged struct {
		List []string `json:"B,omitempty"`
		A    *int64   `json:",omitzero"`
	}
	for _, c := range []struct {
		old, next         any
		forward, backward bool // whether each reads what the other writes
	}{
		{plain{}, &rearranged{}, true, true},
		{int32(0), int64(0), true, false},
		{uint64(0), int64(0), false, false},
		{int64(0), big.NewInt(0), true, false},
		{float32(0), 0.0, true, false},
		{time.Time{}, "", true, false},
		{client.Decimal(""), "", true, false},
		{[]int{}, []*int{}, true, false},
		{[2]int{}, []int{}, true, false},
	} {
		old, _ := declaredType(t, c.old)
		next, _ := declaredType(t, c.next)
		forward, backward := declared.Unaccepted(old, next), declared.Unaccepted(next, old)
		if (len(forward) == 0) != c.forward || (len(backward) == 0) != c.backward {
			t.Errorf("%T to %T: got the differences %v and %v, want compatibility %t and %t",
				c.old, c.next, forward, backward, c.forward, c.backward)
		}
	}
}

type onlyDecoded struct{ Field int }

func (*onlyDecoded) UnmarshalJSON([]byte) error { return nil }

func TestClientMarksWhatItCannotDescribe(t *testing.T) {
	parsed, _ := declaredType(t, struct {
		Any      any
		Decoded  *onlyDecoded
		Inherits struct{ time.Time }
		Keys     map[int]bool
		Raw      json.RawMessage
		Text     []netip.Addr
	}{})
	const want = "[{Any false} {Decoded false} {Inherits false} {Keys true} {Raw false} {Text[] false}]"
	if got := fmt.Sprint(parsed.Unchecked()); got != want {
		t.Errorf("got the unchecked fields %s, want %s", got, want)
	}
	if raw, _ := declaredType(t, []byte{}); !raw.IsOpaque() {
		t.Errorf("raw bytes are declared as %v, want an opaque type", raw)
	}
	if k := declarationOf(t, entityOf(&gestav1.Column{})); len(k.Events[0].Schemas) > 0 || k.Commands[0].Schema != "" {
		t.Errorf("a Protobuf message has a schema: %v", k)
	}
}

func TestClientLimitsLargeTypes(t *testing.T) {
	large := reflect.TypeFor[int]()
	for range 100 {
		large = reflect.StructOf([]reflect.StructField{
			{Name: "Next", Type: large},
			{Name: strings.Repeat("X", 1000), Type: reflect.TypeFor[bool]()},
		})
	}
	value := reflect.Zero(large).Interface()
	parsed, _ := declaredType(t, value)
	if gaps := parsed.Unchecked(); len(gaps) != 1 || strings.Count(gaps[0].Path, "Next") < 50 {
		t.Errorf("got the unchecked fields %v, want only a deep one", gaps)
	}
	if k := declarationOf(t, entityOf(slices.Repeat([]any{value}, 20)...)); declared.FromKind(k, nil).IsTyped() {
		t.Error("a handler without Start has sent more than 1 MiB of types")
	}
}
