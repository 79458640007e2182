package registry

import (
	"maps"
	"path"
	"strings"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// addReferences adds to v the uploaded files that its JSON Schema references, directly or indirectly. file is the path
// of the schema's own file.
//
// A document's name is its path relative to that file. Leading "../" is dropped, so that nodes of all releases can load
// the schema, unless two files would then have the same name.
func (c *completion) addReferences(file string, v *resource.SchemaVersion) {
	given := v.Refs
	for _, root := range []string{"/", "."} {
		v.Refs = maps.Clone(given)
		if c.collectReferences(file, root, v.JSON, v, map[string]string{}) {
			return
		}
	}
}

// collectReferences adds the documents that doc references. at is the path of doc's file, and as is its name within the
// schema. files maps the names that are in use to their files. It returns false if two files have the same name.
func (c *completion) collectReferences(at, as string, doc resource.Document, v *resource.SchemaVersion, files map[string]string) bool {
	for _, to := range schema.References(doc) {
		file, location := path.Join(path.Dir(at), to), path.Join(path.Dir(as), to)
		name := strings.TrimPrefix(location, "/")
		text, sent := c.uploaded[file]
		if first, used := files[name]; used && first != file {
			return false
		}
		if _, known := v.Refs[name]; known || !sent || len(c.problems) > 0 || sizeOf(*v) > resource.MaxBytes {
			continue
		}
		other, err := canonical(text)
		if err != nil {
			c.addProblem("", "refers to %s, which %s", file, err)
			continue
		}
		if v.Refs == nil {
			v.Refs = map[string]resource.Document{}
		}
		v.Refs[name], files[name] = other, file
		if !c.collectReferences(file, location, other, v, files) {
			return false
		}
	}
	return true
}
