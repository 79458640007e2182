package resource

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// Limits on YAML after aliases and merge keys have been expanded. They are far above what fits into MaxBytes, and bound
// the work of finding out whether a resource does.
const (
	maxValues = 50_000
	maxDepth  = 256
	// maxScalarBytes bounds the total length of keys and scalars.
	maxScalarBytes = 1 << 20
	// maxPathBytes bounds the total length of the paths of all values, which are kept for error messages.
	maxPathBytes = 16 << 20
	// maxApplyExpansion bounds all documents of one apply. Every bytesPerValue bytes count as another value.
	maxApplyExpansion = 500_000
	bytesPerValue     = 128
	// maxIndicators bounds the syntax trees of one apply, which take about 150 bytes per node.
	maxIndicators = 400_000
)

// countIndicators counts the characters that can start a YAML node, each of which accounts for at most two nodes. It
// does not parse the text, so it also counts those in strings and comments.
func countIndicators(text []byte) (n int) {
	for i, c := range text {
		switch c {
		case ',', ':', '?', '[', '{':
			n++
		case '-':
			if i+1 == len(text) || text[i+1] <= ' ' || text[i+1] >= 0x80 {
				n++
			}
		}
	}
	return n
}

// expansion is the size of a document with its aliases expanded.
type expansion struct{ values, scalarBytes, pathBytes int }

// checkExpansion returns an error, and the top-level key that it refers to, if a mapping or all documents so far expand
// beyond a limit. Code that runs after it can follow aliases freely, because a cyclic alias exceeds maxDepth.
func (r *reader) checkExpansion(n *yaml.Node) (key *yaml.Node, err error) {
	var e expansion
	for i := 0; i+1 < len(n.Content) && err == nil; i += 2 {
		key = n.Content[i]
		err = e.add(n.Content[i+1], 1, len(key.Value))
	}
	r.remaining -= e.values + (e.scalarBytes+e.pathBytes)/bytesPerValue
	if err == nil && r.remaining < 0 {
		err = fmt.Errorf("is too large for one apply: with aliases expanded, the resources so far exceed %d "+
			"values, which is a fixed limit; apply them in parts", maxApplyExpansion)
	}
	return key, err
}

// add accounts for a node and its descendants, following aliases. pathLength is the length of the node's field path.
func (e *expansion) add(n *yaml.Node, depth, pathLength int) error {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	e.values++
	e.scalarBytes += len(n.Value)
	e.pathBytes += pathLength
	if err := e.check(depth); err != nil {
		return err
	}
	for i := 0; i < len(n.Content); i++ {
		name := 0
		if n.Kind == yaml.MappingNode {
			name = len(n.Content[i].Value)
			e.scalarBytes += name
			i++
		}
		if err := e.add(n.Content[i], depth+1, pathLength+name+1); err != nil {
			return err
		}
	}
	return nil
}

// check returns an error if the totals or the current depth exceed a limit.
func (e *expansion) check(depth int) error {
	const tooLarge = "is too large: with its aliases expanded, the resource has over %d %s, " +
		"which is a fixed limit; %s"
	switch {
	case depth > maxDepth:
		return fmt.Errorf(tooLarge, maxDepth, "levels of nesting", "flatten it, and check that no alias contains itself")
	case e.values > maxValues:
		return fmt.Errorf(tooLarge, maxValues, "values", "use fewer aliases, or split it")
	case e.scalarBytes > maxScalarBytes:
		return fmt.Errorf(tooLarge, maxScalarBytes, "bytes of text", "use fewer aliases, or shorter strings")
	case e.pathBytes > maxPathBytes:
		return fmt.Errorf(tooLarge, maxPathBytes, "bytes of field paths", "use shorter keys, or less nesting")
	}
	return nil
}
