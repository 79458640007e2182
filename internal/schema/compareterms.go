package schema

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// term describes a set of JSON values: those of the given types that satisfy all classes and none of the excluded ones.
// Terms are immutable.
type term struct {
	kinds    kinds
	classes  []*class // includes the parts of each class
	excluded []*class
	// open lists the unions of the classes for which no alternative has been chosen.
	open []*union
	// enclosing holds the classes that the term is an alternative or a branch of. They only determine which fields are
	// declared.
	enclosing []*class
}

// anything is the term without constraints.
var anything = term{kinds: allKinds}

// termOf returns the values that satisfy a subschema.
func (c *comparison) termOf(s *jsonschema.Schema) term { return c.and(anything, s) }

// and returns the values of t that also satisfy the given subschemas. It skips those that are nil.
func (c *comparison) and(t term, all ...*jsonschema.Schema) term {
	for _, s := range all {
		if s != nil {
			t = c.andClass(t, c.classOf(s))
		}
	}
	return t
}

func (c *comparison) andClass(t term, k *class) term {
	if c.spend(2+len(t.classes)/4) && len(k.constraints) > 0 && !slices.Contains(t.classes, k) {
		t.kinds &= k.kinds
		t.classes, t.open = append(slices.Clip(t.classes), k), append(slices.Clip(t.open), k.unions...)
		t = c.and(t, k.parts()...)
		if k.Not != nil {
			t = t.without(c.classOf(k.Not))
		}
	}
	return t
}

// without returns the values of t that satisfy none of the given classes.
func (t term) without(excluded ...*class) term {
	t.excluded = slices.Concat(t.excluded, excluded)
	return t
}

// choose returns the values of t that satisfy one of its open unions through the i-th alternative.
func (c *comparison) choose(t term, u *union, i int) term {
	t.open = slices.DeleteFunc(slices.Clone(t.open), func(other *union) bool { return other == u })
	if u.exclusive && c.spend(len(u.alternatives)/8) {
		t = t.without(u.alternatives[:i]...).without(u.alternatives[i+1:]...)
	}
	return c.andClass(t, u.alternatives[i])
}

// branch returns the term for an alternative or a conditional subschema of t.
func (c *comparison) branch(t term, k *class) term {
	return c.andClass(term{kinds: allKinds, enclosing: slices.Concat(t.enclosing, t.classes)}, k)
}

// appendKey appends an encoding that identifies the term.
func (t term) appendKey(key []byte) []byte {
	key = append(key, byte(t.kinds))
	for _, list := range [][]*class{t.classes, t.excluded, t.enclosing} {
		for _, k := range list {
			key = binary.AppendUvarint(key, uint64(k.id+1))
		}
		key = append(key, 0)
	}
	for _, u := range t.open {
		key = binary.AppendUvarint(key, uint64(u.id+1))
	}
	return append(key, 0)
}

// has reports whether one of the term's classes satisfies a predicate.
func (t term) has(predicate func(*class) bool) bool { return slices.ContainsFunc(t.classes, predicate) }

// hasUnion reports whether one of the term's classes has the union, open or not.
func (t term) hasUnion(u *union) bool {
	return t.has(func(k *class) bool { return slices.Contains(k.unions, u) })
}

// required returns the names of the fields that every object in t has.
func (c *comparison) required(t term) map[string]bool {
	names := map[string]bool{}
	for _, k := range t.classes {
		c.spend(1 + len(k.Required))
		for _, name := range k.Required {
			names[name] = true
		}
	}
	return names
}

// declared returns the names in the properties keywords of the given classes.
func (c *comparison) declared(classes []*class) map[string]bool {
	names := map[string]bool{}
	for _, k := range classes {
		c.spend(1 + 2*len(k.Properties))
		for name := range k.Properties {
			names[name] = true
		}
	}
	return names
}

func sorted(names map[string]bool) []string { return slices.Sorted(maps.Keys(names)) }

// reachable returns the classes of t and all others that may apply to its values.
func (c *comparison) reachable(t term) []*class {
	all, seen := slices.Clone(t.classes), map[*class]bool{}
	for _, k := range all {
		seen[k] = true
	}
	var visit func(k *class)
	visit = func(k *class) {
		if c.spend(2) && !seen[k] {
			seen[k], all = true, append(all, k)
			for _, s := range k.inPlace() {
				visit(c.classOf(s))
			}
		}
	}
	for _, u := range t.open {
		for _, k := range u.alternatives {
			visit(k)
		}
	}
	for _, k := range t.classes {
		for _, s := range k.conditionals() {
			visit(c.classOf(s))
		}
	}
	return all
}

// candidates returns a list that includes all values of t, and false if it knows no such list.
func (t term) candidates() ([]any, bool) {
	for _, k := range t.classes {
		if values, listed := k.listedValues(); listed {
			return values, true
		}
	}
	return []any{nil, true, false}, t.kinds&^(isNull|isBool) == 0
}

// values returns the candidates that may be in t, and false if t has no list of candidates.
func (c *comparison) values(t term) (values []any, finite bool) {
	all, finite := t.candidates()
	for i := 0; finite && i < len(all) && c.spend(2); i++ {
		decides := func(valid bool) func(*class) bool {
			return func(k *class) bool {
				o, certain := c.evaluate(k, all[i])
				return certain && o.valid() == valid
			}
		}
		if t.kinds&exactKind(all[i]) != 0 && !t.has(decides(false)) && !slices.ContainsFunc(t.excluded, decides(true)) {
			values = append(values, all[i])
		}
	}
	return values, finite
}

// evaluate validates a value. The outcome is not certain if it depends on a dynamic reference.
func (c *comparison) evaluate(k *class, value any) (o outcome, certain bool) {
	v := validator{graph: c.graph, meter: c.meter}
	v.spend(3)
	o = v.apply(k.Schema, &instance{value: value})
	c.meter = v.meter
	return o, !v.usedScope
}

// isEmpty reports whether t certainly has no values.
func (c *comparison) isEmpty(t term) bool {
	if t.kinds == 0 {
		return true
	}
	key := string(t.appendKey(nil))
	if empty, known := c.empty[key]; known || c.depth > maxApplyDepth || !c.spend(10+len(key)/8) {
		return empty
	}
	c.empty[key] = false // for recursive schemas
	c.depth++
	c.empty[key] = c.contradicts(t)
	c.depth--
	return c.empty[key]
}

func (c *comparison) contradicts(t term) bool {
	if values, finite := c.values(t); finite {
		return len(values) == 0
	}
	possible := t.kinds
	if lowerBound(t).excludes(upperBound(t)) {
		possible &^= isInteger | isNumber
	}
	if t.size(stringLength).isEmpty() {
		possible &^= isString
	}
	if t.size(arrayLength).isEmpty() {
		possible &^= isArray
	}
	if possible == isObject && c.lacksRequiredField(t) || possible == 0 {
		return true
	}
	if len(t.open) == 0 {
		return false
	}
	// Splitting only one union at a time keeps the work linear in the number of unions.
	return slices.ContainsFunc(t.open, func(u *union) bool {
		rest := t
		rest.open = nil
		return !slices.ContainsFunc(u.alternatives, func(k *class) bool { return !c.isEmpty(c.andClass(rest, k)) })
	})
}

// lacksRequiredField reports whether t requires a field that can have no value.
func (c *comparison) lacksRequiredField(t term) bool {
	// Tags come first, because they usually decide.
	required := c.required(t)
	return t.has(func(k *class) bool {
		return slices.ContainsFunc(k.discriminators, func(name string) bool { return required[name] && c.isEmpty(c.field(t, name, oldSide)) })
	}) || slices.ContainsFunc(sorted(required), func(name string) bool { return c.isEmpty(c.field(t, name, oldSide)) })
}
