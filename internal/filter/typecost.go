package filter

import (
	"fmt"
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
)

// maxTypeWork bounds the estimated work of type-checking an expression.
//
// The type checker has no limit of its own and cannot be interrupted. A type can double with every use of a loop
// variable, as in .map(x, {x: x}), and the checker spends time proportional to size times depth on every type. The
// estimate is therefore made from the syntax tree, before the checker runs.
const maxTypeWork = 500_000

// typeBound is an upper bound on the type of an expression.
type typeBound struct {
	size, depth float64 // floats, so that they cannot wrap around
	// open is set if the type can contain type variables, which come from [] and {}. They can be bound to larger
	// types later.
	open bool
}

func (t typeBound) union(u typeBound) typeBound {
	return typeBound{max(t.size, u.size), max(t.depth, u.depth), t.open || u.open}
}

var (
	scalarType = typeBound{size: 1, depth: 1}
	// globalType covers the largest type of a variable, map(string, string).
	globalType = typeBound{size: 3, depth: 2}
)

// typeEstimate accumulates the estimate for one expression.
type typeEstimate struct {
	work float64
	// growth is the factor by which binding type variables can enlarge types.
	growth float64
	// openLoop is set if a loop variable has an open type.
	openLoop bool
	tooDeep  ast.Expr // the first loop that exceeds maxLoops
}

// loopScope is the environment of a subexpression.
type loopScope struct {
	parent  *loopScope
	name    string
	bound   typeBound
	loops   int  // enclosing loops, including those whose range contains the subexpression
	inRange bool // the subexpression is part of a range, so its type can become that of a loop variable
}

func (s loopScope) with(name string, t typeBound) loopScope {
	return loopScope{parent: &s, name: name, bound: t, loops: s.loops, inRange: s.inRange}
}

func (s *loopScope) lookup(name string) typeBound {
	for ; s != nil; s = s.parent {
		if s.name == name {
			return s.bound
		}
	}
	return globalType
}

// checkTypeCost returns an error, and the part of the expression that it refers to, if the expression is too expensive
// to type-check.
func checkTypeCost(root ast.Expr) (ast.Expr, error) {
	const openLoopFactor = 8
	t := typeEstimate{growth: 1}
	t.visit(root, loopScope{})
	if t.openLoop {
		t.growth *= openLoopFactor
	}
	switch {
	case t.tooDeep != nil:
		return t.tooDeep, fmt.Errorf("comprehension exceeds nesting limit of %d", maxLoops)
	case t.work*t.growth > maxTypeWork:
		return root, fmt.Errorf("the types of its lists and maps exceed the complexity limit of %d; use fewer nested lists and maps", maxTypeWork)
	}
	return nil, nil
}

func (t *typeEstimate) visit(e ast.Expr, s loopScope) typeBound {
	b := scalarType
	switch e.Kind() {
	case ast.IdentKind:
		b = s.lookup(e.AsIdent())
	case ast.SelectKind:
		b = t.visit(e.AsSelect().Operand(), s)
	case ast.CallKind:
		b = t.call(e.AsCall(), s)
	case ast.ListKind:
		b = t.union(e.AsList().Elements(), s)
		b = typeBound{b.size + 1, b.depth + 1, b.open || e.AsList().Size() == 0}
	case ast.MapKind:
		b = t.mapLiteral(e.AsMap(), s)
	case ast.StructKind:
		for _, field := range e.AsStruct().Fields() {
			t.visit(field.AsStructField().Value(), s)
		}
	case ast.ComprehensionKind:
		b = t.loop(e, s)
	}
	t.work += b.size * b.depth
	return b
}

func (t *typeEstimate) union(all []ast.Expr, s loopScope) typeBound {
	b := scalarType
	for _, e := range all {
		b = b.union(t.visit(e, s))
	}
	return b
}

func (t *typeEstimate) call(c ast.CallExpr, s loopScope) typeBound {
	args := c.Args()
	if c.FunctionName() == operators.Conditional {
		t.visit(args[0], s)
		yes, no := t.visit(args[1], s), t.visit(args[2], s)
		b := yes.union(no)
		b.open = yes.open && no.open // a closed branch binds the type variables of the other
		if !b.open && s.inRange && slices.ContainsFunc(args[1:], isEmptyMap) {
			t.growth /= 2 // mapLiteral counted it, but it is only a default value
		}
		return b
	}
	b := t.union(args, s)
	if c.IsMemberFunction() {
		b = b.union(t.visit(c.Target(), s))
	}
	switch c.FunctionName() {
	case operators.Add, operators.Index:
		return b
	case overloads.TypeConvertType:
		return typeBound{b.size + 1, b.depth + 1, b.open}
	case "split":
		return globalType
	}
	return scalarType
}

func isEmptyMap(e ast.Expr) bool { return e.Kind() == ast.MapKind && e.AsMap().Size() == 0 }

func (t *typeEstimate) mapLiteral(m ast.MapExpr, s loopScope) typeBound {
	key, value := scalarType, scalarType
	for _, entry := range m.Entries() {
		key = key.union(t.visit(entry.AsMapEntry().Key(), s))
		value = value.union(t.visit(entry.AsMapEntry().Value(), s))
	}
	if key.open || m.Size() == 0 && s.inRange {
		t.growth *= 2 // its key and its value can be bound to the same type
	}
	return typeBound{1 + key.size + value.size, 1 + max(key.depth, value.depth), key.open || value.open || m.Size() == 0}
}

// loop estimates a macro. Its accumulator starts with a constant and takes the type of the step.
func (t *typeEstimate) loop(e ast.Expr, s loopScope) typeBound {
	c := e.AsComprehension()
	if s.loops++; s.loops > maxLoops && t.tooDeep == nil {
		t.tooDeep = e
	}
	rangeScope := s
	rangeScope.inRange = true
	item := t.visit(c.IterRange(), rangeScope)
	t.openLoop = t.openLoop || item.open
	return t.visit(c.LoopStep(), s.with(c.AccuVar(), scalarType).with(c.IterVar(), item))
}
