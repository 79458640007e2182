package compat

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// recordSession plays a script several times, and returns what all runs have in common.
func recordSession(t *testing.T, script []exchange, open func() *session) any {
	var common []any
	for range 3 {
		played := list(asJSON(t, open().runScript(script)))
		if common == nil {
			common = played
		}
		for i, x := range script {
			was, is := object(common[i]), object(played[i])
			if was["exit"] != is["exit"] || was["status"] != is["status"] {
				t.Errorf("the outcome differs between runs:\n%s\n%s", jsonText(was), jsonText(is))
			}
			for _, name := range []string{"out", "answered"} {
				if was[name] != nil {
					was[name] = intersect(was[name], is[name])
				}
			}
			if _, parsedJSON := was["out"].([]any); parsedJSON {
				was["out"] = x.mask("", was["out"])
			}
		}
	}
	return map[string]any{"session": common}
}

// intersect keeps what two results have in common, and replaces each value that differs with a placeholder.
func intersect(one, other any) any {
	switch a := one.(type) {
	case map[string]any:
		b, ok := other.(map[string]any)
		if !ok {
			return placeholder(one)
		}
		both := map[string]any{}
		for member := range a {
			if _, exists := b[member]; exists {
				both[member] = intersect(a[member], b[member])
			}
		}
		return both
	case []any:
		b, ok := other.([]any)
		if !ok || len(a) != len(b) {
			return placeholder(one)
		}
		both := make([]any, len(a))
		for i := range a {
			both[i] = intersect(a[i], b[i])
		}
		return both
	}
	if one != other {
		return placeholder(one)
	}
	return one
}

// placeholder returns the placeholder for the type of v, or v if it is one already.
func placeholder(v any) any {
	if text, ok := v.(string); ok && strings.HasPrefix(text, stringPlaceholder) {
		return v
	}
	return placeholderFor(v)
}

// mask replaces the values that are not frozen with placeholders: measurements, on which runs may agree by chance, and
// prose, which is any string with a space outside of the user's own data. If only the shape is recorded, it replaces
// every value.
func (x exchange) mask(name string, v any) any {
	all := x.Shape
	switch {
	case slices.Contains(userMembers, name) && !all:
		return v
	case isVolatile(name) || slices.Contains(x.volatile, name):
		return placeholder(v)
	}
	switch v := v.(type) {
	case map[string]any:
		maps.DeleteFunc(v, func(member string, _ any) bool { return slices.Contains(intermittentMembers, member) })
		for member := range v {
			v[member] = x.mask(member, v[member])
		}
		return v
	case []any:
		for i := range v {
			v[i] = x.mask(name, v[i])
		}
		return v
	case string:
		all = all || strings.Contains(v, " ")
	}
	if all {
		return placeholder(v)
	}
	return v
}

// userMembers contain what the user wrote.
var userMembers = []string{"data", "spec"}

// intermittentMembers are present only if the node's last few load samples saw an append, so a replay cannot expect
// them. The recorded OpenAPI description covers them.
var intermittentMembers = []string{"append_latency_seconds"}

// isVolatile reports whether a member is measured, is prose, or gets its final value a moment later.
func isVolatile(name string) bool {
	for _, end := range []string{"_bytes", "_nanos", "_index", "_per_second", "_seconds", "lag_entries"} {
		if strings.HasSuffix(name, end) {
			return true
		}
	}
	return slices.Contains(volatileMembers, name)
}

var volatileMembers = []string{
	"title", "detail", "version", "go", "os", "arch", "processors", "term", "segments", "unsealed_segments", "leader",
	"preferred_leader", "created", "settled", "tolerates", "role", "program", "notes", "warnings", "obstacles", "refusals",
	"holders", "problems",
}
