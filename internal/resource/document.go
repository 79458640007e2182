package resource

import (
	"bytes"
	"encoding/json"
	"math"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// Document is an arbitrary JSON value. Object members are sorted by name.
type Document json.RawMessage

// UnmarshalJSON accepts any value.
func (d *Document) UnmarshalJSON(b []byte) error {
	*d = bytes.Clone(b)
	return nil
}

// MarshalJSON returns the value unchanged.
func (d Document) MarshalJSON() ([]byte, error) { return json.RawMessage(d).MarshalJSON() }

// File returns the file name if the document is a reference such as "@order.json".
func (d Document) File() (name string, is bool) {
	var text string
	if firstByte(d) != '"' || json.Unmarshal(d, &text) != nil {
		return "", false
	}
	return strings.CutPrefix(text, "@")
}

// document converts a node to a JSON value, preserving the digits of numbers.
func (c *checker) document(path string, n *yaml.Node) any {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	c.lines[path] = n.Line
	switch n.Kind {
	case yaml.MappingNode:
		found := map[string]any{}
		for _, m := range c.members(path, n) {
			found[m.name] = c.document(join(path, m.name), m.value)
		}
		return found
	case yaml.SequenceNode:
		all := make([]any, len(n.Content))
		for i, item := range n.Content {
			all[i] = c.document(path, item)
		}
		return all
	}
	return c.plainValue(path, n)
}

var jsonNumber = regexp.MustCompile(`^-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?$`)

// plainValue converts a scalar node to a string, number, boolean or nil.
func (c *checker) plainValue(path string, n *yaml.Node) any {
	switch n.Tag {
	case "!!null":
		return nil
	case "!!bool":
		return strings.EqualFold(n.Value, "true")
	case "!!int", "!!float":
		if jsonNumber.MatchString(n.Value) {
			return json.Number(n.Value)
		}
		var f float64
		if n.Decode(&f) != nil || math.IsInf(f, 0) || math.IsNaN(f) {
			c.report(n.Line, path, "is %.60q, which is not a valid JSON number", n.Value)
			return nil
		}
		return f
	case "!!str", "!!timestamp":
		return n.Value
	}
	c.report(n.Line, path, "has YAML type %s, which JSON does not support; quote the value", n.Tag)
	return nil
}
