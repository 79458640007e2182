package schema

import (
	"errors"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// ParseExternalJSON compiles a JSON Schema from an external schema registry. Unlike ParseJSON, it defaults to draft 7,
// as those registries do. refs holds the referenced documents by URL or relative name.
// The result can validate data, but cannot be compared with another schema.
func ParseExternalJSON(text string, refs map[string]string) (_ *JSON, err error) {
	defer errs.Recover(&err)
	c := newCompiler()
	c.DefaultDraft(jsonschema.Draft7)
	byURL := map[string]any{}
	c.UseLoader(externalLoader{texts: refs, loaded: byURL})
	doc, problem := document("the schema", []byte(text))
	if problem != nil {
		return nil, problem
	}
	byURL[base+"main"] = doc
	if err := c.AddResource(base+"main", doc); err != nil {
		return nil, err
	}
	compiled, err := c.Compile(base + "main")
	if err != nil {
		return nil, err
	}
	s := &JSON{graph: newGraph(compiled, c, byURL), table: &fastRule{undecidable: true}}
	if problem := s.findCycle(); problem != nil {
		return nil, problem
	}
	return s, nil
}

// externalLoader resolves references to the documents that it holds by name. It never reads a file or the network.
type externalLoader struct {
	texts map[string]string
	// loaded receives the decoded documents by URL.
	loaded map[string]any
}

// Load returns the document with the longest name that matches the end of an absolute URL.
func (l externalLoader) Load(address string) (any, error) {
	found := ""
	for name := range l.texts {
		matches := name == address || strings.HasSuffix(address, "/"+strings.TrimLeft(name, "./"))
		if matches && (len(name) > len(found) || len(name) == len(found) && name < found) {
			found = name
		}
	}
	if found == "" {
		return nil, errors.New("the schema has no reference with this name")
	}
	doc, problem := document(found, []byte(l.texts[found]))
	if problem != nil {
		return nil, problem
	}
	l.loaded[address] = doc
	return doc, nil
}
