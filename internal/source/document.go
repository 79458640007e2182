package source

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
)

// document is a JSON object that can be updated with merge patches. Each member is a nested document or a raw JSON
// value.
type document map[string]any

// apply applies an RFC 7396 merge patch: null removes a member, objects are merged, and other values replace the
// member.
func (d document) apply(patch []byte) error {
	if len(patch) == 0 {
		return nil
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(patch, &members); err != nil {
		return fmt.Errorf("checkpoint update is not a JSON object: %w", err)
	}
	for name, value := range members {
		switch value[0] {
		case 'n':
			delete(d, name)
		case '{':
			inner, is := d[name].(document)
			if !is {
				inner = document{}
			}
			if err := inner.apply(value); err != nil {
				return err
			}
			d[name] = inner
		default:
			d[name] = value
		}
	}
	return nil
}

// object returns a member that is an object, or nil.
func (d document) object(name string) document {
	inner, _ := d[name].(document)
	return inner
}

// has reports whether a member has the given JSON text.
func (d document) has(name, text string) bool {
	value, _ := d[name].(json.RawMessage)
	return string(value) == text
}

// only returns a shallow copy with the named members.
func (d document) only(names ...string) document {
	some := document{}
	for _, name := range names {
		if value, exists := d[name]; exists {
			some[name] = value
		}
	}
	return some
}

// clone returns a deep copy.
func (d document) clone() document {
	c := maps.Clone(d)
	for name, value := range c {
		if inner, is := value.(document); is {
			c[name] = inner.clone()
		}
	}
	return c
}

// encode returns the document as JSON, with its members sorted by name.
func (d document) encode() []byte {
	b := []byte{'{'}
	for i, name := range slices.Sorted(maps.Keys(d)) {
		if i > 0 {
			b = append(b, ',')
		}
		quoted, _ := json.Marshal(name)
		b = append(append(b, quoted...), ':')
		switch value := d[name].(type) {
		case document:
			b = append(b, value.encode()...)
		case json.RawMessage:
			b = append(b, value...)
		default:
			b = append(b, "null"...)
		}
	}
	return append(b, '}')
}

// diff returns the merge patch that transforms d into now.
func (d document) diff(now document) document {
	patch := document{}
	for name := range d {
		if _, there := now[name]; !there {
			patch[name] = nil
		}
	}
	for name, value := range now {
		was, there := d[name]
		switch value := value.(type) {
		case document:
			before, is := was.(document)
			if inner := before.diff(value); !is || len(inner) > 0 {
				patch[name] = inner
			}
		case json.RawMessage:
			if before, is := was.(json.RawMessage); !there || !is || !bytes.Equal(before, value) {
				patch[name] = value
			}
		}
	}
	return patch
}
