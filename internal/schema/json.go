package schema

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// JSON is a compiled JSON Schema. It is immutable and safe for concurrent use.
type JSON struct {
	graph *graph
	table *fastRule
	// documents holds the decoded documents by name.
	documents map[string]any
	ignored   []Ignored
}

// base is the base URL against which a schema's documents reference each other. It is never fetched.
const base = "schema://gesta/"

// mainDocument is the name of the main document among a schema's documents.
const mainDocument = "."

// root is the path of the whole payload.
const root = "data"

// ParseJSON compiles a JSON Schema. refs holds the documents that it references, by name; nothing is ever loaded from a
// file or URL. Unknown keywords and formats are annotations; see JSON.Ignored.
func ParseJSON(text []byte, refs map[string][]byte) (s *JSON, problems []Violation) {
	if err := errs.Guard(func() error { s, problems = parseJSON(text, refs); return nil }); err != nil {
		return nil, []Violation{{Rule: "cannot be compiled: " + err.Error(), Panic: err}}
	}
	return s, problems
}

func parseJSON(text []byte, refs map[string][]byte) (*JSON, []Violation) {
	c := newCompiler()
	c.AssertFormat()
	c.UseLoader(noLoader{})
	s := &JSON{documents: map[string]any{}}
	all := linter{reported: map[[2]string]bool{}}
	names := append([]string{mainDocument}, slices.Sorted(maps.Keys(refs))...)
	addresses := newDocumentURLs(names)
	byURL := map[string]any{}
	for _, name := range names {
		body, path := text, ""
		if name != mainDocument {
			body, path = refs[name], name
		}
		doc, problem := document(path, body)
		if problem != nil {
			return nil, []Violation{*problem}
		}
		s.documents[name], all.draft = doc, draftOf(doc)
		all.schema(path, doc)
		address := addresses.url(name).String()
		byURL[address] = doc
		if err := c.AddResource(address, doc); err != nil {
			return nil, []Violation{{Field: path, Rule: "is not a valid document name"}}
		}
	}
	s.ignored = all.ignored
	addresses.link(s.documents)
	compiled, err := c.Compile(addresses.url(mainDocument).String())
	if err != nil {
		return nil, []Violation{all.explain(err)}
	}
	s.graph = newGraph(compiled, c, byURL)
	if m := s.findCycle(); m != nil {
		return nil, []Violation{*m}
	}
	s.table = s.graph.fastRule(compiled, map[*node]*fastRule{})
	return s, nil
}

// newCompiler returns a compiler that uses this package's patterns and formats.
func newCompiler() *jsonschema.Compiler {
	c := jsonschema.NewCompiler()
	c.UseRegexpEngine(compilePattern)
	for name, valid := range formatOverrides {
		c.RegisterFormat(&jsonschema.Format{Name: name, Validate: func(v any) error {
			if text, ok := v.(string); ok && !valid(text) {
				return errFormat
			}
			return nil
		}})
	}
	return c
}

// Ignored lists the keywords and formats of the schema that have no effect, in a deterministic order.
func (s *JSON) Ignored() []Ignored { return s.ignored }

// Fields returns the top-level properties that the schema declares.
func (s *JSON) Fields() []string {
	return slices.Sorted(maps.Keys(s.graph.follow(s.graph.root).Properties))
}

// noLoader is a loader that rejects every URL.
type noLoader struct{}

// Load always fails.
func (noLoader) Load(string) (any, error) {
	return nil, errors.New("loading schemas from URLs is not supported")
}

// document decodes one document of a schema. path names it in the Violation.
func document(path string, text []byte) (any, *Violation) {
	if i := longNumber(text); i >= 0 {
		return nil, &Violation{Field: path, Rule: fmt.Sprintf("contains a number whose length or exponent exceeds %d digits",
			maxDigits)}
	}
	doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	if err != nil {
		return nil, &Violation{Field: path, Rule: "is not valid JSON: " + err.Error()}
	}
	return doc, nil
}

// findCycle reports a reference cycle that does not descend into the data.
func (s *JSON) findCycle() *Violation {
	for _, v := range []any{nil, true, "", []any{}, map[string]any{}} {
		if o, ok := s.graph.validate(v, 0, true); ok && o.cyclic {
			return &Violation{Rule: "has a reference cycle that does not descend into the data, so validation would never end"}
		}
	}
	return nil
}

// explain converts a compile error of the library into a Violation that locates it in the schema.
func (l *linter) explain(err error) Violation {
	var (
		shape *jsonschema.SchemaValidationError
		regex *jsonschema.InvalidRegexError
		load  *jsonschema.LoadURLError
		e     *jsonschema.ValidationError
	)
	switch {
	case errors.As(err, &shape) && errors.As(shape.Err, &e):
		m := explain(e)
		m.Field = strings.TrimPrefix(pathAt(shape.URL)+"."+m.Field, ".")
		if strings.HasSuffix(m.Rule, " regex") {
			m.Rule = "cannot be used as a pattern" + patternHint
		}
		return *m
	case errors.As(err, &regex):
		return Violation{Field: pathAt(regex.URL), Rule: fmt.Sprintf("cannot use %.80q as a pattern", regex.Regex) + patternHint}
	case errors.As(err, &load):
		return Violation{Field: l.pathOf(load.URL),
			Rule: "has an unresolved reference; the server does not load files or URLs, but `gesta apply` uploads files referenced by relative path"}
	}
	text := err.Error()
	for _, ref := range l.refs {
		if _, fragment, _ := strings.Cut(ref.to, "#"); fragment != "" && strings.Contains(text, fragment) {
			return Violation{Field: ref.path, Rule: "refers to a location that does not exist"}
		}
	}
	return Violation{Rule: strings.ReplaceAll(text, base, "")}
}

// patternHint explains why a pattern may be rejected.
const patternHint = ": it is invalid, or has a backreference, a repetition count above 1,000 or more than 32 lookarounds"

// pathOf returns the path of the $ref that points to a URL.
func (l *linter) pathOf(address string) string {
	for _, ref := range l.refs {
		to, _, _ := strings.Cut(ref.to, "#")
		if to != "" && (to == address || strings.HasSuffix(address, strings.TrimLeft(to, "./"))) {
			return ref.path
		}
	}
	return "$schema"
}

// pathAt converts one of the library's URLs into a path in the schema.
func pathAt(address string) (path string) {
	document, fragment, _ := strings.Cut(address, "#")
	if path = strings.ReplaceAll(strings.TrimPrefix(document, base), unnamedDirectory, ""); path == "main" || !strings.HasPrefix(document, base) {
		path = ""
	}
	for _, part := range strings.Split(strings.Trim(fragment, "/"), "/") {
		if name, err := url.PathUnescape(part); err == nil && part != "" {
			path = memberPath(path, pointerUnescaper.Replace(name))
		}
	}
	return path
}

// Check validates data and returns the violation, or nil if it is valid. The data may have a byte-order mark or be in
// UTF-16.
func (s *JSON) Check(data []byte) *Violation {
	return Guard(func() *Violation {
		if s.table.certainlyValid(data) {
			return nil
		}
		return s.validateFully(jsondata.Value(data))
	})
}

// validateFully decodes the data and runs the full validator.
func (s *JSON) validateFully(data []byte) *Violation {
	if err := cost.CheckJSON(data, cost.MaxPayload, ""); err != nil {
		return limitViolation(err)
	}
	if i := longNumber(data); i >= 0 {
		return &Violation{Field: pathAfter(data[:i]),
			Rule: fmt.Sprintf("is a number whose length or exponent exceeds %d digits, which is not supported",
				maxDigits)}
	}
	v, err := jsonschema.UnmarshalJSON(bytes.NewReader(data))
	if err != nil {
		return &Violation{Field: root, Rule: "is not valid JSON"}
	}
	return s.graph.check(v, len(data))
}
