package client

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strconv"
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
