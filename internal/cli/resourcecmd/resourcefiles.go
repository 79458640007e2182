package resourcecmd

import (
	"path"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
	"github.com/gesta-db/gesta/internal/schema/registry"
)

// attachments collects the files that resources reference with @, and the files that those reference in turn.
type attachments struct {
	files []client.Declarations
	known map[string]bool
}

// collectAttachments reads the files that the given resource files reference. It skips resource files that cannot be
// parsed, because the server reports those errors.
func collectAttachments(texts []client.Declarations) (attachments, error) {
	a := attachments{known: map[string]bool{}}
	for _, t := range texts {
		all, err := resource.Read(resource.File{Name: t.Name, Text: t.Text})
		if err != nil {
			continue
		}
		for _, d := range all {
			if err := a.addReferences(d, filepath.Dir(t.Name)); err != nil {
				return a, err
			}
		}
	}
	return a, nil
}

// addReferences attaches the files that one resource references. Their paths are relative to dir.
func (a *attachments) addReferences(d *resource.Declaration, dir string) error {
	documents, protos, others := registry.Files(d)
	for _, name := range documents {
		if err := a.addJSONSchema(d, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	for _, name := range protos {
		if err := a.addProto(d, dir, name); err != nil {
			return err
		}
	}
	for _, name := range others {
		if _, err := a.add(d, filepath.Join(dir, name), filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// add reads a file, attaches it under the name as, and returns its contents. It returns nil if that name is already
// attached.
func (a *attachments) add(d *resource.Declaration, file, as string) ([]byte, error) {
	as = filepath.ToSlash(as)
	if a.known[as] {
		return nil, nil
	}
	text, err := command.ReadFile(file)
	if err != nil {
		return nil, errs.New(errs.CodeOf(err), "%s %s: cannot read a referenced file: %w", d.Kind, d.Name, err)
	}
	a.known[as] = true
	a.files = append(a.files, client.Declarations{Name: as, Text: text})
	return text, nil
}

// addJSONSchema attaches a JSON Schema and, recursively, the schemas that it references by relative paths.
func (a *attachments) addJSONSchema(d *resource.Declaration, file string) error {
	text, err := a.add(d, file, file)
	if err != nil {
		return err
	}
	for _, to := range schema.References(text) {
		if err := a.addJSONSchema(d, filepath.Join(filepath.Dir(file), to)); err != nil {
			return err
		}
	}
	return nil
}

// excludeFrom removes the attached files from a list of resource files. Attachments may share a directory with resource
// files, but are not resources.
func (a *attachments) excludeFrom(texts []client.Declarations) []client.Declarations {
	return slices.DeleteFunc(texts,
		func(t client.Declarations) bool { return a.known[path.Clean(filepath.ToSlash(t.Name))] })
}
