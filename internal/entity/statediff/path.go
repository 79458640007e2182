package statediff

import (
	"slices"
	"strings"
)

// Path addresses a value in a state. Its elements are member names, or AnyElement for the elements of an array.
type Path []string

// AnyElement is the step from an array to one of its elements.
const AnyElement = "[]"

// ParsePath parses a path that follows a kind's name, such as .items[].sku. The empty path is the whole state.
func ParsePath(text string) Path {
	return strings.Split(strings.ReplaceAll(text, AnyElement, "."+AnyElement), ".")[1:]
}

// String formats the path, for example as items[].sku.
func (p Path) String() string {
	return strings.ReplaceAll(strings.Join(p, "."), "."+AnyElement, AnyElement)
}

// Covers reports whether other is p or below it. The name * in p matches any name.
func (p Path) Covers(other Path) bool {
	return len(p) <= len(other) && slices.EqualFunc(p, other[:len(p)], func(a, b string) bool { return a == b || a == "*" })
}
