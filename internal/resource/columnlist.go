package resource

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/base/lazy"
)

// The columns of a view or a sink can be written as a list, as in [slug, tag: item]. The parser converts the list to a
// mapping, so stored definitions have only one form.

// ListsColumns reports whether the YAML has its columns in a list, which requests that their types are derived.
func (d *Declaration) ListsColumns() bool { return d.listsColumns }

// columnList converts a list of columns to a map from their names to values of shape s.
func (c *checker) columnList(path string, n *yaml.Node, s *shape) any {
	if len(n.Content) == 0 {
		c.report(n.Line, path, "is empty; omit it, or list at least one column")
	}
	column := *s
	column.object = slices.Clone(s.object)
	for i := range column.object {
		column.object[i].required = false // the value has a default
	}
	mapping := &yaml.Node{Kind: yaml.MappingNode}
	for i, item := range n.Content {
		if item.Kind == yaml.AliasNode {
			item = item.Alias
		}
		switch {
		case item.Kind == yaml.MappingNode && len(item.Content) == 2:
			mapping.Content = append(mapping.Content, item.Content...)
		case item.Kind == yaml.ScalarNode && columnName().MatchString(item.Value):
			mapping.Content = append(mapping.Content, item, &yaml.Node{Kind: yaml.MappingNode, Line: item.Line})
		default:
			c.report(item.Line, fmt.Sprintf("%s[%d]", path, i), "must be a field's name, or one name with its expression, "+
				"as in [title, city: data.address.city]; quote an expression that contains a comma")
		}
	}
	c.listedColumns, _ = c.named(path, mapping, &column).(map[string]any)
	return c.listedColumns
}

// defaultListedColumns makes each listed column without a value read the field of the same name.
func (c *checker) defaultListedColumns(spec map[string]any) {
	if spec["rules"] != nil { // they compute the values
		return
	}
	variable := Expression("data")
	if withState, _ := spec["with_state"].(bool); withState {
		variable = "state"
	}
	for name, column := range c.listedColumns {
		if fields, isObject := column.(map[string]any); isObject && fields["value"] == nil {
			fields["value"] = variable.Member(name)
		}
	}
}

// columnListSchema returns the JSON Schema of a list of columns of shape s.
func (s *shape) columnListSchema() map[string]any {
	object := objectSchema(s.object)
	delete(object, "required")
	named := map[string]any{
		"type": "object", "minProperties": 1, "maxProperties": 1,
		"additionalProperties": map[string]any{"anyOf": []any{s.scalarSchema(), object}},
	}
	return map[string]any{"type": "array", "items": map[string]any{"anyOf": []any{map[string]any{"type": "string"}, named}}}
}

var (
	plainMember = lazy.Regexp(`^[A-Za-z_][A-Za-z0-9_]*$`)
	celKeywords = strings.Fields("in null true false")
)

// Member returns the expression that selects a member of x's value.
func (x Expression) Member(name string) Expression {
	if plainMember().MatchString(name) && !slices.Contains(celKeywords, name) {
		return x + "." + Expression(name)
	}
	return x + "[" + Expression(strconv.Quote(name)) + "]"
}
