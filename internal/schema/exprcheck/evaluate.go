package exprcheck

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// evaluation is what one expression does with one input.
type evaluation struct {
	*delivery
	observations
	result value
	loops  []binding // innermost last
}

// observations is what the rules need to know about an evaluation.
type observations struct {
	reads       readList
	comparisons []comparison
	mismatches  []Finding
}

func (o *observations) add(more observations) {
	o.reads = append(o.reads, more.reads...)
	o.comparisons = append(o.comparisons, more.comparisons...)
	o.mismatches = append(o.mismatches, more.mismatches...)
}

// read is the selection of a member of data or state, at any depth.
type read struct {
	term
	node     *filter.Syntax
	parent   term
	name     string
	presence declared.Presence
	// hasAlternative is set if the expression reads another field in its place; see alternatives.go.
	hasAlternative bool
}

// binding is the variable of a loop.
type binding struct {
	name  string
	value value
}

// input returns the input that a variable holds, or nil.
func (d *delivery) input(variable string) *input {
	switch variable {
	case "data":
		return d.event
	case "state":
		return d.state
	}
	return nil
}

// isAssumed reports whether the evaluation has read a type that the data may not have.
func (e *evaluation) isAssumed() bool {
	return slices.ContainsFunc(e.reads, func(r read) bool {
		in := e.input(r.variable)
		return in.isAssumed && in.typ != nil
	})
}

func (d *delivery) isSuperseded() bool {
	return d.event != nil && d.event.isSuperseded || d.state != nil && d.state.isSuperseded
}

func (e *evaluation) eval(n *filter.Syntax) value {
	switch n.Form {
	case filter.FormVariable:
		return e.variable(n)
	case filter.FormMember:
		member := e.member(n, e.eval(n.Args[0]), n.Name)
		if len(member) == 1 && member[0].path == "" && n.Kind != filter.None { // as in metadata.actor
			return staticValue(n)
		}
		return member
	case filter.FormHas:
		return e.has(n, e.eval(n.Args[0]), n.Name)
	case filter.FormList:
		return listOf(either(e.evalAll(n.Args)...))
	case filter.FormObject:
		e.evalAll(n.Args)
		return value{{typ: objectType}}
	case filter.FormLoop:
		return e.loop(n)
	case filter.FormCall:
		return e.call(n)
	}
	return staticValue(n)
}

func (e *evaluation) evalAll(nodes []*filter.Syntax) []value {
	values := make([]value, len(nodes))
	for i, n := range nodes {
		values[i] = e.eval(n)
	}
	return values
}

// try evaluates a node without recording anything in e.
func (e *evaluation) try(n *filter.Syntax) *evaluation {
	branch := &evaluation{delivery: e.delivery, loops: slices.Clip(e.loops)}
	branch.result = branch.eval(n)
	return branch
}

func (e *evaluation) variable(n *filter.Syntax) value {
	for _, b := range slices.Backward(e.loops) {
		if b.name == n.Name {
			return b.value
		}
	}
	if in := e.input(n.Name); in != nil {
		return value{{typ: in.typ, variable: n.Name, path: n.Name}}
	}
	result := staticValue(n)
	switch {
	case n.Name == "item":
		return e.item
	case n.Name == "row":
		return value{{typ: e.row, variable: n.Name, path: n.Name}}
	case n.Name == "tags":
		return listOf(value{{typ: stringType}})
	case n.Name == "topic" && !strings.Contains(e.topic.name, "*"):
		result[0].literal = filter.Result{Kind: filter.Text, Text: e.topic.name}
	case n.Name == "type" && e.event != nil && e.event.name != "":
		result[0].literal = filter.Result{Kind: filter.Text, Text: e.event.name}
	case n.Name == "schema_version" && e.event != nil && e.event.lineage.isReshaped:
		result[0].literal = filter.Result{Kind: filter.Number, Text: "0"}
	case n.Name == "schema_version" && e.event != nil && e.event.hasVersion:
		result[0].literal = filter.Result{Kind: filter.Number, Text: strconv.FormatUint(uint64(e.event.version), 10)}
	}
	return result
}

// member returns a member of the objects in a value, and records the reads.
func (e *evaluation) member(n *filter.Syntax, of value, name string) (members value) {
	for _, parent := range of {
		typ, presence := parent.typ.Field(name)
		child := parent.child(string(resource.Expression("").Member(name)), typ)
		if in := e.input(parent.variable); in != nil {
			relative := strings.TrimPrefix(child.path, "data.")
			if slices.Contains(in.unset, relative) || slices.Contains(in.dropped, relative) {
				presence = declared.Absent
			}
			e.reads = append(e.reads, read{term: child, node: n, parent: parent, name: name, presence: presence})
		}
		if presence != declared.Absent {
			members = append(members, child)
		}
	}
	return members
}

// has is never constantly true, so that the rules also see the paths of the other branch.
func (e *evaluation) has(n *filter.Syntax, of value, name string) value {
	switch members := e.member(n, of, name); {
	case len(of) == 0:
		return nil
	case len(members) == 0:
		return constant(false)
	}
	return staticValue(n)
}

func (e *evaluation) loop(n *filter.Syntax) value {
	over := e.eval(n.Args[0])
	if len(over) == 0 {
		return nil
	}
	e.requireClass("a loop", over, declared.Array, declared.Object)
	elements := over.elements()
	if over.class() == declared.Object {
		elements = unknown
		if over.path() != "" { // the keys of JSON are strings
			elements = value{over[0].child("[]", stringType)}
		}
	}
	e.loops = append(e.loops, binding{n.Name, elements})
	step := e.eval(n.Args[1])
	e.loops = e.loops[:len(e.loops)-1]
	if n.Kind == filter.Bool {
		return staticValue(n)
	}
	return listOf(step.elements())
}

func (e *evaluation) call(n *filter.Syntax) value {
	switch n.Name {
	case "&&", "||":
		return e.logical(n, n.Name == "||")
	case "?:":
		first := len(e.reads)
		result := e.conditional(n)
		e.reads[first:].markBranches(n)
		return result
	}
	args := e.evalAll(n.Args)
	if slices.ContainsFunc(args, func(v value) bool { return len(v) == 0 }) {
		return nil
	}
	if n.Name == "in" && n.Args[0].Constant.Kind == filter.Text && args[1].class() == declared.Object {
		return e.has(n, args[1], n.Args[0].Constant.Text)
	}
	if result, isConstant := fold(n, args); isConstant {
		return constant(result)
	}
	switch n.Name {
	case "dyn":
		return args[0]
	case "[]":
		e.checkIndex(args[0], args[1])
		return index(n, args[0], args[1])
	case "==", "!=", "in":
		e.compare(n, args[0], args[1])
	case "<", "<=", ">", ">=":
		e.checkOrdering(n.Name, args[0], args[1])
	case "+", "-", "*", "/":
		if len(args) == 1 {
			return e.negate(args[0])
		}
		return e.arithmetic(n, args[0], args[1])
	case "split":
		e.checkFunction(n.Name, args)
		return listOf(value{{typ: stringType}})
	default:
		e.checkFunction(n.Name, args)
	}
	return staticValue(n)
}

// logical evaluates && or ||. If either operand has the deciding value, the other one does not matter.
func (e *evaluation) logical(n *filter.Syntax, deciding bool) value {
	operands := []*evaluation{e.try(n.Args[0]), e.try(n.Args[1])}
	for _, operand := range operands {
		if operand.result.is(deciding) {
			e.add(operand.observations)
			return operand.result
		}
	}
	first := len(e.reads)
	for _, operand := range operands {
		e.add(operand.observations)
		e.requireClass(n.Name, operand.result, declared.Boolean)
	}
	e.reads[first:].markOperands(n, deciding)
	if operands[0].result.is(!deciding) && operands[1].result.is(!deciding) {
		return constant(!deciding)
	}
	return staticValue(n)
}

func (e *evaluation) conditional(n *filter.Syntax) value {
	condition := e.eval(n.Args[0])
	e.requireClass(n.Name, condition, declared.Boolean)
	switch {
	case len(condition) == 0:
		return nil
	case condition.is(true):
		return e.eval(n.Args[1])
	case condition.is(false):
		return e.eval(n.Args[2])
	}
	return either(e.evalAll(n.Args[1:])...)
}

// index returns an element of a list, or a member with a computed name.
func index(n *filter.Syntax, of, at value) (result value) {
	if of.path() == "" && n.Kind != filter.None {
		return staticValue(n)
	}
	position, err := strconv.Atoi(at.literal().Text)
	for _, t := range of {
		variants := t.variants()
		switch {
		case err == nil && len(variants) == 1 && position >= 0 && position < len(variants[0].Prefix):
			result = append(result, t.child("[]", variants[0].Prefix[position]))
		case !t.mayBe(declared.Object) && t.mayBe(declared.Array):
			result = either(result, value{t}.elements())
		case !t.mayBe(declared.Array) && len(t.typ.FieldNames()) == 0:
			result = append(result, t.child("[]", t.typ.MapValues()))
		default:
			result = append(result, t.child("[]", nil))
		}
	}
	return result
}

// fold computes a test of constants, such as the event's type or version.
func fold(n *filter.Syntax, args []value) (result, isConstant bool) {
	if n.Name == "!" {
		return args[0].is(false), args[0].literal().Kind == filter.Bool
	}
	if len(args) != 2 {
		return false, false
	}
	a, b := args[0].literal(), args[1].literal()
	if n.Name == "in" {
		list := literalsOf(n.Args[1])
		isConstant = n.Args[1].Form == filter.FormList && len(list) == len(n.Args[1].Args)
		for _, element := range list {
			order, isComparable := compareLiterals(a, element)
			isConstant = isConstant && isComparable
			result = result || order == 0
		}
		return result, isConstant
	}
	order, isComparable := compareLiterals(a, b)
	if !isComparable {
		return false, false
	}
	result, isConstant = map[string]bool{
		"==": order == 0, "!=": order != 0, "<": order < 0, "<=": order <= 0, ">": order > 0, ">=": order >= 0,
		"startsWith": strings.HasPrefix(a.Text, b.Text), "endsWith": strings.HasSuffix(a.Text, b.Text),
		"contains": strings.Contains(a.Text, b.Text),
	}[n.Name]
	return result, isConstant
}

func compareLiterals(a, b filter.Result) (order int, isComparable bool) {
	if a.Kind == filter.Number && b.Kind == filter.Number {
		x, errX := strconv.ParseFloat(a.Text, 64)
		y, errY := strconv.ParseFloat(b.Text, 64)
		return cmp.Compare(x, y), errX == nil && errY == nil
	}
	return cmp.Compare(a.Text, b.Text), a.Kind == filter.Text && b.Kind == filter.Text
}

// literalsOf returns the value of a literal, or the literals in a list.
func literalsOf(n *filter.Syntax) (literals []filter.Result) {
	nodes := []*filter.Syntax{n}
	if n.Form == filter.FormList {
		nodes = n.Args
	}
	for _, element := range nodes {
		if element.Form == filter.FormLiteral {
			literals = append(literals, element.Constant)
		}
	}
	return literals
}

func isVariable(name string) func(*filter.Syntax) bool {
	return func(n *filter.Syntax) bool { return n.Form == filter.FormVariable && n.Name == name }
}

func isCall(names ...string) func(*filter.Syntax) bool {
	return func(n *filter.Syntax) bool { return n.Form == filter.FormCall && slices.Contains(names, n.Name) }
}

var isEquality = isCall("==", "!=", "in")
