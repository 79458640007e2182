package schema

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"
)

// MessageNames returns the full names of the set's own messages, including nested ones, in a fixed order.
func (s *Set) MessageNames() (names []string) {
	if s == nil {
		return nil
	}
	for _, m := range s.declarations().messages {
		names = append(names, string(m.FullName()))
	}
	return names
}

// Pruned returns a canonical descriptor set with all messages, but without services, custom options and comments.
func (s *Set) Pruned() ([]byte, error) {
	selected := newSelection(s.declarations())
	selected.addContentsOfAny()
	pruned := &descriptorpb.FileDescriptorSet{}
	for _, path := range slices.Sorted(maps.Keys(selected.imports)) {
		file, err := s.FindFileByPath(path)
		if err != nil {
			return nil, err
		}
		pruned.File = append(pruned.File, selected.filter(file))
	}
	return proto.MarshalOptions{Deterministic: true}.Marshal(pruned)
}

// JSONNames returns the JSON names of the fields that have a name in either form, ignoring case and underscores.
func (s *Set) JSONNames(name string) (names []string) {
	matches := func(other string) bool {
		return strings.EqualFold(strings.ReplaceAll(other, "_", ""), strings.ReplaceAll(name, "_", ""))
	}
	for _, m := range s.declarations().messages {
		for i := range m.Fields().Len() {
			if f := m.Fields().Get(i); matches(string(f.Name())) || matches(f.JSONName()) {
				names = append(names, f.JSONName())
			}
		}
	}
	return names
}
