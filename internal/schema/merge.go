package schema

import (
	"cmp"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Merger combines descriptor sets. It identifies a file by the types that it defines, because a file's name depends on
// the directory in which it was compiled.
type Merger struct {
	merged descriptorpb.FileDescriptorSet
	byType map[string]mergedFile
	// renamed maps every name that is in use, or that a file has had, to the file's name in the result.
	renamed map[string]string
}

type mergedFile struct {
	*descriptorpb.FileDescriptorProto
	origin string
}

// NewMerger returns an empty Merger.
func NewMerger() *Merger {
	return &Merger{byType: map[string]mergedFile{}, renamed: map[string]string{}}
}

// Add adds an encoded set. origin names it in errors.
func (m *Merger) Add(origin string, encoded []byte) error {
	var set descriptorpb.FileDescriptorSet
	err := proto.Unmarshal(encoded, &set)
	if err != nil || len(set.File) == 0 {
		return errs.New(errs.Invalid, "%s is neither a .proto file nor a descriptor set, as from `buf build -o FILE`", origin)
	}
	first := len(m.merged.File)
	names := map[string]string{}
	for _, f := range set.File {
		name := f.GetName()
		if builtIn(name) {
			continue
		}
		names[name], err = m.addFile(origin, f)
		if err != nil {
			return err
		}
		m.renamed[name] = cmp.Or(m.renamed[name], names[name])
	}
	renameImports(m.merged.File[first:], names)
	return nil
}

// addFile adds a file unless it is a duplicate, and returns its name in the result.
func (m *Merger) addFile(origin string, f *descriptorpb.FileDescriptorProto) (string, error) {
	f.Service = nil
	f.SourceCodeInfo = nil
	removeCustomOptions(f.ProtoReflect())
	types := topLevelNames(f)
	for _, name := range types {
		other, exists := m.byType[name]
		if exists && proto.Equal(definitionsOf(f), definitionsOf(other.FileDescriptorProto)) {
			return other.GetName(), nil
		}
		if exists {
			return "", errs.New(errs.Invalid, "%s and %s contain different files that both define %s; use one version of it",
				other.origin, origin, name)
		}
	}
	name := f.GetName()
	for n := 2; m.renamed[name] != ""; n++ {
		name = fmt.Sprintf("%d/%s", n, f.GetName())
	}
	f.Name = &name
	m.renamed[name] = name
	for _, typ := range types {
		m.byType[typ] = mergedFile{f, origin}
	}
	m.merged.File = append(m.merged.File, f)
	return name, nil
}

// Result returns the combined set in the form of Set.Pruned. Its errors are those of Parse.
func (m *Merger) Result() ([]byte, error) {
	renameImports(m.merged.File, m.renamed) // a set may import a file of another
	encoded, err := proto.Marshal(&m.merged)
	if err != nil || len(encoded) == 0 {
		return nil, cmp.Or[error](err, errs.New(errs.Invalid, "has only built-in messages"))
	}
	set, err := Parse(encoded)
	if err != nil {
		return nil, err
	}
	return set.Pruned()
}

func renameImports(files []*descriptorpb.FileDescriptorProto, names map[string]string) {
	for _, f := range files {
		for i, name := range f.Dependency {
			f.Dependency[i] = cmp.Or(names[name], name)
		}
	}
}

func topLevelNames(f *descriptorpb.FileDescriptorProto) (names []string) {
	prefix := ""
	if f.GetPackage() != "" {
		prefix = f.GetPackage() + "."
	}
	for _, message := range f.MessageType {
		names = append(names, prefix+message.GetName())
	}
	for _, enum := range f.EnumType {
		names = append(names, prefix+enum.GetName())
	}
	for _, extension := range f.Extension {
		names = append(names, prefix+extension.GetName())
	}
	return names
}

// definitionsOf returns a file's types in a form that does not depend on the compiler.
func definitionsOf(f *descriptorpb.FileDescriptorProto) proto.Message {
	types := &descriptorpb.FileDescriptorProto{MessageType: f.MessageType, EnumType: f.EnumType, Extension: f.Extension}
	definitions := proto.Clone(types)
	removeImplied(definitions.ProtoReflect())
	return definitions
}

// removeImplied removes the default JSON names and the empty options from a descriptor.
func removeImplied(m protoreflect.Message) {
	field, isField := m.Interface().(*descriptorpb.FieldDescriptorProto)
	if isField && field.GetJsonName() == defaultJSONName(field.GetName()) {
		field.JsonName = nil
	}
	for f, v := range m.Range {
		switch {
		case f.Message() == nil:
		case f.IsList():
			for i := range v.List().Len() {
				removeImplied(v.List().Get(i).Message())
			}
		case proto.Size(v.Message().Interface()) == 0:
			m.Clear(f)
		}
	}
}

func defaultJSONName(field string) string {
	words := strings.Split(field, "_")
	for i, word := range words {
		if i > 0 && word != "" {
			words[i] = strings.ToUpper(word[:1]) + word[1:]
		}
	}
	return strings.Join(words, "")
}
