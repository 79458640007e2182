package resource

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs/errfield"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
)

// MaxBytes limits the size of a resource, because every node holds all resources in memory.
const MaxBytes = 64 << 10

// File is a text that contains resources. Name is optional and is used in error messages.
type File struct {
	Name string
	Text []byte
}

// Declaration is a parsed resource that satisfies the rules of its kind.
type Declaration struct {
	Kind, Name string
	// PreviousName is the previous name, for a rename.
	PreviousName string
	// Spec holds all other fields as JSON, without default values.
	Spec json.RawMessage
	// Body is Spec decoded into the kind's type, such as *Topic or *Subscription, with defaults applied.
	Body any

	file         string
	lines        lines
	listsColumns bool
}

// Problem returns a Problem for a field of d, with its file and line.
func (d *Declaration) Problem(field, format string, args ...any) Problem {
	return Problem{File: d.file, Line: d.lines.lineOf(field), Field: field, Message: fmt.Sprintf(format, args...)}
}

// HasField reports whether the YAML contains a field, even with an empty value, which Spec and Body omit.
func (d *Declaration) HasField(field string) bool {
	_, ok := d.lines[field]
	return ok
}

// Read parses the resources in all files. The error is either Invalid, listing all problems, or TooLarge.
func Read(files ...File) ([]*Declaration, error) {
	if err := checkText(files); err != nil {
		return nil, err
	}
	r := reader{first: map[string]*Declaration{}, remaining: maxApplyExpansion}
	for _, f := range files {
		r.file(f)
	}
	return r.found, r.problems.sorted().Err()
}

// reader holds the state of one call to Read.
type reader struct {
	problems Problems
	found    []*Declaration
	first    map[string]*Declaration // by kind and name
	// remaining is how many more values the documents can expand to. Reading stops when it is negative.
	remaining int
}

// file parses all YAML documents in a file. It stops at the first syntax error.
func (r *reader) file(f File) {
	report := func(line int, format string, args ...any) {
		r.problems.Add(Problem{File: f.Name, Line: line, Message: fmt.Sprintf(format, args...)})
	}
	text, err := jsondata.Text(f.Text)
	if err != nil {
		report(0, "%s", err)
		return
	}
	if i := bytes.IndexByte(text, 0); i >= 0 {
		report(1+bytes.Count(text[:i], []byte("\n")), "contains a NUL byte; save the file as UTF-8")
		return
	}
	text = byteOrderMarks.ReplaceAll(text, nil)
	if line := findInvisible(text); line > 0 {
		report(line, "a line or value starts with a non-ASCII space or invisible character, often copied from a web page; replace it with a regular space")
		return
	}
	text = normalize(text)
	documents := yaml.NewDecoder(bytes.NewReader(text))
	for r.remaining >= 0 {
		var doc yaml.Node
		err := documents.Decode(&doc)
		if errors.Is(err, io.EOF) {
			return
		}
		if err != nil {
			line, message := explainSyntaxError(text, err)
			report(line, "%s", message)
			return
		}
		if len(doc.Content) > 0 && doc.Content[0].Tag != "!!null" {
			r.document(f.Name, doc.Content[0])
		}
	}
}

// byteOrderMarks matches byte order marks at the start of a line, which result from concatenating files.
var byteOrderMarks = regexp.MustCompile(`(?m)^\x{feff}`)

// surrogatePairs matches a JSON surrogate pair escape, with all backslashes that precede it.
var surrogatePairs = regexp.MustCompile(`(\\+)u([dD][89abAB][0-9a-fA-F]{2})\\u([dD][c-fC-F][0-9a-fA-F]{2})`)

// normalize prepares text for the YAML parser. It replaces JSON surrogate pair escapes with their characters, and tab
// indentation with spaces.
func normalize(text []byte) []byte {
	if json.Valid(text) {
		return surrogatePairs.ReplaceAllFunc(text, func(b []byte) []byte {
			m := surrogatePairs.FindSubmatch(b)
			if len(m[1])%2 == 0 {
				return b // an escaped backslash, then a u
			}
			high, _ := strconv.ParseUint(string(m[2]), 16, 16)
			low, _ := strconv.ParseUint(string(m[3]), 16, 16)
			return append(m[1][:len(m[1])-1:len(m[1])-1], string(utf16.DecodeRune(rune(high), rune(low)))...)
		})
	}
	return untab(text)
}

// untab replaces each indentation tab with two spaces. It leaves text that also indents with spaces unchanged, because
// the intended tab width is unknown.
func untab(text []byte) []byte {
	lines := bytes.Split(text, []byte("\n"))
	for _, line := range lines {
		if len(line) > 0 && line[0] == ' ' {
			return text
		}
	}
	for i, line := range lines {
		rest := bytes.TrimLeft(line, "\t")
		lines[i] = append(bytes.Repeat([]byte("  "), len(line)-len(rest)), rest...)
	}
	return bytes.Join(lines, []byte("\n"))
}

// commonFields lists the fields that every resource has in addition to those of its kind.
var commonFields = []field{
	{name: "kind", shape: &shape{scalar: text}, required: true},
	{name: "name", shape: &shape{scalar: text}, required: true},
	{name: "was", shape: &shape{scalar: text}},
}

// document validates one YAML document and, if it is valid, adds its resource to r.found.
func (r *reader) document(file string, n *yaml.Node) {
	c := checker{file: file, problems: &r.problems, lines: lines{"": n.Line}}
	switch n.Kind {
	case yaml.MappingNode:
	case yaml.SequenceNode:
		c.report(n.Line, "", "a resource must be a mapping with kind and name, not a list; separate resources with a --- line")
		return
	default:
		c.report(n.Line, "", "a resource must be a mapping with kind and name, each followed by a colon and a space, as in kind: topic")
		return
	}
	k, ok := c.kind(n)
	if !ok {
		return
	}
	if key, err := r.checkExpansion(n); err != nil {
		c.report(key.Line, key.Value, "%s", err)
		return
	}
	before := len(r.problems)
	spec, _ := c.object("", n, append(commonFields[:len(commonFields):len(commonFields)], k.shape().object...)).(map[string]any)
	if len(r.problems) > before {
		return
	}
	c.defaultListedColumns(spec)
	d, err := k.newDeclaration(spec)
	if err != nil {
		c.report(n.Line, "", "%s", err)
		return
	}
	d.file, d.lines = file, c.lines
	d.listsColumns = c.listedColumns != nil
	r.accept(d)
}

// kind returns a document's kind, which determines how its other fields are validated.
func (c *checker) kind(n *yaml.Node) (*Kind, bool) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value != "kind" {
			continue
		}
		name := n.Content[i+1].Value
		k := KindOf(name)
		if k == unknownKind {
			c.report(n.Content[i+1].Line, "kind", "is %.60q; valid kinds are %s%s", name, strings.Join(Kinds(), ", "), suggest.DidYouMean(name, Kinds()))
			return nil, false
		}
		return k, true
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if name := n.Content[i]; strings.EqualFold(name.Value, "kind") {
			c.report(name.Line, name.Value, "must be lowercase: kind")
			return nil, false
		}
	}
	c.report(n.Line, "kind", "is missing; valid kinds are %s", strings.Join(Kinds(), ", "))
	return nil, false
}

// accept accepts a resource if it satisfies its kind's rules and its name is unique.
func (r *reader) accept(d *Declaration) {
	before := len(r.problems)
	report := func(field, format string, args ...any) { r.problems.Add(d.Problem(field, format, args...)) }
	if err := CheckName(d.Kind, d.Name); err != nil {
		report("name", "%s", errfield.Reason(err))
	}
	if limit := maxBytesOf(d.Kind); len(d.Spec) > limit {
		report("", "the resource has %d bytes; it can have at most %d, which is a fixed limit", len(d.Spec), limit)
	}
	if d.PreviousName == d.Name {
		report("was", "is the same as name; specify the previous name of the %s, or omit it", d.Kind)
	}
	if first := r.first[d.Kind+"/"+d.Name]; first != nil {
		report("name", "is already used by another %s (%s)", d.Kind, Problem{File: first.file, Line: first.lines.lineOf("name"), Message: "here"})
	}
	d.checkStartedView(report)
	d.Body.(body).check(report)
	if len(r.problems) == before {
		r.first[d.Kind+"/"+d.Name] = d
		r.found = append(r.found, d)
	}
}

// body is implemented by the Go type of each kind.
type body interface {
	// check reports the problems that validating individual fields does not find.
	check(report func(field, format string, args ...any))
	// setDefaults sets defaults that depend on other fields.
	setDefaults()
}

func (k *Kind) shape() *shape { return shapeOf(k.body) }

// newDeclaration builds a Declaration from parsed fields. It encodes the spec again from the Go type to make it
// canonical.
func (k *Kind) newDeclaration(members map[string]any) (*Declaration, error) {
	d := &Declaration{Kind: k.name}
	d.Name, _ = members["name"].(string)
	d.PreviousName, _ = members["was"].(string)
	for _, f := range commonFields {
		delete(members, f.name)
	}
	b, err := json.Marshal(members)
	if err != nil {
		return nil, err
	}
	plain := reflect.New(k.body).Interface()
	if err := json.Unmarshal(b, plain); err != nil {
		return nil, err
	}
	if d.Spec, err = json.Marshal(plain); err != nil {
		return nil, err
	}
	d.Body, err = Parse(k.name, d.Spec)
	return d, err
}

// FromSpec builds a Declaration from a spec that was validated earlier.
func FromSpec(kind, name string, spec []byte) (*Declaration, error) {
	b, err := Parse(kind, spec)
	return &Declaration{Kind: kind, Name: name, Spec: spec, Body: b}, err
}

// Parse decodes a spec that was validated earlier into the type of the named kind, such as *Topic, and applies
// defaults.
func Parse(name string, spec []byte) (any, error) {
	k := KindOf(name)
	if k == unknownKind {
		return nil, fmt.Errorf("this version does not support resource kind %q", name)
	}
	b := reflect.New(k.body)
	if err := json.Unmarshal(spec, b.Interface()); err != nil {
		return nil, err
	}
	b.Interface().(body).setDefaults()
	fillDefaults(b.Elem())
	return b.Interface(), nil
}
