package schema

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Compile compiles a .proto file into a google.protobuf.FileDescriptorSet. files must contain the file and its imports
// by import path, except for those in google/protobuf and those that only define custom options. The error has the code
// invalid and includes the line number.
func Compile(ctx context.Context, name string, files map[string]string) (_ []byte, err error) {
	defer errs.Recover(&err) // the compiler recovers on its own goroutines
	file, err := (&compilation{files: files}).run(ctx, name)
	if errors.Is(err, os.ErrNotExist) {
		file, err = compileWithoutOptions(ctx, name, files, err)
	}
	if err != nil {
		hint := ""
		if found := protoEdition.FindStringSubmatch(withoutComments(files[name])); found != nil && found[1] > "2023" {
			hint = "; for editions after 2023, " + useDescriptors
		}
		return nil, errs.New(errs.Invalid, "cannot be compiled: %w%s", err, hint)
	}
	return describe(file)
}

const useDescriptors = "run `buf build -o FILE` and use descriptors instead of proto"

// compileWithoutOptions compiles a file whose compilation failed with notFound because of a missing import. Files such
// as buf/validate/validate.proto are usually in a remote registry, and their options do not affect the encoding.
func compileWithoutOptions(ctx context.Context, name string, files map[string]string, notFound error) (protoreflect.FileDescriptor, error) {
	c := &compilation{files: files, ignoreOptions: true}
	file, err := c.run(ctx, name)
	c.mu.Lock() // after an error, the compiler's goroutines may still be running
	defer c.mu.Unlock()
	const remedy = "; copy missing imports to the module's root directory, or " + useDescriptors
	switch _, exists := files[name]; {
	case !exists, len(c.missing) == 0, err == nil && !c.usesOptions:
		return nil, fmt.Errorf("%w%s", notFound, remedy)
	case err != nil:
		return nil, fmt.Errorf("%w (imports not found: %.1000s)%s", err, strings.Join(slices.Sorted(slices.Values(c.missing)), ", "), remedy)
	}
	return file, nil
}

// compilation provides the compiler with source files.
type compilation struct {
	files map[string]string
	// ignoreOptions removes custom options, and replaces missing imports with empty files.
	ignoreOptions bool

	mu          sync.Mutex
	complexity  sourceComplexity
	missing     []string // the imports that were replaced
	usesOptions bool     // a missing import may be one that defines options
}

// maxMissingImports limits the number of imports that are replaced with empty files.
const maxMissingImports = 64

func (c *compilation) run(ctx context.Context, name string) (protoreflect.FileDescriptor, error) {
	compiler := protocompile.Compiler{MaxParallelism: 1, Resolver: protocompile.WithStandardImports(c)}
	found, err := compiler.Compile(ctx, name)
	if err != nil {
		return nil, err
	}
	return found[0], nil
}

// FindFileByPath implements protocompile.Resolver.
func (c *compilation) FindFileByPath(path string) (found protocompile.SearchResult, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	text, ok := c.files[path]
	if !ok {
		if !c.ignoreOptions || strings.HasPrefix(path, wellKnown) || len(c.missing) == maxMissingImports {
			return found, fmt.Errorf("cannot import %.200q: %w", path, os.ErrNotExist)
		}
		c.missing = append(c.missing, path)
		c.usesOptions = c.usesOptions || strings.HasPrefix(path, "buf/validate/")
	}
	if err := c.complexity.add(text); err != nil {
		return found, fmt.Errorf("%s %w", path, err)
	}
	if !c.ignoreOptions {
		return protocompile.SearchResult{Source: strings.NewReader(text)}, nil
	}
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(path, strings.NewReader(text), handler)
	if err != nil {
		return found, err
	}
	if found.ParseResult, err = parser.ResultFromAST(tree, true, handler); err != nil {
		return found, err
	}
	c.usesOptions = removeCustomOptions(found.ParseResult.FileDescriptorProto().ProtoReflect()) || c.usesOptions
	return found, nil
}

// removeCustomOptions removes the custom options from a descriptor and its descendants, and reports whether there were
// any. Depending on the descriptor's origin, they are uninterpreted options, extensions or unknown fields.
func removeCustomOptions(m protoreflect.Message) (found bool) {
	found = len(m.GetUnknown()) > 0
	m.SetUnknown(nil)
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.IsExtension():
			m.Clear(f)
			found = true
		case f.Message() == nil:
		case f.IsList():
			list, kept := v.List(), 0
			for i := range list.Len() {
				element := list.Get(i)
				if isCustomOption(element.Message()) {
					found = true
					continue
				}
				found = removeCustomOptions(element.Message()) || found
				list.Set(kept, element)
				kept++
			}
			list.Truncate(kept)
		default:
			found = removeCustomOptions(v.Message()) || found
		}
		return true
	})
	return found
}

// isCustomOption reports whether m is an uninterpreted option with parentheses in its name.
func isCustomOption(m protoreflect.Message) bool {
	option, _ := m.Interface().(*descriptorpb.UninterpretedOption)
	return slices.ContainsFunc(option.GetName(), (*descriptorpb.UninterpretedOption_NamePart).GetIsExtension)
}

// builtIn reports whether every node has a file, so that a descriptor set can omit it. That is not true of all files in
// google/protobuf: only the compiler has java_features.proto and cpp_features.proto.
func builtIn(path string) bool {
	_, err := protoregistry.GlobalFiles.FindFileByPath(path)
	return err == nil && strings.HasPrefix(path, wellKnown)
}

// describe encodes a file and its imports as a descriptor set, in dependency order.
func describe(f protoreflect.FileDescriptor) ([]byte, error) {
	set, seen := &descriptorpb.FileDescriptorSet{}, map[string]bool{}
	var add func(protoreflect.FileDescriptor)
	add = func(f protoreflect.FileDescriptor) {
		if seen[f.Path()] || builtIn(f.Path()) {
			return
		}
		seen[f.Path()] = true
		for i := range f.Imports().Len() {
			if in := f.Imports().Get(i); !in.IsPlaceholder() {
				add(in)
			}
		}
		set.File = append(set.File, protodesc.ToFileDescriptorProto(f))
	}
	add(f)
	return proto.MarshalOptions{Deterministic: true}.Marshal(set)
}
