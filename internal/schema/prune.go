package schema

import (
	"cmp"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// declarations lists the messages and extensions of a descriptor set, including nested ones, in a fixed order.
type declarations struct {
	messages   []protoreflect.MessageDescriptor                             // except map entries
	extensions map[protoreflect.FullName][]protoreflect.ExtensionDescriptor // by the message that they extend
}

// scope is a file or a message.
type scope interface {
	Messages() protoreflect.MessageDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

func (s *Set) declarations() declarations {
	all := declarations{extensions: map[protoreflect.FullName][]protoreflect.ExtensionDescriptor{}}
	byPath := func(a, b protoreflect.FileDescriptor) int { return cmp.Compare(a.Path(), b.Path()) }
	for _, f := range slices.SortedFunc(s.files.RangeFiles, byPath) {
		if !builtIn(f.Path()) {
			all.add(f)
		}
	}
	return all
}

func (all *declarations) add(s scope) {
	for i := range s.Extensions().Len() {
		x := s.Extensions().Get(i)
		name := x.ContainingMessage().FullName()
		all.extensions[name] = append(all.extensions[name], x)
	}
	for i := range s.Messages().Len() {
		if m := s.Messages().Get(i); !m.IsMapEntry() {
			all.messages = append(all.messages, m)
			all.add(m)
		}
	}
}

// selection is a set of top-level declarations that includes everything that they refer to.
type selection struct {
	declarations
	names   map[protoreflect.FullName]bool
	imports map[string]map[string]bool // for each file with a selected declaration, the files that those refer to
}

func newSelection(all declarations) *selection {
	return &selection{all, map[protoreflect.FullName]bool{}, map[string]map[string]bool{}}
}

// add selects the top-level declaration that contains d. Of a built-in file, it selects only d itself.
func (s *selection) add(d protoreflect.Descriptor) {
	file := d.ParentFile().Path()
	if builtIn(file) {
		s.names[d.FullName()] = true
		return
	}
	for d.Parent().Parent() != nil {
		d = d.Parent()
	}
	if s.names[d.FullName()] {
		return
	}
	s.names[d.FullName()] = true
	if s.imports[file] == nil {
		s.imports[file] = map[string]bool{}
	}
	switch d := d.(type) {
	case protoreflect.MessageDescriptor:
		s.addMembers(d)
	case protoreflect.FieldDescriptor:
		s.addTypes(d)
	}
}

// addMembers selects the extensions of a message and everything that its members refer to.
func (s *selection) addMembers(m protoreflect.MessageDescriptor) {
	for i := range m.Fields().Len() {
		s.addTypes(m.Fields().Get(i))
	}
	for i := range m.Extensions().Len() {
		s.addTypes(m.Extensions().Get(i))
	}
	for i := range m.Messages().Len() {
		s.addMembers(m.Messages().Get(i))
	}
	for _, x := range s.extensions[m.FullName()] {
		s.add(x)
	}
}

// addTypes selects the type of a field, and the message that it belongs to or extends.
func (s *selection) addTypes(f protoreflect.FieldDescriptor) {
	for _, d := range []protoreflect.Descriptor{f.Message(), f.Enum(), f.ContainingMessage()} {
		if d != nil {
			s.imports[f.ParentFile().Path()][d.ParentFile().Path()] = true
			s.add(d)
		}
	}
}

// addContentsOfAny selects all messages, except those that describe custom options.
func (s *selection) addContentsOfAny() {
	options := newSelection(s.declarations)
	for _, extensions := range s.extensions {
		if builtIn(extensions[0].ContainingMessage().ParentFile().Path()) {
			for _, x := range extensions {
				options.add(x)
			}
		}
	}
	for _, m := range s.messages {
		if m.Parent().Parent() == nil && !options.names[m.FullName()] {
			s.add(m)
		}
	}
}

// prune reduces the result of describe to the definitions that a message needs. It also removes services, custom
// options and comments.
func prune(description []byte, message protoreflect.FullName) ([]byte, error) {
	set, err := Parse(description)
	if err != nil {
		return nil, err
	}
	main, err := set.FindDescriptorByName(message)
	if err != nil {
		return nil, err
	}
	s := newSelection(set.declarations())
	if s.add(main); s.names[anyMessage] {
		s.addContentsOfAny()
	}
	pruned := &descriptorpb.FileDescriptorSet{}
	for path := range s.imports {
		s.imports[main.ParentFile().Path()][path] = true // so that a file that only an Any needs remains imported
	}
	for path := range s.imports {
		f, err := set.FindFileByPath(path)
		if err != nil {
			return nil, err
		}
		pruned.File = append(pruned.File, s.filter(f))
	}
	if description, err = proto.Marshal(pruned); err == nil {
		set, err = Parse(description)
	}
	if err != nil {
		return nil, err
	}
	file, err := set.FindFileByPath(main.ParentFile().Path())
	if err != nil {
		return nil, err
	}
	return describe(file) // in canonical order, so that pruning the result again does not change it
}

// filter returns the selected part of a file.
func (s *selection) filter(file protoreflect.FileDescriptor) *descriptorpb.FileDescriptorProto {
	f := protodesc.ToFileDescriptorProto(file)
	f.MessageType = keepSelected(s, file, f.MessageType)
	f.EnumType = keepSelected(s, file, f.EnumType)
	f.Extension = keepSelected(s, file, f.Extension)
	f.Service, f.SourceCodeInfo = nil, nil
	f.PublicDependency, f.WeakDependency, f.OptionDependency = nil, nil, nil
	delete(s.imports[file.Path()], file.Path())
	f.Dependency = slices.Sorted(maps.Keys(s.imports[file.Path()]))
	removeCustomOptions(f.ProtoReflect())
	return f
}

func keepSelected[T interface{ GetName() string }](s *selection, file protoreflect.FileDescriptor, all []T) []T {
	return slices.DeleteFunc(all, func(d T) bool { return !s.names[file.Package().Append(protoreflect.Name(d.GetName()))] })
}
