package conformance

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// compare returns an error that describes how got differs from want, or nil if it matches.
func compare(want map[string]any, got *gestav1.Result) error {
	decoded := toJSON(got)
	if err := match("result", want, decoded); err != nil {
		shown, _ := json.Marshal(decoded) // cannot fail for decoded JSON
		return fmt.Errorf("%w; full result: %s", err, shown)
	}
	return nil
}

// toJSON returns a received message in the notation of scripts.
func toJSON(m proto.Message) map[string]any {
	decoded := map[string]any{}
	text, err := protojson.MarshalOptions{UseProtoNames: true}.Marshal(m)
	if err == nil {
		err = json.Unmarshal(text, &decoded)
	}
	if err != nil { // for example a timestamp out of range; no pattern matches
		return map[string]any{"malformed": err.Error()}
	}
	fromBytes(decoded)
	return decoded
}

// fromJSON decodes a value in the notation of scripts into m. It modifies v.
func fromJSON(v any, m proto.Message) error {
	if err := toBytes(v); err != nil {
		return err
	}
	plain, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return protojson.Unmarshal(plain, m)
}

// variables holds the values of a client script's variables, by their names with the leading $. It is nil for a handler
// script, which has no variables.
type variables map[string]any

// maxFiller limits the length of a "$filler(N)" string.
const maxFiller = 16 << 20

// lookup returns the value of a variable, and whether it has one.
func (vars variables) lookup(name string) (any, bool) {
	var n uint
	if _, err := fmt.Sscanf(name, "$filler(%d)", &n); err == nil && n <= maxFiller {
		return strings.Repeat("x", int(n)), true
	}
	v, ok := vars[name]
	return v, ok
}

// expand returns a copy of v in which variables are replaced by their values.
func (vars variables) expand(v any) (_ any, err error) {
	switch v := v.(type) {
	case string:
		if !strings.HasPrefix(v, "$") {
			break
		}
		if value, ok := vars.lookup(v); ok {
			return value, nil
		}
		return nil, fmt.Errorf("variable %.40s has no value", v)
	case []any:
		list := make([]any, len(v))
		for i := range v {
			if list[i], err = vars.expand(v[i]); err != nil {
				return nil, err
			}
		}
		return list, nil
	case map[string]any:
		object := make(map[string]any, len(v))
		for name := range v {
			if object[name], err = vars.expand(v[name]); err != nil {
				return nil, err
			}
		}
		return object, nil
	}
	return v, nil
}

// match returns an error for the first difference between got and the pattern want, which has no variables.
func match(where string, want, got any) error { return variables(nil).match(where, want, got) }

// match returns an error for the first difference between got and the pattern want. It binds the pattern's variables.
func (vars variables) match(where string, want, got any) error {
	switch want := want.(type) {
	case map[string]any:
		return vars.matchObject(where, want, got)
	case []any:
		given, _ := got.([]any)
		if len(given) != len(want) {
			return fmt.Errorf("%s has %d elements, want %d", where, len(given), len(want))
		}
		for i := range want {
			if err := vars.match(fmt.Sprintf("%s[%d]", where, i), want[i], given[i]); err != nil {
				return err
			}
		}
		return nil
	case string:
		text, _ := got.(string)
		switch {
		case want == "*" && got == nil:
			return fmt.Errorf("%s is missing", where)
		case want == "*":
			return nil
		case len(want) > 2 && want[0] == '*' && want[len(want)-1] == '*' && strings.Contains(text, want[1:len(want)-1]):
			return nil
		case vars != nil && strings.HasPrefix(want, "$"):
			return vars.bind(where, want, got)
		}
	}
	if scalarText(want) != scalarText(got) {
		return fmt.Errorf("%s is %.200s, want %s", where, scalarText(got), scalarText(want))
	}
	return nil
}

func (vars variables) matchObject(where string, want map[string]any, got any) error {
	if options, ok := want["$any"].([]any); ok {
		if !slices.ContainsFunc(options, func(one any) bool { return vars.match(where, one, got) == nil }) {
			return fmt.Errorf("%s is %s, want one of %s", where, abbreviate(got), abbreviate(options))
		}
		if want = maps.Clone(want); len(want) == 1 {
			return nil
		}
		delete(want, "$any")
	}
	given, ok := got.(map[string]any)
	if !ok && got != nil {
		return fmt.Errorf("%s is %v, want an object", where, got)
	}
	if !ok {
		return fmt.Errorf("%s is missing", where)
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if err := vars.match(where+"."+name, want[name], given[name]); err != nil {
			return err
		}
	}
	return nil
}

// bind assigns got to a variable that has no value, and otherwise compares the two.
func (vars variables) bind(where, name string, got any) error {
	value, bound := vars.lookup(name)
	switch {
	case got == nil:
		return fmt.Errorf("%s is missing", where)
	case !bound:
		vars[name] = got
	case !reflect.DeepEqual(value, got):
		return fmt.Errorf("%s is %s, but %s is %s", where, abbreviate(got), name, abbreviate(value))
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
