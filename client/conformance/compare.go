package conformance

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/encoding/protojson"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// compare returns an error that describes how got differs from want, or nil if it matches.
func compare(want map[string]any, got *gestav1.Result) error {
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(got)
	if err != nil {
		return err
	}
	var decoded map[string]any
	if err := json.Unmarshal(text, &decoded); err != nil {
		return err
	}
	fromBytes(decoded)
	if err := match("result", want, decoded); err != nil {
		shown, _ := json.Marshal(decoded) // cannot fail for decoded JSON
		return fmt.Errorf("%w; full result: %s", err, shown)
	}
	return nil
}

// match returns an error for the first difference between got and the pattern want.
func match(where string, want, got any) error {
	if want == "*" {
		if got == nil {
			return fmt.Errorf("%s is missing", where)
		}
		return nil
	}
	switch want := want.(type) {
	case map[string]any:
		given, ok := got.(map[string]any)
		if !ok && got != nil {
			return fmt.Errorf("%s is %v, want an object", where, got)
		}
		if !ok {
			return fmt.Errorf("%s is missing", where)
		}
		for _, name := range slices.Sorted(maps.Keys(want)) {
			if err := match(where+"."+name, want[name], given[name]); err != nil {
				return err
			}
		}
		return nil
	case []any:
		given, _ := got.([]any)
		if len(given) != len(want) {
			return fmt.Errorf("%s has %d elements, want %d", where, len(given), len(want))
		}
		for i := range want {
			if err := match(fmt.Sprintf("%s[%d]", where, i), want[i], given[i]); err != nil {
				return err
			}
		}
		return nil
	}
	if scalarText(want) != scalarText(got) {
		return fmt.Errorf("%s is %s, want %s", where, scalarText(got), scalarText(want))
	}
	return nil
}

// scalarText formats a scalar for comparison. Protobuf JSON encodes 64-bit numbers as strings and omits zero values.
func scalarText(v any) string {
	switch v {
	case nil, false, 0.0, "", "0":
		return "nothing"
	}
	if n, ok := v.(float64); ok {
		text, _ := json.Marshal(n) // cannot fail for a number
		return string(text)
	}
	return fmt.Sprint(v)
}
