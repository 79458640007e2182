package resource

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
)

// Difference is a field whose value has changed. The values are JSON, and nil if the field is absent.
type Difference struct {
	Field    string
	Old, New json.RawMessage
}

// Differences compares two specs of a kind and returns the changed fields, sorted by name. Values are redacted as by
// Hide, so both are equal if only a password has changed.
func Differences(kind string, was, now json.RawMessage) []Difference {
	found := differences(fields(was), fields(now))
	before, after := fields(Redact(kind, was)), fields(Redact(kind, now))
	for i := range found {
		d := &found[i]
		d.Old, d.New = before[d.Field], after[d.Field]
	}
	return found
}

// fields returns a spec's values by field path.
func fields(spec json.RawMessage) map[string]json.RawMessage {
	all := map[string]json.RawMessage{}
	flatten("", spec, all)
	return all
}

// differences compares two specs that fields has flattened.
func differences(a, b map[string]json.RawMessage) []Difference {
	all := maps.Clone(a)
	maps.Copy(all, b)
	var found []Difference
	for _, field := range slices.Sorted(maps.Keys(all)) {
		if !bytes.Equal(a[field], b[field]) {
			found = append(found, Difference{Field: field, Old: a[field], New: b[field]})
		}
	}
	return found
}

// flatten stores the leaves of nested objects under their paths. An empty object is a leaf.
func flatten(path string, value json.RawMessage, into map[string]json.RawMessage) {
	var members map[string]json.RawMessage
	if firstByte(value) != '{' || json.Unmarshal(value, &members) != nil || len(members) == 0 && path != "" {
		if len(value) > 0 {
			into[path] = value
		}
		return
	}
	for name, v := range members {
		flatten(join(path, name), v, into)
	}
}
