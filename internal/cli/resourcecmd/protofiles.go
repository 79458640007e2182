package resourcecmd

import (
	"maps"
	"path"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// addProto attaches a .proto file, whose name is relative to dir, and the imports that exist. The server repeats the
// search among the attached files, and decides whether a missing import is needed.
func (a *attachments) addProto(d *resource.Declaration, dir, name string) error {
	if _, err := a.add(d, filepath.Join(dir, name), filepath.Join(dir, name)); err != nil {
		return err
	}
	sources := schema.ProtoSources(filepath.ToSlash(dir), path.Clean(filepath.ToSlash(name)), func(file string) ([]byte, bool) {
		text, err := command.ReadFile(filepath.FromSlash(file))
		return text, err == nil
	})
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		file := sources[name].Path
		if _, err := a.add(d, filepath.FromSlash(file), file); err != nil {
			return err
		}
	}
	return nil
}
