package schema

import (
	"cmp"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// side selects how to approximate when it is unknown whether unevaluatedProperties or unevaluatedItems applies.
type side bool

const (
	// oldSide terms may include too many values, so the keyword counts only if it certainly applies.
	oldSide side = true
	// newSide terms may include too few values, so the keyword counts unless it certainly does not apply.
	newSide side = false
)

// unevaluated returns the unevaluatedProperties or unevaluatedItems of k, as selected by keyword, or nil if it does not
// apply to a child. evaluates reports whether the other keywords of a class evaluate that child.
func (c *comparison) unevaluated(k *class, of side, keyword func(*class) *jsonschema.Schema, evaluates func(*class) bool) *jsonschema.Schema {
	if keyword(k) == nil {
		return nil
	}
	t := c.andClass(anything, k)
	if of == oldSide {
		t.classes = c.reachable(t)
	}
	if t.has(func(o *class) bool {
		return evaluates(o) || o != k && keyword(o) != nil || of == oldSide && o.isDynamic()
	}) {
		return nil
	}
	return keyword(k)
}

func unevaluatedProperties(k *class) *jsonschema.Schema { return k.UnevaluatedProperties }
func unevaluatedItems(k *class) *jsonschema.Schema      { return k.UnevaluatedItems }

// fieldSchemas returns the subschemas that properties, patternProperties and additionalProperties apply to a field.
func (c *comparison) fieldSchemas(k *class, name string) (all []*jsonschema.Schema) {
	c.spend(1 + len(name)/bytesPerStep)
	if s := k.Properties[name]; s != nil {
		all = append(all, s)
	}
	for _, p := range k.patterns {
		if c.spend(p.steps(name)) && p.MatchString(name) {
			all = append(all, p.schema)
		}
	}
	if len(all) == 0 && k.AdditionalProperties != nil {
		all = append(all, schemaOrBool(k.AdditionalProperties))
	}
	return all
}

// field returns the values that a field can have in the objects of t.
func (c *comparison) field(t term, name string, of side) term {
	values := anything
	for _, k := range t.classes {
		values = c.and(values, c.fieldSchemas(k, name)...)
		values = c.and(values, c.unevaluated(k, of, unevaluatedProperties, func(o *class) bool { return c.fieldSchemas(o, name) != nil }))
		if of == oldSide && k.PropertyNames != nil {
			if o, certain := c.evaluate(c.classOf(k.PropertyNames), name); certain && !o.valid() {
				values.kinds = 0
			}
		}
	}
	return values
}

// mentioned returns the names of the fields that any subschema for the objects of t declares or requires.
func (c *comparison) mentioned(t term) map[string]bool {
	t.classes = c.reachable(t)
	names := c.declared(t.classes)
	maps.Copy(names, c.required(t))
	for _, k := range t.classes {
		for _, d := range k.dependencies {
			c.spend(1 + len(d.required))
			for _, name := range append([]string{d.name}, d.required...) {
				names[name] = true
			}
		}
	}
	return names
}

// assumedAbsent reports whether the comparison assumes that the objects of was lack a field that the new schema
// declares, because the old one says nothing about it.
func (c *comparison) assumedAbsent(was term, mentioned map[string]bool, name string) bool {
	return c.mode != compareExact && !mentioned[name] && len(c.field(was, name, oldSide).classes) == 0
}

// differInOptionalTag reports whether two alternatives of a tagged union are disjoint although their tag is optional,
// as generators write it for a tag with a default. An object without the tag then lacks a field that other requires.
func (c *comparison) differInOptionalTag(t, other term) bool {
	if c.mode == compareExact || t.kinds&other.kinds != isObject || !other.has(func(k *class) bool {
		return slices.ContainsFunc(sorted(c.declared([]*class{k})), func(name string) bool {
			tag := c.field(t, name, oldSide)
			_, finite := tag.candidates()
			return finite && tag.kinds != 0 && c.isEmpty(c.and(tag, k.Properties[name]))
		})
	}) {
		return false
	}
	mentioned := c.mentioned(t)
	return slices.ContainsFunc(sorted(c.required(other)), func(name string) bool { return c.assumedAbsent(t, mentioned, name) })
}

// compareFields compares the keywords that constrain the fields of an object.
func (c *comparison) compareFields(path string, was, now term) (changes []Change) {
	mentioned, declared := c.mentioned(was), c.declared(now.classes)
	wasRequired, nowRequired := c.required(was), c.required(now)
	renames, newNames := c.renames(path, was, now)
	names := maps.Clone(mentioned)
	maps.Copy(names, declared)
	maps.Copy(names, nowRequired)
	var required []Change
	for _, name := range sorted(names) {
		if !c.spend(20 + len(path)/8) {
			return nil
		}
		at, before, after := memberPath(path, name), c.field(was, name, oldSide), c.field(now, name, newSide)
		switch renamed, isRenamed := renames[name]; {
		case isRenamed:
			changes = append(changes, renamed)
		case declared[name] && c.assumedAbsent(was, mentioned, name):
		case !declared[name] && after.kinds == 0 && !c.isEmpty(before):
			changes = append(changes, change(at, describeField(before, wasRequired[name]), "removed, and additional fields are not allowed")...)
		default:
			changes = append(changes, c.compare(at, before, after)...)
		}
		if nowRequired[name] && !wasRequired[name] && !newNames[name] {
			required = append(required, change(at, "optional", "required")...)
		}
	}
	return slices.Concat(changes, required, c.compareOtherFields(path+".*", was, now))
}

// describeField summarizes a field for a Change, such as "string, required".
func describeField(values term, required bool) string {
	if required {
		return values.summary() + ", required"
	}
	return values.summary()
}

// renames returns a change for each removed field that has the type of a new one, and the names of those new fields. It
// prefers a new field that is equally required or optional.
func (c *comparison) renames(path string, was, now term) (changes map[string]Change, newNames map[string]bool) {
	if c.mode != compareDetectRenames {
		return nil, nil
	}
	type signature struct {
		kinds    kinds
		required bool
	}
	// only groups the fields that t declares and other does not.
	only := func(t, other term) map[signature][]string {
		groups, required, kept := map[signature][]string{}, c.required(t), c.declared(slices.Concat(c.reachable(other), other.enclosing))
		for _, name := range sorted(c.declared(t.classes)) {
			if !kept[name] {
				s := signature{c.field(t, name, oldSide).kinds, required[name]}
				groups[s] = append(groups[s], name)
			}
		}
		return groups
	}
	changes, newNames = map[string]Change{}, map[string]bool{}
	added := only(now, was)
	for s, removed := range only(was, now) {
		candidates := slices.Concat(added[s], added[signature{s.kinds, !s.required}])
		for i := 0; i < len(removed) && len(candidates) > 0 && c.spend(pairSteps(path)); i++ {
			as := memberPath(path, candidates[0])
			one := Change{Field: memberPath(path, removed[i]), Old: describeField(c.field(was, removed[i], oldSide), s.required),
				New: "removed; " + as + " is new and of the same type", Renamed: true}
			if len(removed) == 1 && len(added[s]) == 1 {
				one.RenamedTo = as
			}
			changes[removed[i]], newNames[candidates[0]] = one, true
		}
	}
	return changes, newNames
}

// compareOtherFields compares the constraints on the fields that neither schema names.
func (c *comparison) compareOtherFields(path string, was, now term) (changes []Change) {
	check := func(s *jsonschema.Schema, matching, notMatching []patternProperty) {
		if s == nil {
			return
		}
		for _, before := range c.otherFields(was, matching, notMatching) {
			if found := c.compare(path, before, c.termOf(s)); len(found) > 0 {
				changes = append(changes, found...)
				return
			}
		}
	}
	for _, k := range now.classes {
		if slices.Contains(was.classes, k) {
			continue
		}
		for i, p := range k.patterns {
			check(p.schema, k.patterns[i:i+1], nil)
		}
		check(schemaOrBool(k.AdditionalProperties), nil, k.patterns)
		check(c.unevaluated(k, newSide, unevaluatedProperties, func(o *class) bool { return o.AdditionalProperties != nil }), nil, k.patterns)
	}
	return changes
}

// otherFields returns terms whose union includes the values of the undeclared fields of t whose names match some
// patterns and do not match others.
func (c *comparison) otherFields(t term, matching, notMatching []patternProperty) []term {
	all := []term{anything}
	for _, k := range t.classes {
		rest := c.unevaluated(k, oldSide, unevaluatedProperties, func(o *class) bool {
			return o.AdditionalProperties != nil || o != k && len(o.patterns) > 0
		})
		options := []*jsonschema.Schema{cmp.Or(schemaOrBool(k.AdditionalProperties), rest)}
		for _, p := range k.patterns {
			c.spend(1 + len(notMatching))
			same := func(other patternProperty) bool { return other.String() == p.String() }
			if slices.ContainsFunc(matching, same) {
				options = []*jsonschema.Schema{p.schema}
				break
			}
			if !slices.ContainsFunc(notMatching, same) {
				options = append(options, p.schema)
			}
		}
		if options[0] == nil || !c.spend(20*len(all)*len(options)) {
			continue
		}
		var next []term
		for _, values := range all {
			for _, s := range options {
				next = append(next, c.and(values, s))
			}
		}
		all = next
	}
	return all
}

// compareDependencies compares the dependentRequired and dependentSchemas of k.
func (c *comparison) compareDependencies(path string, was, now term, k *class) (changes []Change) {
	for _, d := range k.dependencies {
		if was.kinds&isObject == 0 || c.isEmpty(c.field(was, d.name, oldSide)) ||
			c.declared(now.classes)[d.name] && c.assumedAbsent(was, c.mentioned(was), d.name) {
			continue
		}
		present, required := was, c.required(was)
		present.kinds, required[d.name] = isObject, true
		for _, o := range was.classes {
			for _, before := range o.dependencies {
				if c.spend(1 + len(before.required)); before.name == d.name {
					present = c.and(present, before.schema)
					for _, name := range before.required {
						required[name] = true
					}
				}
			}
		}
		for _, name := range d.required {
			if c.spend(pairSteps(path)) && !required[name] {
				changes = append(changes, change(memberPath(path, name), "optional", "required if "+memberPath(path, d.name)+" is present")...)
			}
		}
		if d.schema != nil {
			changes = append(changes, c.compare(path, present, c.branch(now, c.classOf(d.schema)))...)
		}
	}
	return changes
}

// item returns the values that the i-th item can have in the arrays of t.
func (c *comparison) item(t term, i int, of side) term {
	schema := func(k *class) *jsonschema.Schema {
		prefix, rest := k.tuple()
		if i < len(prefix) {
			return prefix[i]
		}
		return rest
	}
	values := anything
	for _, k := range t.classes {
		c.spend(1)
		values = c.and(values, schema(k), c.unevaluated(k, of, unevaluatedItems, func(o *class) bool {
			return schema(o) != nil || of == oldSide && o.Contains != nil
		}))
	}
	return values
}

// compareItems compares the items of tuples by position, and then all further items.
func (c *comparison) compareItems(path string, was, now term) (changes []Change) {
	positions := 0
	for _, k := range slices.Concat(c.reachable(was), now.classes) {
		prefix, _ := k.tuple()
		positions = max(positions, len(prefix))
	}
	for i := range min(positions+1, was.size(arrayLength).max) {
		at := path + "[]"
		if i < positions {
			at = itemPath(path, i)
		}
		if !c.spend(5 + len(path)/8) {
			return nil
		}
		changes = append(changes, c.compare(at, c.item(was, i, oldSide), c.item(now, i, newSide))...)
	}
	return changes
}
