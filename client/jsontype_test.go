package client

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestKeysEqualThoseOfEncodingJSON(t *testing.T) {
	for _, tag := range []string{"", "a", "a b", "price_€", "temp°C", "it's", "1'", "'a'", `a\b`, "-,", ",embed"} {
		typ := reflect.StructOf([]reflect.StructField{
			{Name: "Outer", Type: reflect.TypeFor[struct{ Inner int }](), Tag: reflect.StructTag("json:" + strconv.Quote(tag))},
		})
		text, err := json.Marshal(reflect.Zero(typ).Interface())
		if err != nil {
			t.Fatalf("tag %q: %v", tag, err)
		}
		var object map[string]any
		if err := json.Unmarshal(text, &object); err != nil {
			t.Fatal(err)
		}
		var keys []string
		for _, f := range jsonTypeOf(typ).members {
			keys = append(keys, f.key)
		}
		if !slices.Equal(keys, slices.Sorted(maps.Keys(object))) {
			t.Errorf("tag %q: the keys are %q, but the JSON is %s", tag, keys, text)
		}
	}
}

// kindWithEvent returns an entity whose only event has the type of v.
func kindWithEvent(v any) *Entity[int, any, any] {
	return &Entity[int, any, any]{
		Kind:   "k",
		Events: Events[any]{"E": {0: v}},
		Decide: func(int, any, *About) (d Decision[any], err error) { return d, nil },
		Fold:   func(s int, _ any) int { return s },
	}
}

func TestTagThatChangedItsMeaningIsRefused(t *testing.T) {
	stored := &Recorded{Event: Event{Type: "E", ContentType: typeJSON, Data: []byte(`{"Lines":[{"Price":5}]}`)}}
	for name, refused := range map[string]bool{"price_€": true, "कीमत": true, "it's": true, "1'": false, "price": false, "": false} {
		line := reflect.StructOf([]reflect.StructField{
			{Name: "Price", Type: reflect.TypeFor[int](), Tag: reflect.StructTag("json:" + strconv.Quote(name))},
		})
		event := reflect.StructOf([]reflect.StructField{{Name: "Lines", Type: reflect.SliceOf(line)}})
		got, err := kindWithEvent(reflect.Zero(event).Interface()).ReadEvent(stored)
		if refused && (CodeOf(err) != CodeInvalid || !strings.Contains(err.Error(), "Price")) {
			t.Errorf("tag %q: got %v, %v; want an error that names the field", name, got, err)
		}
		if !refused && (err != nil || fmt.Sprint(got) != "{[{5}]}") {
			t.Errorf("tag %q: got %v, %v; want the price 5", name, got, err)
		}
	}
}

type (
	appendedCents struct{ Cents int }
	streamedCents struct{ cents int }
)

func (c appendedCents) AppendText(b []byte) ([]byte, error) {
	return fmt.Appendf(b, "$%d", c.Cents), nil
}

func (c streamedCents) MarshalJSONTo(e *jsontext.Encoder) error {
	return jsonv2.MarshalEncode(e, c.cents)
}

func (c *streamedCents) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return jsonv2.UnmarshalDecode(d, &c.cents)
}

func TestMarshalersOfGo127AreChecked(t *testing.T) {
	if data, _, err := sendTyped(boxed[appendedCents]{appendedCents{5}}); refusedField(err) == "" {
		t.Errorf("a value that cannot be decoded was written as %s, with the error %v", data, err)
	}
	want := boxed[streamedCents]{streamedCents{5}}
	if data, got, err := sendTyped(want); err != nil || got != want {
		t.Errorf("%v was written as %s, and read as %v, %v", want, data, got, err)
	}
}
