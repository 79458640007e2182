package schema

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// References returns the distinct relative names of the documents that a JSON Schema references.
func References(doc []byte) (names []string) {
	var v any
	if json.Unmarshal(doc, &v) != nil {
		return nil
	}
	var walk func(any)
	walk = func(v any) {
		switch v := v.(type) {
		case []any:
			for _, one := range v {
				walk(one)
			}
		case map[string]any:
			for name, one := range v {
				if to, is := one.(string); is && name == "$ref" {
					if to, _, _ = strings.Cut(to, "#"); to != "" && !strings.Contains(to, ":") && to[0] != '/' {
						names = append(names, to)
					}
				}
				walk(one)
			}
		}
	}
	walk(v)
	slices.Sort(names)
	return slices.Compact(names)
}

// importStatement matches an import statement of a .proto file and captures its path.
var importStatement = regexp.MustCompile(`(?m)^\s*import\s+(?:public\s+|weak\s+)?["']([^"']+)["']\s*;`)

// Imports returns the files that a .proto file imports, excluding the well-known types.
func Imports(text []byte) (names []string) {
	for _, found := range importStatement.FindAllSubmatch(text, -1) {
		if name := string(found[1]); !strings.HasPrefix(name, wellKnown) {
			names = append(names, name)
		}
	}
	return names
}
