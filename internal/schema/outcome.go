package schema

import (
	"cmp"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// violation is a failed keyword and the path to it. The path is relative to the value that was validated, so that
// outcomes can be reused: it is either the keyword's own violation, or one step into the value followed by inner.
type violation struct {
	kind  jsonschema.ErrorKind
	inner *violation
	name  string // of the property; also set for a property that is missing or not allowed
	index int    // of the item, or -1
	depth int    // the number of steps
}

// before orders violations by path. Only a bounded prefix is compared, so that the order takes constant time.
func (a *violation) before(b *violation) bool {
	const maxCompared = 32
	for i := 0; i < maxCompared && a != nil && b != nil; i, a, b = i+1, a.inner, b.inner {
		if order := cmp.Or(cmp.Compare(a.index, b.index), cmp.Compare(a.name, b.name)); order != 0 {
			return order < 0
		}
	}
	return a == nil && b != nil
}

// describe reports the violation without revealing any value of the data.
func (a *violation) describe() *Violation {
	const maxPathBytes = 1024
	path := root
	for ; a.inner != nil; a = a.inner {
		switch {
		case len(path) > maxPathBytes:
		case a.index >= 0:
			path = itemPath(path, a.index)
		default:
			path = memberPath(path, a.name)
		}
	}
	if len(path) > maxPathBytes {
		path += "…"
	}
	return newViolation(path, a.kind)
}

// outcome is the result of applying a subschema to a value. It summarizes the violations in constant space.
type outcome struct {
	// first is the violation to report, or nil if the value is valid. deepest is the first of those with the longest
	// path.
	first, deepest *violation
	// specific counts the violations other than a wrong type, and lastSpecific is one of them.
	specific     int
	lastSpecific *violation
	// cyclic is set if a violation is a reference cycle.
	cyclic bool
	// evaluated marks the properties or items that a keyword has covered, if the graph annotates.
	evaluated []bool
}

func (o *outcome) valid() bool { return o.first == nil }

// fail records a violation of the value itself.
func (o *outcome) fail(k jsonschema.ErrorKind) { o.failAt("", k) }

// failAt records a violation that concerns a property as a whole.
func (o *outcome) failAt(name string, k jsonschema.ErrorKind) {
	o.merge(outcomeOf(&violation{kind: k, name: name, index: -1}))
}

// outcomeOf returns an outcome with a single violation.
func outcomeOf(v *violation) outcome {
	o := outcome{first: v, deepest: v}
	_, o.cyclic = v.kind.(*kind.RefCycle)
	if _, wrongType := v.kind.(*kind.Type); !wrongType {
		o.specific, o.lastSpecific = 1, v
	}
	return o
}

// merge adds the violations of another outcome for the same value.
func (o *outcome) merge(other outcome) {
	if other.valid() {
		return
	}
	if o.first == nil || other.first.before(o.first) {
		o.first = other.first
	}
	if d := other.deepest; o.deepest == nil || d.depth > o.deepest.depth || d.depth == o.deepest.depth && d.before(o.deepest) {
		o.deepest = d
	}
	o.specific, o.lastSpecific = min(o.specific+other.specific, 2), cmp.Or(other.lastSpecific, o.lastSpecific)
	o.cyclic = o.cyclic || other.cyclic
}

// liftToParent returns the violations of the i-th child as violations of its parent.
func (o outcome) liftToParent(parent *instance, i int) outcome {
	step := func(inner *violation) *violation {
		if parent.names != nil {
			return &violation{inner: inner, name: parent.names[i], index: -1, depth: inner.depth + 1}
		}
		return &violation{inner: inner, index: i, depth: inner.depth + 1}
	}
	moved := outcomeOf(step(o.first))
	if o.deepest != o.first {
		moved.deepest = step(o.deepest)
	}
	return moved
}

// closest reduces the violations of all alternatives of anyOf or oneOf to that of the alternative that came closest:
// the one that got deepest into the value, or else the only one of the right type. Otherwise it reports none.
func (o outcome) closest(none jsonschema.ErrorKind) outcome {
	switch {
	case o.deepest.depth > 0:
		return outcomeOf(o.deepest)
	case o.specific == 1:
		return outcomeOf(o.lastSpecific)
	}
	return outcomeOf(&violation{kind: none, index: -1})
}
