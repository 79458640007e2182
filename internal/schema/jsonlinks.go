package schema

import (
	"encoding/json"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
)

// A $ref is a URL that is resolved against the nearest $id. The documents of a schema are files, however, and their $id
// rarely says where they are. A reference that matches no $id therefore names a file, relative to the referring one.

// maxIDBytes limits the length of an $id that is considered when references are matched to files.
const maxIDBytes = 2048

// walkSchemas calls visit for every object in a document that may be a subschema, with the base URL of its references.
// That includes the contents of unknown keywords, because a reference can point there.
func walkSchemas(doc any, address *url.URL, visit func(object map[string]any, base *url.URL)) {
	draft := draftOf(doc)
	var walk func(v any, base *url.URL)
	walk = func(v any, base *url.URL) {
		list, _ := v.([]any)
		for _, item := range list {
			walk(item, base)
		}
		object, ok := v.(map[string]any)
		if !ok {
			return
		}
		base = baseOf(object, draft, base)
		visit(object, base)
		for name, value := range object {
			named, _ := value.(map[string]any)
			switch content := keywords[name].content; {
			case content == namedSchemas || content == namedSchemasOrNames:
				for _, s := range named {
					walk(s, base)
				}
			case !slices.Contains([]string{"const", "enum", "default", "examples", "example"}, name):
				walk(value, base)
			}
		}
	}
	walk(doc, address)
}

// idOf returns the $id of a subschema without its fragment, or "" if it has none or the draft ignores it.
func idOf(object map[string]any, draft int) string {
	if draft < 2019 && object["$ref"] != nil {
		return ""
	}
	id, _ := object["$id"].(string)
	if draft == 4 {
		id, _ = object["id"].(string)
	}
	id, _, _ = strings.Cut(id, "#")
	return id
}

// baseOf returns the base URL of a subschema, given that of its parent.
func baseOf(object map[string]any, draft int, parent *url.URL) *url.URL {
	id := idOf(object, draft)
	if id == "" {
		return parent
	}
	if base, err := parent.Parse(id); err == nil && len(base.String()) <= maxIDBytes {
		return base
	}
	return parent
}

// externalRef is a $ref to another document.
type externalRef struct {
	// object is the subschema that has the reference.
	object map[string]any
	// target is the URL of the document, and file its path relative to the referring file, or "" if there is none.
	target, file string
	fragment     string
}

// externalRefs returns the references of a document that do not point to one of its own subschemas.
func externalRefs(doc any, address *url.URL) (all []externalRef) {
	own := map[string]bool{address.String(): true}
	var last *url.URL
	walkSchemas(doc, address, func(object map[string]any, base *url.URL) {
		if base != last {
			own[base.String()], last = true, base
		}
		text, _ := object["$ref"].(string)
		text, fragment, _ := strings.Cut(text, "#")
		to, err := url.Parse(text)
		if text == "" || err != nil {
			return
		}
		ref := externalRef{object: object, target: base.ResolveReference(to).String(), fragment: fragment}
		if !to.IsAbs() && !strings.HasPrefix(text, "/") {
			ref.file = to.Path
		} else if file, below := strings.CutPrefix(ref.target, base.ResolveReference(&url.URL{Path: "."}).String()); below &&
			base.Host != address.Host && base.Host != "json-schema.org" {
			ref.file, _ = url.PathUnescape(file)
		}
		all = append(all, ref)
	})
	return slices.DeleteFunc(all, func(ref externalRef) bool { return own[ref.target] })
}

// References returns the distinct paths of the files that a JSON Schema references, relative to its own file. The
// document may have a byte-order mark or be in UTF-16.
func References(doc []byte) (names []string) {
	var v any
	_ = json.Unmarshal(jsondata.Value(doc), &v) // it continues after a number that is out of range
	for _, ref := range externalRefs(v, documentURLs{}.url(mainDocument)) {
		if ref.file != "" {
			names = append(names, ref.file)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// unnamedDirectory stands for a directory above the main document, whose name is not stored.
const unnamedDirectory = "~dir~/"

// documentURLs assigns URLs to the documents of a schema, whose names are paths relative to the main document.
type documentURLs struct {
	// depth is the number of directories above the main document that the names reach.
	depth int
}

func newDocumentURLs(names []string) (b documentURLs) {
	for _, name := range names {
		b.depth = max(b.depth, strings.Count(name, "../"))
	}
	return b
}

// url returns the URL under which the library knows the named document.
func (b documentURLs) url(name string) *url.URL {
	if name == mainDocument {
		name = "main"
	}
	address, _ := url.Parse(base)
	address.Path = path.Join("/", strings.Repeat(unnamedDirectory, min(b.depth, maxDocumentDepth)), name)
	return address
}

// link rewrites the references that denote a document by its $id or its file, so that they use the document's address.
func (b documentURLs) link(documents map[string]any) {
	known, byID := map[string]bool{}, map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(documents)) {
		address := b.url(name)
		object, _ := documents[name].(map[string]any)
		id := baseOf(object, draftOf(object), address).String()
		if _, duplicate := byID[id]; duplicate {
			byID[id] = "" // only the file name can tell them apart
		} else {
			byID[id] = address.String()
		}
		known[address.String()] = true
	}
	for name, doc := range documents {
		address := b.url(name)
		for _, ref := range externalRefs(doc, address) {
			to := byID[ref.target]
			if to == "" && ref.file != "" {
				to = address.ResolveReference(&url.URL{Path: ref.file}).String()
			}
			if known[to] && !known[ref.target] {
				ref.object["$ref"] = to + "#" + ref.fragment
			}
		}
	}
}
