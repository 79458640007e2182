package apidocs

import (
	"encoding/json"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"
)

const typeJSON = "application/json"

// JSONFirst returns a copy of a decoded description whose encoding lists application/json before the other media types
// of a body. Generated clients use the first one, and maps are otherwise encoded in alphabetical order.
func JSONFirst(value any) any {
	object, ok := value.(map[string]any)
	if !ok {
		return value
	}
	if object[typeJSON] != nil {
		return mediaTypes(object)
	}
	ordered := map[string]any{}
	for name, member := range object {
		ordered[name] = JSONFirst(member)
	}
	return ordered
}

// mediaTypes is the content of a request or response that may be JSON.
type mediaTypes map[string]any

func (m mediaTypes) names() []string {
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(name string) bool { return name == typeJSON })
	return append([]string{typeJSON}, others...)
}

// MarshalJSON implements json.Marshaler.
func (m mediaTypes) MarshalJSON() ([]byte, error) {
	text := []byte{'{'}
	for i, name := range m.names() {
		entry, err := json.Marshal(map[string]any{name: m[name]})
		if err != nil {
			return nil, err
		}
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, entry[1:len(entry)-1]...) // without its braces
	}
	return append(text, '}'), nil
}

// MarshalYAML implements yaml.Marshaler.
func (m mediaTypes) MarshalYAML() (any, error) {
	mapping := &yaml.Node{Kind: yaml.MappingNode}
	for _, name := range m.names() {
		var entry yaml.Node
		if err := entry.Encode(map[string]any{name: m[name]}); err != nil {
			return nil, err
		}
		mapping.Content = append(mapping.Content, entry.Content...)
	}
	return mapping, nil
}
