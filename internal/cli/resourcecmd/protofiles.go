package resourcecmd

import (
	"maps"
	"path"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/client"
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
	dir = filepath.ToSlash(dir)
	absent := map[string]bool{}
	sources := schema.ProtoSources(dir, path.Clean(filepath.ToSlash(name)), func(file string) ([]byte, bool) {
		text, err := command.ReadFile(filepath.FromSlash(file))
		if err != nil {
			absent[file] = true
		}
		return text, err == nil
	})
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		file, alias := sources[name].Path, path.Join(dir, name)
		if _, err := a.add(d, filepath.FromSlash(file), file); err != nil {
			return err
		}
		a.proposeAlias(alias, file)
		delete(absent, alias)
	}
	for file := range absent {
		a.proposeAlias(file, "") // the server must not find another schema's import here
	}
	return nil
}

// proposeAlias records that alias may stand for a file, or for no file if that is "". Conflicting proposals cancel it.
func (a *attachments) proposeAlias(alias, file string) {
	if other, proposed := a.aliases[alias]; proposed && other != file {
		file = ""
	}
	a.aliases[alias] = file
}

// addAliases also attaches each import under its import path, relative to the resource file, unless that is ambiguous.
// Older servers look for it only there.
func (a *attachments) addAliases() {
	for _, alias := range slices.Sorted(maps.Keys(a.aliases)) {
		if file := a.aliases[alias]; file != "" && !a.known[alias] {
			i := slices.IndexFunc(a.files, func(f client.Declarations) bool { return f.Name == file })
			a.files = append(a.files, client.Declarations{Name: alias, Text: a.files[i].Text})
		}
	}
}
