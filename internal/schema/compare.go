package schema

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// The compatibility check tries to prove that the new schema accepts every value that the old one accepts, and reports
// whatever it cannot prove as a change. It works on the compiled schemas, so references are already resolved. Equal
// subschemas are merged into classes (compareclasses.go), and conjunctions of classes form terms (compareterms.go). If
// the keywords of the old term do not imply those of the new one, the old term is split by union alternative or by
// type, and each piece is compared separately.

// Change is a difference between two schemas that makes previously valid data invalid.
type Change struct {
	// Field is the path of the affected field, starting with "data".
	Field string
	// Old and New describe the field's old and new constraints.
	Old, New string
	// Renamed reports that the field was removed and a field of the same type was added.
	Renamed bool
	// RenamedTo is the path of the added field, if it is the only candidate.
	RenamedTo string
}

// maxCompareSteps bounds the comparison of two schemas. Recursive schemas can have millions of pairs of subschemas,
// each with a path as long as the chain of pairs that leads to it.
const maxCompareSteps = 20_000_000

// tooComplexToCompare is reported in place of the differences if a comparison exceeds maxCompareSteps.
var tooComplexToCompare = Change{Field: root, Old: "a schema", New: "too complex to compare, so it may be incompatible"}

// pairSteps is the cost of comparing a pair of subschemas. Its path stays in memory meanwhile, so each byte counts.
func pairSteps(path string) int { return 50 + len(path) }

// compareMode selects the assumptions of a comparison.
type compareMode uint8

const (
	// compareExact makes no assumptions.
	compareExact compareMode = iota
	// compareDeclaredFields assumes that data has no fields that only the new schema declares.
	compareDeclaredFields
	// compareDetectRenames is like compareDeclaredFields, but also reports fields that appear to have been renamed.
	compareDetectRenames
)

// comparison compares a JSON Schema with its replacement.
type comparison struct {
	*classifier
	mode  compareMode
	depth int
	// results holds the first change of each pair of terms, or nothing if the pair is compatible. A pair counts as
	// compatible while it is being compared, which ends the recursion for recursive schemas.
	results map[string][]Change
	// compatible lists the keys of the compatible pairs in order. If a pair turns out to be incompatible, those after
	// it may have relied on it and are forgotten.
	compatible []string
	empty      map[string]bool
}

// BreakingChanges lists the differences that may make next reject data that s accepts. A new optional field is not
// reported, although existing data could have a field of that name; the caller checks stored events for that.
func (s *JSON) BreakingChanges(next *JSON) []Change {
	return compareJSON(s, next, compareDetectRenames)
}

// ForwardBreakingChanges lists the differences that make next accept data that a reader who knows only s does not
// expect.
func (s *JSON) ForwardBreakingChanges(next *JSON) []Change {
	return compareJSON(next, s, compareDeclaredFields)
}

// compareJSON lists the differences that may make now reject data that was accepts.
func compareJSON(was, now *JSON, mode compareMode) []Change {
	if reflect.DeepEqual(was.documents, now.documents) {
		return nil
	}
	if was.graph.hasCycle() || now.graph.hasCycle() {
		return change(root, "a schema", "cannot be compared, because a reference cycle does not descend into the data")
	}
	c := comparison{classifier: newClassifier(was.graph, now.graph), mode: mode, results: map[string][]Change{}, empty: map[string]bool{}}
	var changes []Change
	if !c.exhausted() {
		changes = c.compare(root, c.termOf(was.graph.root), c.termOf(now.graph.root))
	}
	if c.exhausted() {
		return []Change{tooComplexToCompare}
	}
	seen := map[Change]bool{}
	return slices.DeleteFunc(changes, func(one Change) bool {
		duplicate := seen[one]
		seen[one] = true
		return duplicate
	})
}

func change(path, was, now string) []Change { return []Change{{Field: path, Old: was, New: now}} }

// compare returns no changes only if all values of was are in now. The result is meaningless once the meter is
// exhausted.
func (c *comparison) compare(path string, was, now term) []Change {
	if c.depth > maxApplyDepth {
		c.remaining = -1
	}
	if !c.spend(2+len(was.classes)*len(now.classes)/8) || was.kinds == 0 ||
		!now.has(func(k *class) bool { return !slices.Contains(was.classes, k) }) {
		return nil
	}
	key := string(now.appendKey(was.appendKey([]byte{byte(c.mode)})))
	if changes, known := c.results[key]; !c.spend(pairSteps(path)+len(key)) || known {
		return changes
	}
	mark := len(c.compatible)
	c.results[key], c.compatible = nil, append(c.compatible, key)
	c.depth++
	changes := c.differences(path, was, now)
	c.depth--
	if len(changes) > 0 && c.spend(len(changes)*pairSteps(path)) {
		for _, later := range c.compatible[mark:] {
			delete(c.results, later)
		}
		c.results[key], c.compatible = changes[:1:1], c.compatible[:mark]
	}
	return changes
}

// within reports whether all values of a are in b, without any assumptions.
func (c *comparison) within(a, b term) bool {
	mode := c.mode
	c.mode = compareExact
	changes := c.compare("", a, b)
	c.mode = mode
	return len(changes) == 0
}

// differences implements compare for a pair that has not been seen.
func (c *comparison) differences(path string, was, now term) []Change {
	if values, finite := c.values(was); finite {
		return c.compareValues(path, values, now)
	}
	if c.isEmpty(was) {
		return nil
	}
	if _, finite := now.candidates(); was.kinds&^now.kinds != 0 || finite && len(was.open) == 0 {
		return change(path, was.summary(), now.summary())
	}
	changed := slices.IndexFunc(was.open, func(u *union) bool { return !now.hasUnion(u) })
	hasNewUnion := slices.ContainsFunc(now.open, func(u *union) bool { return !was.hasUnion(u) })
	severalKinds := was.kinds&(was.kinds-1) != 0
	switch {
	case changed >= 0:
		return c.compareAlternatives(path, was, was.open[changed], now)
	case hasNewUnion && severalKinds:
		return c.compareKinds(path, was, now)
	}
	changes := c.compareKeywords(path, was, now)
	if len(changes) > 0 && len(was.open) > 0 && len(c.compareAlternatives(path, was, was.open[0], now)) == 0 {
		return nil
	}
	return changes
}

// compareValues validates each of the old values against the new term.
func (c *comparison) compareValues(path string, values []any, now term) []Change {
	for _, v := range values {
		for _, k := range now.classes {
			o, certain := c.evaluate(k, v)
			_, finite := now.candidates()
			switch {
			case c.exhausted() || certain && o.valid():
			case finite || o.valid() || now.kinds&exactKind(v) == 0:
				return change(path, formatValues(values), now.summary())
			default:
				return change(path, formatValues(values), o.first.describe().Rule)
			}
		}
	}
	return nil
}

// compareAlternatives compares each alternative of an old union, up to the first that is incompatible.
func (c *comparison) compareAlternatives(path string, was term, u *union, now term) (changes []Change) {
	for i := 0; i < len(u.alternatives) && len(changes) == 0; i++ {
		changes = c.compare(path, c.choose(was, u, i), now)
	}
	return changes
}

// compareKinds compares the old values of each type, up to the first that is incompatible.
func (c *comparison) compareKinds(path string, was, now term) (changes []Change) {
	for kind := isNull; kind <= isObject && len(changes) == 0; kind <<= 1 {
		one := was
		one.kinds &= kind
		changes = c.compare(path, one, now)
	}
	return changes
}

// compareKeywords checks that was implies each keyword of now. The caller has compared the types.
func (c *comparison) compareKeywords(path string, was, now term) (changes []Change) {
	if was.kinds&isObject != 0 {
		changes = c.compareFields(path, was, now)
	}
	if was.kinds&isArray != 0 {
		changes = append(changes, c.compareItems(path, was, now)...)
	}
	for _, k := range now.classes {
		if slices.Contains(was.classes, k) || !c.spend(len(k.constraints)*(1+len(was.classes))) {
			continue
		}
		for _, constraint := range k.constraints {
			if before, implied := c.implies(was, k, constraint.keyword); !implied {
				changes = append(changes, change(path, before, constraint.describe(k, "added or changed"))...)
			}
		}
		for _, u := range k.unions {
			if !was.hasUnion(u) {
				changes = append(changes, c.compareUnion(path, was, now, u)...)
			}
		}
		changes = slices.Concat(changes, c.compareConditional(path, was, now, k), c.compareDependencies(path, was, now, k))
	}
	return changes
}

// compareUnion checks that one alternative of a new union accepts all values of was, and for oneOf, that no other
// accepts any. Otherwise, it reports the changes of the closest alternative.
func (c *comparison) compareUnion(path string, was, now term, u *union) (closest []Change) {
	if !u.exclusive && c.spend(len(u.alternatives)/8) && was.has(func(k *class) bool { return slices.Contains(u.alternatives, k) }) {
		return nil
	}
	candidates := slices.DeleteFunc(slices.Clone(u.alternatives), func(k *class) bool { return c.disjoint(was, k) })
	overlapping := len(candidates)
	if overlapping == 0 {
		candidates = slices.DeleteFunc(slices.Clone(u.alternatives), func(k *class) bool { return k.kinds&was.kinds == 0 })
	}
	closest = change(path, was.summary(), "matches none of the alternatives")
	for i, k := range candidates {
		changes := c.compare(path, was, c.branch(now, k))
		switch {
		case len(changes) == 0 && u.exclusive && overlapping > 1:
			return change(path, was.summary(), "may match more than one oneOf alternative")
		case len(changes) == 0:
			return nil
		case i == 0 || len(changes) < len(closest):
			closest = changes
		}
	}
	return closest
}

// disjoint reports whether certainly no value of t satisfies k.
func (c *comparison) disjoint(t term, k *class) bool {
	if c.spend(1 + len(t.excluded)/16); slices.Contains(t.excluded, k) {
		return true
	}
	both, other := c.andClass(term{kinds: t.kinds, classes: t.classes, open: t.open}, k), c.andClass(anything, k)
	if c.isEmpty(both) || c.differInOptionalTag(t, other) {
		return true
	}
	other.kinds &= t.kinds
	return !slices.Contains(t.classes, k) &&
		slices.ContainsFunc(t.excluded, func(excluded *class) bool { return c.within(other, c.andClass(anything, excluded)) })
}

// compareConditional compares the keywords if, then and else of k.
func (c *comparison) compareConditional(path string, was, now term, k *class) (changes []Change) {
	if k.If == nil {
		return nil
	}
	condition := c.classOf(k.If)
	met, unmet := c.andClass(was, condition), was.without(condition)
	for _, other := range was.classes {
		if other.If != nil && c.classOf(other.If) == condition {
			met, unmet = c.and(met, other.Then), c.and(unmet, other.Else)
		}
	}
	if k.Then != nil && !c.disjoint(was, condition) {
		changes = c.compare(path, met, c.branch(now, c.classOf(k.Then)))
	}
	if k.Else != nil && !c.within(was, c.andClass(anything, condition)) {
		changes = append(changes, c.compare(path, unmet, c.branch(now, c.classOf(k.Else)))...)
	}
	return changes
}

// summary briefly describes the values of a term.
func (t term) summary() string {
	for _, k := range t.classes {
		if values, listed := k.listedValues(); listed {
			if k.valuesText == "" {
				k.valuesText = "one of " + formatValues(values)
			}
			return k.valuesText
		}
	}
	if t.kinds == allKinds {
		return "anything"
	}
	var names []string
	for _, name := range []string{"string", "number", "integer", "boolean", "array", "object", "null"} {
		if kind := kindsByName[name]; t.kinds&kind&^isInteger != 0 || kind == isInteger && t.kinds&kindsByName["number"] == isInteger {
			names = append(names, name)
		}
	}
	return cmp.Or(strings.Join(names, ", "), "not allowed")
}

// describe formats a keyword of a class and its value for a Change. It uses fallback for a value that is not a scalar.
func (k constraint) describe(of *class, fallback string) string {
	if limit := of.numberKeyword(k.keyword); limit != nil {
		return k.keyword + " " + number(limit)
	}
	switch k.value.(type) {
	case int, string:
		return fmt.Sprintf("%s %.*s", k.keyword, maxShown, fmt.Sprint(k.value))
	}
	return k.keyword + " " + fallback
}
