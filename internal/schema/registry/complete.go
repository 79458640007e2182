package registry

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// Complete inlines the files that a schema or descriptor set references and checks that it compiles. sent holds the uploaded
// files by name. Resources of other kinds are returned unchanged.
func Complete(ctx context.Context, d *resource.Declaration, sent map[string][]byte) (*resource.Declaration,
	resource.Problems) {
	c := completion{ctx: ctx, decl: d, dir: path.Dir(strings.ReplaceAll(d.File(), `\`, "/")), uploaded: sent}
	if set, is := d.Body.(*resource.Descriptors); is {
		return c.completeDescriptors(set)
	}
	spec, is := d.Body.(*resource.EventSchema)
	if !is {
		return d, nil
	}
	full := *spec
	full.Versions = maps.Clone(spec.Versions)
	size := 0
	for _, name := range slices.Sorted(maps.Keys(full.Versions)) {
		v := c.version("versions."+name, full.Versions[name])
		full.Versions[name] = v
		if size += sizeOf(v); size > resource.MaxBytes {
			c.addProblem("", "has more than %d bytes including referenced files, which is a fixed limit; "+
				"remove descriptions or old versions", resource.MaxBytes)
			break
		}
		if err := ctx.Err(); err != nil {
			c.addProblem("", "was not compiled: %s", err)
			break
		}
	}
	if len(c.problems) > 0 {
		return nil, c.problems
	}
	whole, err := d.WithBody(&full)
	if err != nil {
		return nil, resource.Problems{d.Problem("", "%s", err)}
	}
	if c.checkComplexity(&full); len(c.problems) > 0 {
		return nil, c.problems
	}
	_, wrong := Compile(d.Name, whole.Body.(*resource.EventSchema))
	for _, m := range wrong {
		c.addProblem(m.Field, "%s", m.Rule)
	}
	return whole, c.problems
}

// sizeOf returns a lower bound on the bytes that a version takes in its declaration.
func sizeOf(v resource.SchemaVersion) int {
	size := len(v.JSON) + len(v.Descriptors)
	for _, doc := range v.Refs {
		size += len(doc)
	}
	return size
}

// checkComplexity refuses JSON Schemas that would take too long to compile.
func (c *completion) checkComplexity(spec *resource.EventSchema) {
	var complexity schema.Complexity
	for _, name := range slices.Sorted(maps.Keys(spec.Versions)) {
		v := spec.Versions[name]
		for _, doc := range append(slices.Collect(maps.Values(v.Refs)), v.JSON) {
			if err := complexity.Add(doc); err != nil {
				c.addProblem("versions."+name+".json", "%s", err)
				return
			}
		}
	}
}

type completion struct {
	ctx      context.Context
	decl     *resource.Declaration
	dir      string
	uploaded map[string][]byte
	problems resource.Problems
}

func (c *completion) addProblem(field, format string, args ...any) {
	c.problems.Add(c.decl.Problem(field, format, args...))
}

// file returns an uploaded file by its name relative to the resource's file.
func (c *completion) file(field, name string) ([]byte, bool) {
	text, ok := c.uploaded[path.Join(c.dir, name)]
	if !ok {
		c.addProblem(field,
			"refers to the file %.200q, which was not uploaded; use `gesta apply`, or put its content inline", name)
	}
	return text, ok
}

func (c *completion) version(field string, v resource.SchemaVersion) resource.SchemaVersion {
	name, inFile := v.JSON.File()
	switch {
	case inFile:
		c.json(field+".json", name, &v)
	case v.Proto != "":
		c.proto(field+".proto", &v)
	case v.Descriptors != "":
		c.descriptors(field+".descriptors", &v)
	}
	return v
}

// json inlines a JSON Schema file and the documents that it references.
func (c *completion) json(field, name string, v *resource.SchemaVersion) {
	text, ok := c.file(field, name)
	if !ok {
		return
	}
	var err error
	if v.JSON, err = canonical(text); err != nil {
		c.addProblem(field, "refers to %s, which %s", name, err)
		return
	}
	c.addReferences(path.Join(c.dir, name), v)
}

// canonical returns a JSON document in compact form, with its members sorted by name. Its errors complete a
// sentence that starts with the file name.
func canonical(text []byte) (resource.Document, error) {
	plain, err := jsondata.Parse(text)
	if err != nil {
		return nil, err
	}
	if err := cost.CheckJSON(plain, cost.MaxMessage, ""); err != nil {
		return nil, fmt.Errorf("cannot be decoded: %w", err)
	}
	d := json.NewDecoder(bytes.NewReader(plain))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return nil, fmt.Errorf("cannot be decoded: %w", err)
	}
	return json.Marshal(v)
}

// inline is the file name given to .proto source that is written directly in the resource.
const inline = "declaration.proto"

func (c *completion) proto(field string, v *resource.SchemaVersion) {
	if set, ok := c.compileProto(field, v.Proto); ok {
		v.Proto = ""
		c.storeDescriptors(field, set, v)
	}
}

// compileProto returns the descriptor set for the value of a field proto, or records a problem.
func (c *completion) compileProto(field, value string) (set []byte, ok bool) {
	name, inFile := strings.CutPrefix(value, "@")
	if !inFile {
		name = inline
	} else if _, ok := c.file(field, name); !ok {
		return nil, false
	}
	read := func(file string) ([]byte, bool) {
		if !inFile && file == path.Join(c.dir, inline) {
			return []byte(value), true
		}
		text, ok := c.uploaded[file]
		return text, ok
	}
	files := map[string]string{}
	for name, source := range schema.ProtoSources(c.dir, path.Clean(name), read) {
		files[name] = source.Text
	}
	set, err := schema.Compile(c.ctx, path.Clean(name), files)
	if err != nil {
		c.addProblem(field, "%s", err)
	}
	return set, err == nil
}

func (c *completion) descriptors(field string, v *resource.SchemaVersion) {
	if set, ok := c.readDescriptors(field, v.Descriptors); ok {
		c.storeDescriptors(field, set, v)
	}
}

// readDescriptors returns the descriptor set for the value of a field descriptors, or records a problem.
func (c *completion) readDescriptors(field, value string) (set []byte, ok bool) {
	if name, inFile := strings.CutPrefix(value, "@"); inFile {
		return c.file(field, name)
	}
	set, err := base64.StdEncoding.DecodeString(value)
	if err != nil {
		c.addProblem(field, "is not valid base64; use @ followed by the file name")
	}
	return set, err == nil
}

// storeDescriptors stores in v only the descriptors that its message needs.
func (c *completion) storeDescriptors(field string, description []byte, v *resource.SchemaVersion) {
	set, err := schema.Parse(description)
	if err != nil {
		c.addProblem(field, "%s", errs.As(err).Message)
		return
	}
	only, err := set.Subset(v.Message)
	if err != nil {
		c.addProblem(field[:strings.LastIndexByte(field, '.')]+".message", "%s", err)
		return
	}
	v.Descriptors = base64.StdEncoding.EncodeToString(only)
}

// Files returns the files that a schema or descriptor set references, relative to the resource's own file.
func Files(d *resource.Declaration) (documents, protos, others []string) {
	var versions map[string]resource.SchemaVersion
	switch spec := d.Body.(type) {
	case *resource.EventSchema:
		versions = spec.Versions
	case *resource.Descriptors:
		versions = map[string]resource.SchemaVersion{"": {Proto: spec.Proto, Descriptors: spec.Descriptors}}
	}
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		v := versions[name]
		if file, is := v.JSON.File(); is {
			documents = append(documents, file)
		}
		if file, is := strings.CutPrefix(v.Proto, "@"); is {
			protos = append(protos, file)
		}
		if file, is := strings.CutPrefix(v.Descriptors, "@"); is {
			others = append(others, file)
		}
	}
	return documents, protos, others
}
