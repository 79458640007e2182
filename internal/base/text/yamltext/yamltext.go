// Package yamltext writes YAML that gesta apply reads back unchanged and that is safe to show in a terminal.
package yamltext

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

// WriteResource writes a resource as a YAML document. spec is its specification, a JSON object.
func WriteResource(out io.Writer, kind, name string, spec []byte) error {
	d := json.NewDecoder(bytes.NewReader(spec))
	d.UseNumber()
	body, err := yamlFromJSON(d)
	if err != nil {
		return err
	}
	head := []*yaml.Node{yamlString("kind"), yamlString(kind), yamlString("name"), yamlString(name)}
	body.Content = append(head, body.Content...)
	return Write(out, body)
}

// yamlFromJSON converts the next JSON value, preserving the order of members and the digits of numbers. The YAML parser
// cannot do this, because it rejects some characters that JSON strings may contain.
func yamlFromJSON(d *json.Decoder) (*yaml.Node, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
	case string:
		return yamlString(token), nil
	case json.Delim:
		n := &yaml.Node{Kind: yaml.MappingNode}
		if token == '[' {
			n.Kind = yaml.SequenceNode
		}
		for d.More() {
			child, err := yamlFromJSON(d)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err = d.Token() // the closing delimiter
		return n, err
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
}

func yamlString(s string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: s}
}

// Write writes a document that gesta apply reads back unchanged, and that is safe to show in a terminal.
func Write(out io.Writer, document *yaml.Node) error {
	quoteStrings(document, false)
	var text bytes.Buffer
	e := yaml.NewEncoder(&text)
	e.SetIndent(2)
	if err := e.Encode(document); err != nil {
		return err
	}
	if err := e.Close(); err != nil {
		return err
	}
	var escaped strings.Builder
	for _, r := range text.String() {
		switch {
		case !needsYAMLEscape(r):
			escaped.WriteRune(r)
		case r < 0x10000:
			fmt.Fprintf(&escaped, `\u%04x`, r)
		default:
			fmt.Fprintf(&escaped, `\U%08x`, r)
		}
	}
	_, err := io.WriteString(out, escaped.String())
	return err
}

// needsYAMLEscape reports whether r is hidden in a terminal, or is a no-break space, which gesta apply rejects where it
// looks like indentation.
func needsYAMLEscape(r rune) bool { return r != '\n' && usertext.IsHidden(r) || r == '\u00a0' }

// quoteStrings selects double quotes, which permit escapes, for the strings that another style would not preserve.
func quoteStrings(n *yaml.Node, inList bool) {
	for _, child := range n.Content {
		quoteStrings(child, n.Kind == yaml.SequenceNode)
	}
	s := n.Value
	if strings.ContainsFunc(s, needsYAMLEscape) ||
		s == "<<" || // a merge key
		inList && strings.Contains(s, " - ") || // gesta apply takes this for misaligned list items
		strings.Contains(s, "\n") && (s[0] == '\n' || s[0] == ' ') { // the encoder gets the indentation wrong
		n.Style = yaml.DoubleQuotedStyle
	}
}
