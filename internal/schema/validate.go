package schema

import (
	"encoding/json"
	"fmt"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// Limits of one validation. They count steps rather than time, so every node reaches the same verdict.
const (
	baseSteps    = 100_000
	stepsPerByte = 64
	// maxApplyDepth bounds how many subschemas are being applied at once, and with it the stack.
	maxApplyDepth = 10_000
)

const (
	// memoSteps is the cost of remembering an outcome. Outcomes that are cheaper to recompute are not remembered.
	memoSteps = 32
	// violationSteps is the cost of extending the path of a violation, which can stay in memory.
	violationSteps = 4
)

// validator applies a graph to one document. Outcomes of referenced subschemas are memoized, so a subschema is applied
// to a value at most once, however many alternatives lead there.
type validator struct {
	*graph
	meter
	// exhaustive continues after the first violation, to find the best one to report.
	exhaustive bool
	stack      []application
	cycles     int // reference cycles found so far
	// usedScope is set once the outcome depends on the path that led to a dynamic reference.
	usedScope bool
}

// application is a subschema that is currently being applied to a value.
type application struct {
	node *node
	in   *instance
}

// validate returns the outcome for a document of size bytes. ok is false if it exceeds the limits.
func (g *graph) validate(doc any, size int, exhaustive bool) (o outcome, ok bool) {
	v := validator{graph: g, meter: meter{stepLimit(size)}, exhaustive: exhaustive}
	o = v.apply(g.root, &instance{value: doc})
	return o, !v.exhausted()
}

// stepLimit returns the step budget for validating a document of size bytes.
func stepLimit(size int) int { return baseSteps + stepsPerByte*size }

// check returns the violation to report for a document of size bytes, or nil if it is valid.
func (g *graph) check(doc any, size int) *Violation {
	o, ok := g.validate(doc, size, false)
	switch {
	case !ok:
		return &Violation{Field: root, Limit: "schema_steps", Rule: fmt.Sprintf("takes more than %d steps or %d nested "+
			"subschemas to validate, which is a fixed limit; simplify the schema or the data", stepLimit(size), maxApplyDepth)}
	case o.valid():
		return nil
	}
	if best, ok := g.validate(doc, size, true); ok && !best.valid() {
		o = best
	}
	return o.first.describe()
}

// done reports whether there is no need to evaluate more keywords.
func (v *validator) done(o *outcome) bool { return !v.exhaustive && !o.valid() || v.exhausted() }

// apply validates a value against a subschema. Each validation has a budget of steps; once that is used up, the outcome
// is meaningless, and the caller must check exhausted.
func (v *validator) apply(s *jsonschema.Schema, in *instance) (o outcome) {
	if len(v.stack) == maxApplyDepth {
		v.remaining = -1
	}
	if !v.spend(1) {
		return o
	}
	n := v.nodes[s]
	if n.Bool != nil {
		if !*n.Bool {
			o.fail(&kind.FalseSchema{})
		}
		return o
	}
	if (n.referenced || v.dynamic) && v.inProgress(n, in) {
		v.cycles++
		o.fail(&kind.RefCycle{})
		return o
	}
	if known, ok := in.memo[n]; ok {
		return known
	}
	remaining, cycles := v.remaining, v.cycles
	v.stack = append(v.stack, application{n, in})
	v.keywords(&o, n, in)
	v.stack = v.stack[:len(v.stack)-1]
	// An outcome that involves a dynamic reference or a cycle depends on the stack, and cannot be reused.
	if n.referenced && !v.dynamic && cycles == v.cycles && remaining-v.remaining > 2*memoSteps && v.spend(memoSteps) {
		if in.memo == nil {
			in.memo = map[*node]outcome{}
		}
		in.memo[n] = o
	}
	return o
}

// inProgress reports whether n is already being applied to the same value.
func (v *validator) inProgress(n *node, in *instance) bool {
	i := len(v.stack) - 1
	for i >= 0 && v.stack[i].in == in && v.stack[i].node != n {
		i--
	}
	v.spend((len(v.stack) - i) / bytesPerStep)
	return i >= 0 && v.stack[i].in == in
}

// keywords evaluates all keywords of n against a value, and records violations in o.
func (v *validator) keywords(o *outcome, n *node, in *instance) {
	if k := v.general(n, in); k != nil {
		o.fail(k)
		return
	}
	if in.expand(); v.annotates && v.spend(len(in.children)/8) {
		o.evaluated = make([]bool, len(in.children))
	}
	switch value := in.value.(type) {
	case map[string]any:
		v.object(o, n, in, value)
	case []any:
		v.array(o, n, in)
	case string:
		v.text(o, n, value)
	case json.Number:
		v.number(o, n, value)
	}
	v.references(o, n, in)
	v.combinations(o, n, in)
	v.unevaluated(o, n, in)
}

// require applies a subschema that the value must satisfy. A nil subschema is skipped.
func (v *validator) require(o *outcome, s *jsonschema.Schema, in *instance) {
	if s != nil && !v.done(o) {
		o.merge(v.try(o, s, in))
	}
}

// try applies a subschema to the same value. If the value satisfies it, what it evaluated counts as evaluated in o.
func (v *validator) try(o *outcome, s *jsonschema.Schema, in *instance) outcome {
	sub := v.apply(s, in)
	if sub.valid() && v.spend(len(sub.evaluated)/bytesPerStep) {
		for i, evaluated := range sub.evaluated {
			o.evaluated[i] = o.evaluated[i] || evaluated
		}
	}
	return sub
}

// child applies a subschema to the i-th property or item, and marks it as evaluated.
func (v *validator) child(o *outcome, s *jsonschema.Schema, in *instance, i int) {
	o.markEvaluated(i)
	if sub := v.apply(s, &in.children[i]); !sub.valid() && v.spend(violationSteps) {
		o.merge(sub.liftToParent(in, i))
	}
}

// markEvaluated records that a keyword has covered the i-th property or item, so that unevaluatedProperties and
// unevaluatedItems skip it.
func (o *outcome) markEvaluated(i int) {
	if o.evaluated != nil {
		o.evaluated[i] = true
	}
}

// references applies the targets of $ref, $recursiveRef and $dynamicRef.
func (v *validator) references(o *outcome, n *node, in *instance) {
	v.require(o, n.Ref, in)
	if target := n.RecursiveRef; target != nil {
		if target.RecursiveAnchor {
			target = v.resolveDynamic(target, func(outer *node) *jsonschema.Schema {
				if outer.anchors.recursive {
					return outer.Schema
				}
				return nil
			})
		}
		v.require(o, target, in)
	}
	if ref := n.DynamicRef; ref != nil {
		target := ref.Ref
		if ref.Anchor != "" && target.DynamicAnchor == ref.Anchor {
			target = v.resolveDynamic(target, func(outer *node) *jsonschema.Schema {
				return outer.anchors.dynamic[ref.Anchor]
			})
		}
		v.require(o, target, in)
	}
}

// resolveDynamic resolves a $dynamicRef or $recursiveRef. It calls find on each subschema in the dynamic scope,
// outermost first, and returns the first result that is not nil, or fallback if there is none.
func (v *validator) resolveDynamic(fallback *jsonschema.Schema, find func(*node) *jsonschema.Schema) *jsonschema.Schema {
	v.usedScope = true
	for _, a := range v.stack {
		v.spend(1)
		if target := find(a.node); target != nil {
			return target
		}
	}
	return fallback
}

// combinations applies not, allOf, anyOf, oneOf, and if with its then and else.
func (v *validator) combinations(o *outcome, n *node, in *instance) {
	if n.Not != nil && !v.done(o) && v.apply(n.Not, in).first == nil {
		o.fail(&kind.Not{})
	}
	for _, s := range n.AllOf {
		if v.done(o) {
			return
		}
		v.require(o, s, in)
	}
	if len(n.AnyOf) > 0 && !v.done(o) {
		enough := 1
		if len(o.evaluated) > 0 {
			enough = len(n.AnyOf) // every satisfied alternative contributes to evaluated
		}
		if matched, failed := v.alternatives(o, n.AnyOf, in, enough); matched == 0 {
			o.merge(failed.closest(&kind.AnyOf{}))
		}
	}
	if len(n.OneOf) > 0 && !v.done(o) {
		if matched, failed := v.alternatives(o, n.OneOf, in, 2); matched == 0 {
			o.merge(failed.closest(&kind.OneOf{}))
		} else if matched > 1 {
			o.fail(&kind.OneOf{Subschemas: make([]int, matched)})
		}
	}
	if n.If != nil && !v.done(o) {
		if v.try(o, n.If, in).first == nil {
			v.require(o, n.Then, in)
		} else {
			v.require(o, n.Else, in)
		}
	}
}

// alternatives applies subschemas until enough of them are satisfied, and collects the violations of the others.
func (v *validator) alternatives(o *outcome, all []*jsonschema.Schema, in *instance, enough int) (int, outcome) {
	matched, failed := 0, outcome{}
	for i := 0; i < len(all) && matched < enough; i++ {
		sub := v.try(o, all[i], in)
		if failed.merge(sub); sub.valid() {
			matched++
		}
	}
	return matched, failed
}

// unevaluated applies unevaluatedProperties or unevaluatedItems to the children that no other keyword has covered.
func (v *validator) unevaluated(o *outcome, n *node, in *instance) {
	s := n.UnevaluatedItems
	if in.names != nil {
		s = n.UnevaluatedProperties
	}
	if s == nil {
		return
	}
	for i, evaluated := range o.evaluated {
		if !evaluated && !v.done(o) {
			v.child(o, s, in, i)
		}
	}
}
