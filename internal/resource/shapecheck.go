package resource

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// checker validates a YAML document against the shape of its kind.
type checker struct {
	file     string
	problems *Problems
	lines    lines
	// listedColumns has the columns by name, if the document has them in a list.
	listedColumns map[string]any
}

// report records a problem with the field at path.
func (c *checker) report(line int, path, format string, args ...any) {
	c.problems.Add(Problem{File: c.file, Line: line, Field: path, Message: fmt.Sprintf(format, args...)})
}

// value converts a node to JSON types and records any problems.
func (c *checker) value(path string, n *yaml.Node, s *shape) any {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if s.scalar == document {
		return c.document(path, n)
	}
	if n.Style&yaml.TaggedStyle != 0 {
		c.report(n.Line, path, "starts with !, which YAML treats as a tag; quote the whole value: '%s…'", n.Tag)
		return nil
	}
	switch {
	case n.Kind == yaml.ScalarNode:
		return c.scalar(path, n, s)
	case n.Kind == yaml.SequenceNode && s.items != nil:
		return c.list(path, n, s.items)
	case n.Kind == yaml.SequenceNode && s.isColumns:
		return c.columnList(path, n, s.mapValues)
	case n.Kind == yaml.MappingNode && s.object != nil:
		return c.object(path, n, s.object)
	case n.Kind == yaml.MappingNode && s.mapValues != nil:
		return c.named(path, n, s.mapValues)
	case s.scalar == expression || s.scalar == text:
		c.report(n.Line, path, "must be %s; quote a value that starts with { or [: '{…}'", s)
	default:
		c.report(n.Line, path, "must be %s", s)
	}
	return nil
}

// scalar converts a YAML scalar to the JSON value that shape s expects. It records a problem and returns nil if it
// cannot.
func (c *checker) scalar(path string, n *yaml.Node, s *shape) any {
	empty := n.Tag == "!!null" || n.Value == ""
	switch {
	case empty && n.Value != "" && s.scalar != none:
		c.report(n.Line, path, "is %s, which YAML treats as null; quote it if you mean a string", n.Value)
		return nil
	case truncatedByComment(n):
		c.report(n.Line, path, "is cut off by a #, which starts a YAML comment; quote the whole value")
		return nil
	case empty && s.scalar == none && s.object != nil:
		return c.object(path, &yaml.Node{Kind: yaml.MappingNode, Line: n.Line}, s.object)
	case empty && s.scalar == expression:
		c.report(n.Line, path, "is empty; omit it, or quote the expression if it starts with #")
		return nil
	case empty:
		c.report(n.Line, path, "is empty; omit it, or specify %s", s)
		return nil
	}
	value, ok, at := any(n.Value), true, n.Line
	switch s.scalar {
	case none:
		if s.items != nil {
			c.report(n.Line, path, "is %.60q; it must be %s: [%.60s]", n.Value, s, strings.TrimLeft(n.Value, "- "))
			return nil
		}
		ok = false
	case integer:
		return c.number(path, n, s)
	case boolean:
		value, ok = strings.EqualFold(n.Value, "true"), n.Tag == "!!bool"
	case duration:
		d, err := ParseDuration(n.Value)
		if err != nil {
			c.report(n.Line, path, "%s", err)
			return nil
		}
		value = d.String()
	case size:
		n, err := ParseSize(n.Value)
		if err != nil {
			c.report(at, path, "%s", err)
			return nil
		}
		value = n.String()
	case text:
		ok = len(s.enum) == 0 || slices.Contains(s.enum, n.Value)
	}
	if !ok {
		c.report(n.Line, path, "is %.60q; it must be %s%s", n.Value, s, suggest.DidYouMean(n.Value, s.enum))
		return nil
	}
	return value
}

// truncatedByComment reports whether a YAML comment starts inside an open quote and has swallowed part of the value.
func truncatedByComment(n *yaml.Node) bool {
	plain := n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) == 0
	return plain && n.LineComment != "" && strings.Count(n.Value, `"`)%2+strings.Count(n.Value, "'")%2 == 1
}

// number converts a YAML scalar to an integer within the bounds of s. It records a problem and returns nil if it
// cannot.
func (c *checker) number(path string, n *yaml.Node, s *shape) any {
	if len(n.Value) > 1 && n.Value[0] == '0' {
		c.report(n.Line, path, "is %.60q, which YAML may parse as octal; remove the leading 0", n.Value)
		return nil
	}
	var i int
	if n.Tag != "!!int" || n.Decode(&i) != nil {
		c.report(n.Line, path, "is %.60q; it must be %s%s", n.Value, s, suggestNumber(n.Value))
		return nil
	}
	if i < s.min || s.max > 0 && i > s.max {
		limits := fmt.Sprintf("%d or more", s.min)
		if s.max > 0 {
			limits = fmt.Sprintf("%d to %d", s.min, s.max)
		}
		c.report(n.Line, path, "is %d; it must be %s", i, limits)
		return nil
	}
	return i
}

// list converts a YAML sequence whose items have shape s.
func (c *checker) list(path string, n *yaml.Node, s *shape) any {
	all := make([]any, 0, len(n.Content))
	for i, item := range n.Content {
		at := fmt.Sprintf("%s[%d]", path, i)
		c.lines[at] = item.Line
		if first, second, two := strings.Cut(item.Value, " - "); two && item.Style == 0 {
			c.report(item.Line, at, "is %.60q; align list items in the same column, or quote the value if it is a single item", first+" - "+second)
			continue
		}
		all = append(all, c.value(at, item, s))
	}
	return all
}

// object returns the known fields of a mapping, omitting those that have their default value.
func (c *checker) object(path string, n *yaml.Node, fields []field) any {
	found := map[string]any{}
	given := c.members(path, n)
	var empty []member // known fields without a value
	for _, m := range given {
		if m.value.Tag == "!!null" && slices.ContainsFunc(fields, func(f field) bool { return f.name == m.name }) {
			empty = append(empty, m)
		}
	}
	for _, m := range given {
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == m.name })
		if i < 0 {
			c.report(m.line, join(path, m.name), "is not a known field%s", c.suggest(m.name, fields, empty))
			continue
		}
		v := c.value(join(path, m.name), m.value, fields[i].shape)
		if v != nil && !fields[i].isDefault(v) {
			found[m.name] = v
		}
	}
	for _, f := range fields {
		if f.required && !slices.ContainsFunc(given, func(m member) bool { return m.name == f.name }) {
			c.report(n.Line, join(path, f.name), "is missing; specify %s", f.shape)
		}
	}
	return found
}

// suggest returns a hint for an unknown field: the likely intended one, or the list of valid fields.
func (c *checker) suggest(name string, fields []field, empty []member) string {
	if name == "deny" {
		return "; rules can only allow access, and anything that no rule allows is denied"
	}
	if before, _, hasColon := strings.Cut(name, ":"); hasColon {
		return "; add a space after the colon of " + before
	}
	if above := emptyParent(name, fields, empty); above != "" {
		return "; indent it under " + above
	}
	if near := suggest.DidYouMean(name, names(fields)); near != "" {
		return near
	}
	for _, f := range fields {
		if slices.ContainsFunc(f.shape.object, func(inner field) bool { return inner.name == name }) {
			return "; did you mean " + f.name + "." + name + "?"
		}
	}
	return "; valid fields are " + strings.Join(slices.Sorted(slices.Values(names(fields))), ", ")
}

// emptyParent returns an empty field that has a subfield with the given name, which suggests missing indentation.
func emptyParent(name string, fields []field, empty []member) string {
	for _, m := range empty {
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == m.name })
		if slices.Contains(names(fields[i].shape.object), name) {
			return m.name
		}
	}
	return ""
}

// named converts a YAML mapping with arbitrary keys whose values have shape s.
func (c *checker) named(path string, n *yaml.Node, s *shape) any {
	found := map[string]any{}
	for _, m := range c.members(path, n) {
		found[m.name] = c.value(join(path, m.name), m.value, s)
	}
	return found
}

// join appends a name to a field path.
func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// member is an entry of a mapping.
type member struct {
	name  string
	line  int
	value *yaml.Node
}

// members returns the entries of a mapping, including those merged with <<.
func (c *checker) members(path string, n *yaml.Node) (all []member) {
	seen, merged := map[string]int{}, []*yaml.Node(nil)
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		switch line, duplicate := seen[key.Value]; {
		case key.Tag == "!!merge":
			merged = append(merged, value)
			continue
		case key.Kind != yaml.ScalarNode || key.Style&yaml.TaggedStyle != 0:
			c.report(key.Line, path, "has a key that is not a plain string; quote it")
			continue
		case duplicate:
			between := ""
			if path == "" && key.Value == "kind" {
				between = "; separate resources with a --- line"
			}
			c.report(key.Line, join(path, key.Value), "is duplicated (first defined on line %d)%s", line, between)
			continue
		}
		seen[key.Value] = key.Line
		c.lines[join(path, key.Value)] = key.Line
		all = append(all, member{key.Value, key.Line, value})
	}
	for _, from := range merged {
		for _, m := range c.merge(path, from) {
			if _, own := seen[m.name]; !own {
				seen[m.name] = m.line
				c.lines[join(path, m.name)] = m.line
				all = append(all, m)
			}
		}
	}
	return all
}

// merge returns the entries that << merges from one or more mappings. Earlier mappings take precedence.
func (c *checker) merge(path string, from *yaml.Node) (all []member) {
	if from.Kind == yaml.AliasNode {
		from = from.Alias
	}
	switch from.Kind {
	case yaml.MappingNode:
		inner := checker{file: c.file, problems: c.problems, lines: lines{}}
		all = inner.members(path, from)
	case yaml.SequenceNode:
		for _, one := range from.Content {
			all = append(all, c.merge(path, one)...)
		}
	default:
		c.report(from.Line, path, "has a merge key (<<) whose value is not a mapping")
	}
	return all
}
