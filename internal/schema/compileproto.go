package schema

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/internal/errs"
)

// Compile compiles a .proto file into a google.protobuf.FileDescriptorSet. files must contain the file and its imports
// by import path, except for those in google/protobuf. The error has the code invalid and includes the line number.
func Compile(ctx context.Context, name string, files map[string]string) (_ []byte, err error) {
	defer errs.Recover(&err) // the compiler recovers on its own goroutines
	var (
		mu         sync.Mutex
		complexity sourceComplexity
	)
	open := func(path string) (io.ReadCloser, error) {
		text, ok := files[path]
		if !ok {
			return nil, os.ErrNotExist
		}
		mu.Lock()
		defer mu.Unlock()
		if err := complexity.add(text); err != nil {
			return nil, fmt.Errorf("%s %w", path, err)
		}
		return io.NopCloser(strings.NewReader(text)), nil
	}
	c := protocompile.Compiler{
		MaxParallelism: 1,
		Resolver:       protocompile.WithStandardImports(&protocompile.SourceResolver{Accessor: open}),
	}
	found, err := c.Compile(ctx, name)
	if err != nil {
		return nil, errs.New(errs.Invalid, "cannot be compiled: %w", err)
	}
	return describe(found[0])
}

// describe encodes a file and its imports as a descriptor set, in dependency order and without comments.
func describe(f protoreflect.FileDescriptor) ([]byte, error) {
	set, seen := &descriptorpb.FileDescriptorSet{}, map[string]bool{}
	var add func(protoreflect.FileDescriptor)
	add = func(f protoreflect.FileDescriptor) {
		if seen[f.Path()] || strings.HasPrefix(f.Path(), wellKnown) {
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
