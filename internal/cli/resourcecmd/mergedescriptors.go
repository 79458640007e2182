package resourcecmd

import (
	"context"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/schema"
)

func isProtoFile(name string) bool { return strings.EqualFold(filepath.Ext(name), ".proto") }

// mergeDescriptors returns one descriptor set for some .proto files and descriptor sets, regardless of their order.
func mergeDescriptors(ctx context.Context, files []string) (_ []byte, err error) {
	files = slices.Compact(slices.Sorted(slices.Values(files)))
	sets := map[string][]byte{}
	sources := protoSources{own: map[string]map[string]string{}, shared: map[string]string{}}
	for _, file := range files {
		sets[file], err = command.ReadFile(file)
		if err == nil && isProtoFile(file) {
			err = sources.add(file)
		}
		if err != nil {
			return nil, err
		}
	}
	merger := schema.NewMerger()
	for _, file := range files {
		if isProtoFile(file) {
			sets[file], err = sources.compile(ctx, file)
			if err != nil {
				return nil, errs.New(errs.CodeOf(err), "%s %w", file, err)
			}
		}
		if err := merger.Add(file, sets[file]); err != nil {
			return nil, err
		}
	}
	merged, err := merger.Result()
	if err != nil {
		return nil, errs.New(errs.CodeOf(err), "the combination of the files %w", err)
	}
	return merged, nil
}

// protoSources holds the text of .proto files by import path.
type protoSources struct {
	// own has the imports that the usual search finds for each file.
	own map[string]map[string]string
	// shared has all files under every suffix of their paths, so that they can import each other from any directory.
	shared map[string]string
}

func (s protoSources) add(file string) error {
	absolute, err := filepath.Abs(file)
	if err != nil {
		return err
	}
	read := func(name string) ([]byte, bool) {
		text, err := command.ReadFile(filepath.FromSlash(name))
		return text, err == nil
	}
	found := schema.ProtoSources(path.Dir(filepath.ToSlash(absolute)), filepath.Base(file), read)
	s.own[file] = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		source := found[name]
		s.own[file][name] = source.Text
		for suffix := source.Path; suffix != ""; _, suffix, _ = strings.Cut(suffix, "/") {
			s.shared[suffix] = source.Text
		}
	}
	return nil
}

func (s protoSources) compile(ctx context.Context, file string) ([]byte, error) {
	visible := maps.Clone(s.shared)
	maps.Copy(visible, s.own[file])
	return schema.Compile(ctx, filepath.Base(file), visible)
}
