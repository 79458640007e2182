package filter

import (
	"slices"

	"cel.dev/cel-go/common/ast"
)

// ElementStep stands for any index of a list in a path of names.
const ElementStep = "[]"

// Absence explains why an expression has no value: because the state lacks a field, or because the event does. It is
// safe for concurrent use.
type Absence struct {
	node node
	// parts is parallel to the nodes of a conditional or of an object literal.
	parts []*Absence
	// paths has the paths into the state that the expression reads or tests.
	paths []path
	// readsEvent is set if the expression reads anything that differs between two events of a stream, except the state.
	readsEvent bool
}

// Absence returns the analysis of the expression, or nil if it does not read the state.
func (x *Value) Absence() *Absence {
	if x == nil || !x.Reads("state") {
		return nil
	}
	return newAbsence(x.tree.Expr(), x.root)
}

func newAbsence(e ast.Expr, n node) *Absence {
	a := &Absence{node: n}
	ast.PostOrderVisit(e, ast.NewExprVisitor(a.addRead))
	var operands []ast.Expr
	var nodes []node
	switch n := n.(type) {
	case choice:
		operands = e.AsCall().Args()
		nodes = n
	case object:
		_, operands, _ = members(e.AsMap())
		nodes = n.values
	}
	for i, operand := range operands {
		a.parts = append(a.parts, newAbsence(operand, nodes[i]))
	}
	return a
}

func (a *Absence) addRead(e ast.Expr) {
	p, isPath := pathOf(e)
	if e.Kind() == ast.SelectKind && e.AsSelect().IsTestOnly() {
		p, isPath = pathOf(e.AsSelect().Operand())
		p.steps = append(p.steps, step{e.AsSelect().FieldName(), -1})
	}
	switch {
	case !isPath, p.variable == "key", p.variable == "topic":
	case p.variable == "state":
		a.paths = append(a.paths, p)
	default:
		a.readsEvent = true
	}
}

// OfValue reports whether the state is the reason why the expression has no value. If so, it also returns the missing
// fields, except those whose names are computed.
func (a *Absence) OfValue(s *Scope) (fields [][]string, isOfState bool) {
	cause := a.branch(s)
	if !cause.readsOnlyState() && len(missingFields(s, cause.paths)) == 0 {
		return nil, false
	}
	return missingFields(s, a.paths), true
}

// OfMember is like OfValue for a member that the expression's object lacks.
func (a *Absence) OfMember(s *Scope, name string) (fields [][]string, isOfState bool) {
	cause := a.branch(s)
	switch n := cause.node.(type) {
	case object:
		if i := slices.Index(n.names, name); i >= 0 {
			return cause.parts[i].OfValue(s)
		}
	case path:
		if n.variable == "state" {
			n.steps = append(slices.Clip(n.steps), step{name, -1})
			return missingFields(s, append(slices.Clip(a.paths), n)), true
		}
	}
	return missingFields(s, a.paths), a.readsOnlyState()
}

// Members returns the names that the expression's object is known to have at times. fieldsAt returns those of a path into
// the state.
func (a *Absence) Members(fieldsAt func(path []string) []string) []string {
	switch n := a.node.(type) {
	case choice:
		return slices.Concat(a.parts[1].Members(fieldsAt), a.parts[2].Members(fieldsAt))
	case object:
		return n.names
	case path:
		if n.variable == "state" {
			return fieldsAt(namesOf(n.steps))
		}
	}
	return nil
}

func (a *Absence) readsOnlyState() bool { return len(a.paths) > 0 && !a.readsEvent }

// branch follows conditionals to the part that determines the result.
func (a *Absence) branch(s *Scope) *Absence {
	c, isChoice := a.node.(choice)
	if !isChoice {
		return a
	}
	usage := s.Usage
	condition, _ := c[0].eval(s) // it has been evaluated, and accounted for, as part of the expression
	s.Usage = usage
	switch condition.Text {
	case "true":
		return a.parts[1].branch(s)
	case "false":
		return a.parts[2].branch(s)
	}
	return a.parts[0].branch(s)
}

// missingFields returns the paths that the state lacks, each up to its first field that is missing or null.
func missingFields(s *Scope, paths []path) (fields [][]string) {
	for _, p := range paths {
		doc := s.state.doc
		for i, to := range p.steps {
			if to.index >= 0 {
				doc = element(doc, to.index)
			} else {
				doc = member(doc, to.name)
			}
			if doc == nil || (string(doc) == "null" && i < len(p.steps)-1) {
				fields = append(fields, namesOf(p.steps[:i+1]))
				break
			}
		}
	}
	return fields
}

func namesOf(steps []step) []string {
	names := make([]string, len(steps))
	for i, to := range steps {
		names[i] = to.name
		if to.index >= 0 {
			names[i] = ElementStep
		}
	}
	return names
}

// TestsNullState reports whether a condition is state == null, alone or as an operand of ||.
func TestsNullState(condition string) bool {
	tree, err := ParseSyntax(condition)
	return err == nil && tree.testsNullState()
}

func (s *Syntax) testsNullState() bool {
	isState := func(n *Syntax) bool { return n.Form == FormVariable && n.Name == "state" }
	isNull := func(n *Syntax) bool { return n.Constant.Kind == Null }
	switch {
	case s.Form != FormCall:
		return false
	case s.Name == "||":
		return slices.ContainsFunc(s.Args, (*Syntax).testsNullState)
	}
	return s.Name == "==" && slices.ContainsFunc(s.Args, isState) && slices.ContainsFunc(s.Args, isNull)
}
