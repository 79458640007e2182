package schema

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strings"
)

// Change is a difference between two schemas that makes previously valid data invalid.
type Change struct {
	// Field is the path of the affected field, starting with "data".
	Field string
	// Was and Now describe the field's old and new constraints.
	Was, Now string
	// Renamed reports that the field was removed and a field of the same type was added.
	Renamed bool
	// As is the path of the added field, if it is the only candidate.
	As string
}

// comparison compares a JSON Schema with its replacement.
type comparison struct {
	was, now      documents
	changes       []Change
	seen          map[string]bool // pairs already visited, because schemas may be recursive
	ignoreRenames bool            // do not report renamed fields as changes
	meter
	// identical reports whether the documents of both schemas are equal.
	identical bool
}

// maxCompareSteps bounds the comparison of two schemas. Recursive schemas can have millions of pairs of subschemas,
// each with a path as long as the chain of pairs that leads to it.
const maxCompareSteps = 20_000_000

// tooComplexToCompare is reported in place of the differences if a comparison exceeds maxCompareSteps.
var tooComplexToCompare = Change{Field: root, Was: "a schema", Now: "too complex to compare, so it may be incompatible"}

// pairSteps is the cost of comparing a pair of subschemas. Its path stays in memory meanwhile, so each byte counts.
func pairSteps(path string) int { return 50 + len(path) }

// documents holds a schema and the documents that it references.
type documents struct {
	doc  any
	refs map[string]any
}

// BreakingChanges lists the differences that make next reject data that s accepts. A new optional field is not
// reported, although existing data could have a field of that name; the caller checks stored events for that.
func (s *JSON) BreakingChanges(next *JSON) []Change { return compareJSON(s, next, false) }

// ForwardBreakingChanges lists the differences that make next accept data that a reader who knows only s does not
// expect.
func (s *JSON) ForwardBreakingChanges(next *JSON) []Change { return compareJSON(next, s, true) }

// Fields returns the top-level properties that the schema declares.
func (s *JSON) Fields() []string {
	object, _ := s.follow(s.doc).(map[string]any)
	return slices.Sorted(maps.Keys(properties(object)))
}

// compareJSON lists the differences that make now reject data that was accepts. If ignoreRenames is set, a field that
// appears to have been renamed is treated like any removed field.
func compareJSON(was, now *JSON, ignoreRenames bool) []Change {
	c := comparison{was: was.documents, now: now.documents, seen: map[string]bool{}, ignoreRenames: ignoreRenames}
	c.remaining, c.identical = maxCompareSteps, reflect.DeepEqual(c.was, c.now)
	if draftOf(was.doc) != draftOf(now.doc) && !reflect.DeepEqual(was.doc, now.doc) {
		c.add(root, "draft "+fmt.Sprint(draftOf(was.doc)), "draft "+fmt.Sprint(draftOf(now.doc)))
	}
	c.schemas(root, was.doc, now.doc)
	if c.exhausted() {
		return []Change{tooComplexToCompare}
	}
	return c.changes
}

// add records a breaking change, with descriptions of the old and the new constraint.
func (c *comparison) add(path, was, now string) {
	if c.spend(len(path) + len(was) + len(now)) {
		c.changes = append(c.changes, Change{Field: path, Was: was, Now: now})
	}
}

// follow resolves a schema that consists only of a $ref. It returns v itself if the target cannot be found.
func (d documents) follow(v any) any {
	for range maxRefChain {
		object, _ := v.(map[string]any)
		to, refers := object["$ref"].(string)
		if !refers || len(object) > 1 {
			return v
		}
		name, pointer, _ := strings.Cut(to, "#")
		at := d.doc
		if name != "" {
			at = d.refs[strings.TrimPrefix(name, "./")]
		}
		for _, part := range strings.Split(strings.Trim(pointer, "/"), "/") {
			if part != "" {
				object, _ := at.(map[string]any)
				at = object[strings.NewReplacer("~1", "/", "~0", "~").Replace(part)]
			}
		}
		if at == nil {
			return v
		}
		v = at
	}
	return v
}

// maxRefChain limits the length of a chain of references.
const maxRefChain = 32

// schemas compares the old and the new subschema for the value at path, unless that pair has been visited.
func (c *comparison) schemas(path string, was, now any) {
	if !c.spend(pairSteps(path)) {
		return
	}
	pair := fmt.Sprintf("%p %p", was, now)
	was, now = c.was.follow(was), c.now.follow(now)
	if a, is := was.(map[string]any); is {
		if b, is := now.(map[string]any); is {
			pair = fmt.Sprintf("%p %p", a, b)
		}
	}
	if c.seen[pair] || was == false || now == true {
		return
	}
	c.seen[pair] = true
	a, _ := was.(map[string]any) // the schema true has no constraints
	b, is := now.(map[string]any)
	if !is && now != nil {
		c.add(path, summarize(a), "not allowed")
		return
	}
	if !c.spend(breadth(a) + breadth(b)) {
		return
	}
	c.values(path, a, b)
	c.fields(path, a, b)
	c.otherKeywords(path, a, b)
}

// breadth counts the keywords of a subschema and their immediate elements.
func breadth(s map[string]any) int {
	n := len(s)
	for _, v := range s {
		list, _ := v.([]any)
		object, _ := v.(map[string]any)
		n += 4 * (len(list) + len(object))
	}
	return n
}

// values compares the constraints on the value itself.
func (c *comparison) values(path string, a, b map[string]any) {
	if was, now := typesOf(a), typesOf(b); !covers(now, was) {
		c.add(path, textOf(was), textOf(now))
		return
	}
	if was, now := valuesOf(a), valuesOf(b); now != nil && (was == nil || !covers(now, was)) {
		c.add(path, textOf(was), "one of "+textOf(now))
	}
	for _, name := range []string{"minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties"} {
		c.limit(path, name, a, b, -1)
	}
	for _, name := range []string{"maximum", "exclusiveMaximum", "maxLength", "maxItems", "maxProperties"} {
		c.limit(path, name, a, b, 1)
	}
}

// limit compares the numeric keyword name in the old subschema a and the new one b, and records a change if it became
// stricter. outwards is the direction in which the bound loosens: -1 for a minimum, 1 for a maximum.
func (c *comparison) limit(path, name string, a, b map[string]any, outwards int) {
	now, present := b[name]
	if !present || reflect.DeepEqual(a[name], now) {
		return
	}
	was, is := numberOf(a[name])
	next, isNext := numberOf(now)
	if !is || !isNext || next.Cmp(was)*outwards < 0 {
		c.add(path, name+" "+formatValue(a[name]), name+" "+formatValue(now))
	}
}

// numberOf returns the exact value of v, and whether it is a number.
func numberOf(v any) (*big.Rat, bool) {
	n, is := v.(json.Number)
	if !is {
		return nil, false
	}
	return new(big.Rat).SetString(n.String())
}

// formatValue returns a keyword's value as abbreviated JSON, or "none" if it is absent.
func formatValue(v any) string {
	if v == nil {
		return "none"
	}
	return formatValues([]any{v})
}

// typesOf returns the types that a schema allows, or nil for all. "number" implies "integer".
func typesOf(s map[string]any) (all []string) {
	switch t := s["type"].(type) {
	case string:
		all = []string{t}
	case []any:
		for _, one := range t {
			name, _ := one.(string)
			all = append(all, name)
		}
	}
	if slices.Contains(all, "number") && !slices.Contains(all, "integer") {
		all = append(all, "integer")
	}
	return all
}

// valuesOf returns the values of enum or const, or nil if the schema has neither.
func valuesOf(s map[string]any) (all []string) {
	list, _ := s["enum"].([]any)
	if v, present := s["const"]; present {
		list = []any{v}
	}
	for _, v := range list {
		all = append(all, formatValues([]any{v}))
	}
	return all
}

// covers reports whether now includes every element of was. A nil slice means everything.
func covers(now, was []string) bool {
	if now == nil || was == nil {
		return now == nil
	}
	allowed := make(map[string]bool, len(now))
	for _, one := range now {
		allowed[one] = true
	}
	return !slices.ContainsFunc(was, func(one string) bool { return !allowed[one] })
}

// textOf formats a list of types or values for a Change. An empty list means that there is no constraint.
func textOf(all []string) string {
	if len(all) == 0 {
		return "anything"
	}
	if slices.Contains(all, "number") {
		all = slices.DeleteFunc(slices.Clone(all), func(t string) bool { return t == "integer" })
	}
	return strings.Join(all, ", ")
}

// properties returns a subschema's properties keyword, or nil.
func properties(s map[string]any) map[string]any {
	all, _ := s["properties"].(map[string]any)
	return all
}

// requires reports whether a subschema lists name as required.
func requires(s map[string]any, name string) bool {
	all, _ := s["required"].([]any)
	return slices.Contains(all, any(name))
}

// summarize briefly describes the values that a schema allows.
func summarize(s map[string]any) string {
	if values := valuesOf(s); values != nil {
		return "one of " + textOf(values)
	}
	return textOf(typesOf(s))
}

// describeField summarizes a field's subschema for a Change, such as "string, required".
func describeField(s any, required bool) string {
	object, _ := s.(map[string]any)
	if text := summarize(object); required {
		return text + ", required"
	} else {
		return text
	}
}

// fields compares the properties, required and additionalProperties keywords of the old subschema a and the new one b.
func (c *comparison) fields(path string, a, b map[string]any) {
	was, now := properties(a), properties(b)
	other, closed := b["additionalProperties"]
	for _, name := range slices.Sorted(maps.Keys(was)) {
		if next, present := now[name]; present {
			c.schemas(memberPath(path, name), was[name], next)
			continue
		}
		if !c.spend(len(path) + 10*(len(was)+len(now))) { // looking for a new name goes through all properties
			return
		}
		text := describeField(c.was.follow(was[name]), requires(a, name))
		if as := c.renamed(name, a, b); as != "" && !c.ignoreRenames {
			change := Change{Field: memberPath(path, name), Was: text, Now: "removed; " + memberPath(path, as) +
				" is new and of the same type", Renamed: true}
			if c.unambiguous(name, as, a, b) {
				change.As = memberPath(path, as)
			}
			c.changes = append(c.changes, change)
		} else if closed && other == false {
			c.add(memberPath(path, name), text, "removed, and additional fields are not allowed")
		} else if closed {
			c.schemas(memberPath(path, name), was[name], other)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if c.exhausted() {
			return
		}
		if requires(b, name) && !requires(a, name) && c.spend(len(c.changes)) && !c.isRenameTarget(memberPath(path, name)) {
			c.add(memberPath(path, name), "optional", "required")
		}
		if _, known := was[name]; !known && a["additionalProperties"] != nil {
			c.schemas(memberPath(path, name), a["additionalProperties"], now[name])
		}
	}
	for _, name := range stringsIn(b["required"]) {
		if _, listed := now[name]; !listed && !requires(a, name) {
			c.add(memberPath(path, name), "optional", "required")
		}
	}
	if closed {
		rest := a["additionalProperties"]
		if rest == nil {
			rest = true
		}
		c.schemas(path+".*", rest, other)
	}
}

// stringsIn returns the strings in a JSON array, ignoring other items.
func stringsIn(v any) (all []string) {
	list, _ := v.([]any)
	for _, one := range list {
		if text, is := one.(string); is {
			all = append(all, text)
		}
	}
	return all
}

// isRenameTarget reports whether a field has already been reported as the new name of a removed field.
func (c *comparison) isRenameTarget(path string) bool {
	return slices.ContainsFunc(c.changes, func(one Change) bool {
		return one.Renamed &&
			strings.Contains(one.Now, " "+path+" ")
	})
}

// renamed returns a new field with the same type as a removed one, preferring one that is equally required or optional.
func (c *comparison) renamed(name string, a, b map[string]any) (found string) {
	was, now := properties(a), properties(b)
	for _, as := range slices.Sorted(maps.Keys(now)) {
		if _, known := was[as]; known || !reflect.DeepEqual(typesAt(&c.was, was[name]), typesAt(&c.now, now[as])) {
			continue
		}
		if requires(a, name) == requires(b, as) {
			return as
		}
		if found == "" {
			found = as
		}
	}
	return found
}

// unambiguous reports whether a removed field and a new field are the only such fields with their type and required
// status.
func (c *comparison) unambiguous(name, as string, a, b map[string]any) bool {
	was, now := properties(a), properties(b)
	alike := func(all, others map[string]any, in *documents, of map[string]any, one string) (n int) {
		for other := range all {
			_, stays := others[other]
			if !stays && requires(of, other) == requires(of, one) && reflect.DeepEqual(typesAt(in, all[other]),
				typesAt(in, all[one])) {
				n++
			}
		}
		return n
	}
	return requires(a, name) == requires(b, as) && alike(was, now, &c.was, a, name) == 1 && alike(now, was, &c.now, b, as) == 1
}

// typesAt returns the types that subschema v allows, after following its reference within the given documents.
func typesAt(in *documents, v any) []string {
	object, _ := in.follow(v).(map[string]any)
	return typesOf(object)
}

// handledKeywords lists the keywords that have their own comparison or that do not constrain data.
var handledKeywords = append([]string{
	"type", "enum", "const", "minimum", "exclusiveMinimum", "minLength", "minItems", "minProperties", "maximum", "exclusiveMaximum", "maxLength", "maxItems",
	"maxProperties", "properties", "required", "additionalProperties", "items", "anyOf",
}, slices.DeleteFunc(slices.Clone(annotations), func(name string) bool { return name == "$ref" })...)

// otherKeywords compares items and anyOf, and reports any other keyword that differs as a change.
func (c *comparison) otherKeywords(path string, a, b map[string]any) {
	if now, present := b["items"]; present {
		was := a["items"]
		if was == nil {
			was = true
		}
		if _, list := now.([]any); !list {
			c.schemas(path+"[]", was, now)
		} else if !reflect.DeepEqual(was, now) {
			c.add(path, "items "+formatValue(was), "items "+formatValue(now))
		}
	}
	if now, present := b["anyOf"].([]any); present && !c.keepsAlternatives(now, a["anyOf"]) {
		c.add(path, "anyOf "+formatValue(a["anyOf"]), "anyOf "+formatValue(now))
	}
	for _, name := range slices.Sorted(maps.Keys(b)) {
		if !slices.Contains(handledKeywords, name) && !strings.HasPrefix(name, "x-") && !c.same(a[name], b[name]) {
			c.add(path, name+" "+formatValue(a[name]), name+" "+formatValue(b[name]))
		}
	}
	for _, name := range []string{"patternProperties", "prefixItems", "then", "else",
		"contains"} { // these affect the meaning of other keywords
		if _, present := a[name]; present && b[name] == nil {
			c.add(path, name+" "+formatValue(a[name]), "none")
		}
	}
}

// keepsAlternatives reports whether every alternative of was is still in now.
func (c *comparison) keepsAlternatives(now []any, was any) bool {
	list, is := was.([]any)
	return is && !slices.ContainsFunc(list, func(one any) bool {
		return !slices.ContainsFunc(now, func(other any) bool { return c.same(one, other) })
	})
}

// same reports whether two values are equal and contain no references whose targets could differ.
func (c *comparison) same(was, now any) bool {
	return c.spend(2) && reflect.DeepEqual(was, now) && (c.identical || !containsRef(was))
}

// containsRef reports whether a part of a schema contains $ref, $dynamicRef or $recursiveRef at any depth.
func containsRef(v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, containsRef)
	case map[string]any:
		for name, one := range v {
			if strings.HasSuffix(name, "Ref") || name == "$ref" || containsRef(one) {
				return true
			}
		}
	}
	return false
}
