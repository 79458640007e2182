// Package fields describes the fields that a handler reads from a command or an event, and finds those that it drops.
package fields

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	maxPaths     = 4096
	maxPathBytes = 1024
	// maxDepth limits the nesting that is scanned, which only a recursive message can exceed.
	maxDepth = 100
)

// Set is the immutable set of a payload's fields. It is a graph, because messages can be recursive. Its JSON form is
// part of the peer protocol, and is the same for equal declarations.
type Set struct {
	Nodes      []node `json:"nodes"`
	IgnoreCase bool   `json:"ignore_case,omitempty"`
}

// Indexes in Set.Nodes.
const (
	none = 0 // marks an absent edge
	root = 1
)

// node describes one value. Its edges are indexes in Set.Nodes. The zero node accepts any value.
type node struct {
	Names   map[string]int           `json:"names,omitzero"`   // the members of an object; nil accepts any object
	Other   int                      `json:"other,omitzero"`   // the members that are not in Names
	Items   int                      `json:"items,omitzero"`   // the elements of an array
	Numbers map[protowire.Number]int `json:"numbers,omitzero"` // the fields of a binary Protobuf message
}

// add appends a node and returns its index.
func (s *Set) add(n node) int {
	s.Nodes = append(s.Nodes, n)
	return len(s.Nodes) - 1
}

// Parse returns the set with the given paths, whose syntax is that of gesta.v1.CommandFields.
func Parse(paths []string, ignoreCase bool) (*Set, error) {
	if len(paths) > maxPaths {
		return nil, fmt.Errorf("has %d paths; the maximum is %d", len(paths), maxPaths)
	}
	s := &Set{Nodes: make([]node, root+1), IgnoreCase: ignoreCase}
	if len(paths) == 0 {
		s.Nodes[root].Names = map[string]int{}
	}
	for _, path := range slices.Sorted(slices.Values(paths)) {
		if err := s.addPath(path); err != nil {
			return nil, fmt.Errorf("contains the path %.80q, which %w; use a path such as address.city or items[].sku", path, err)
		}
	}
	return s, nil
}

// addPath adds the nodes along a path.
func (s *Set) addPath(path string) error {
	if len(path) > maxPathBytes {
		return fmt.Errorf("exceeds %d bytes", maxPathBytes)
	}
	if !strings.HasPrefix(path, "[]") {
		path = "." + path
	}
	for at, depth := root, 0; path != ""; depth++ {
		switch {
		case depth == maxDepth:
			return fmt.Errorf("has more than %d levels", maxDepth)
		case strings.HasPrefix(path, "[]"):
			items := s.ensure(s.Nodes[at].Items)
			s.Nodes[at].Items = items
			at = items
			path = path[2:]
		case path[0] == '.':
			name, length, err := readName(path[1:])
			if err != nil {
				return err
			}
			at = s.addMember(at, name, path[1:1+length] == "*")
			path = path[1+length:]
		default:
			return errors.New("has a misplaced bracket")
		}
	}
	return nil
}

// ensure returns edge, or a new node if the edge is absent.
func (s *Set) ensure(edge int) int {
	if edge == none {
		return s.add(node{})
	}
	return edge
}

// addMember returns the node for a member of an object, or for all unlisted members if wildcard is set.
func (s *Set) addMember(object int, name string, wildcard bool) int {
	if s.Nodes[object].Names == nil {
		s.Nodes[object].Names = map[string]int{}
	}
	if wildcard {
		member := s.ensure(s.Nodes[object].Other)
		s.Nodes[object].Other = member
		return member
	}
	names := s.Nodes[object].Names
	names[name] = s.ensure(names[name])
	return names[name]
}

// readName returns the unescaped name at the start of a path, and its length in the path.
func readName(path string) (name string, length int, err error) {
	var b strings.Builder
	for ; length < len(path) && strings.IndexByte(".[]", path[length]) < 0; length++ {
		if path[length] == '\\' {
			length++
		}
		if length == len(path) {
			return "", 0, errors.New("ends with a backslash")
		}
		b.WriteByte(path[length])
	}
	if length == 0 {
		return "", 0, errors.New("has an empty name")
	}
	return b.String(), length, nil
}

// FromMessage returns the fields of a Protobuf message, in both its binary and its JSON encoding.
func FromMessage(m protoreflect.MessageDescriptor) *Set {
	s := &Set{Nodes: make([]node, root)}
	s.addMessage(m, map[protoreflect.FullName]int{})
	return s
}

// addMessage returns the node for a message, or for a scalar if m is nil. added holds the messages that have a node.
func (s *Set) addMessage(m protoreflect.MessageDescriptor, added map[protoreflect.FullName]int) int {
	// Well-known types have their own JSON forms, and extensions are not among a message's fields.
	if m == nil || m.FullName().Parent() == "google.protobuf" || m.ExtensionRanges().Len() > 0 {
		return s.add(node{})
	}
	if at, ok := added[m.FullName()]; ok {
		return at
	}
	message := node{Names: map[string]int{}, Numbers: map[protowire.Number]int{}}
	added[m.FullName()] = s.add(message)
	for i := range m.Fields().Len() {
		field := m.Fields().Get(i)
		value := s.addMessage(field.Message(), added)
		message.Numbers[field.Number()] = value
		switch {
		case field.IsMap():
			value = s.add(node{Names: map[string]int{}, Other: s.addMessage(field.MapValue().Message(), added)})
		case field.IsList():
			value = s.add(node{Items: value})
		}
		message.Names[field.JSONName()] = value
		message.Names[field.TextName()] = value
	}
	return added[m.FullName()]
}
