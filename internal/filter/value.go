package filter

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Value is a compiled expression that returns a value. It is safe for concurrent use.
//
// CEL does not preserve the notation of JSON numbers, so it evaluates only the parts that need computation. A path
// copies its value verbatim. This includes paths that are members of an object literal, elements of a list literal or
// branches of a conditional, as in {"order": key, "total": data.total}.
type Value struct {
	text, field string
	root        node
	eventType   Kind
	isInteger   bool
	reads       map[string]bool // the variables that the expression reads
	tree        *ast.AST
}

// node is a subexpression. A result of kind None means that a field is missing.
type node interface {
	eval(s *Scope) (Result, error)
}

// NewValues returns the language for value expressions. It has the variables of filters, plus state if withState is
// true.
func NewValues(withState bool) *Language {
	if withState {
		return newLanguage(`data.total`, variable{"state", cel.DynType})
	}
	return newLanguage(`data.total`)
}

// NewItemValues returns the language for expressions over one item of a split event. It has the variables of filters,
// plus item.
func NewItemValues() *Language { return newLanguage(`item.price`, variable{"item", cel.DynType}) }

// NewRowValues returns the language for expressions over one row of a split event. It has the variables of NewValues,
// plus item and index, which is the item's position in the list and starts at 0.
func NewRowValues(withState bool) *Language {
	more := []variable{{"item", cel.DynType}, {"index", cel.IntType}}
	if withState {
		more = append(more, variable{"state", cel.DynType})
	}
	return newLanguage(`item.price`, more...)
}

// Value compiles a value expression. The error has the code invalid, or too_large if a limit is exceeded. Both its
// message and its "field" detail name the field.
func (l *Language) Value(text, field string) (_ *Value, err error) {
	defer errs.Recover(&err)
	checked, err := l.checked(text, field)
	if err != nil {
		return nil, err
	}
	root, err := l.node(checked, checked.NativeRep().Expr())
	if err != nil {
		return nil, inField(err, field)
	}
	kind, whole := kindOf(checked.OutputType())
	if p, ok := root.(path); ok && kind == None && len(p.steps) == 0 && p.variable != "item" {
		kind = JSON // data and state
	}
	return &Value{text, field, root, kind, whole, variablesOf(checked.NativeRep()), checked.NativeRep()}, nil
}

func variablesOf(a *ast.AST) map[string]bool {
	found := map[string]bool{}
	ast.PostOrderVisit(a.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.IdentKind && isVariable(e.AsIdent()) {
			found[e.AsIdent()] = true
		}
	}))
	return found
}

// kindOf returns the kind of a type's values, or None if it varies, and whether they are integers.
func kindOf(t *cel.Type) (kind Kind, whole bool) {
	switch t.Kind() {
	case types.BoolKind:
		return Bool, false
	case types.IntKind, types.UintKind:
		return Number, true
	case types.DoubleKind:
		return Number, false
	case types.StringKind, types.DurationKind:
		return Text, false
	case types.TimestampKind:
		return Time, false
	case types.BytesKind:
		return Bytes, false
	case types.ListKind, types.MapKind:
		return JSON, false
	}
	return None, false
}

// Condition compiles a boolean expression.
func (l *Language) Condition(text, field string) (_ *Value, err error) {
	defer errs.Recover(&err)
	checked, err := l.checked(text, field)
	if err != nil {
		return nil, err
	}
	if out := checked.OutputType(); !out.IsExactType(cel.BoolType) && !out.IsExactType(cel.DynType) {
		return nil, inField(invalid("the expression returns type "+out.String()+`, but must return a boolean, for example type == "OrderDeleted"`), field)
	}
	return l.Value(text, field)
}

// checked parses and type-checks an expression, and attributes any error to field.
func (l *Language) checked(text, field string) (*cel.Ast, error) {
	if strings.TrimSpace(text) == "" {
		return nil, inField(invalid("the expression is empty; example: "+l.example), field)
	}
	if err := tooLong(text); err != nil {
		return nil, inField(err, field)
	}
	checked, err := l.check(text)
	if err != nil {
		return nil, inField(err, field)
	}
	return checked, nil
}

func inField(err error, field string) error {
	e := *errs.As(err)
	e.Message = field + ": " + e.Message
	e.Err = err
	return e.With("field", field)
}

// Cause returns an error of Eval without the name of the field. It returns other errors unchanged.
func (x *Value) Cause(err error) error {
	if e, ok := err.(*errs.Error); ok && e.Err != nil && e.Details["field"] == x.field {
		return e.Err
	}
	return err
}

// String returns the source text.
func (x *Value) String() string { return x.text }

// Field returns the resource field that contains the expression.
func (x *Value) Field() string { return x.field }

// Kind returns the kind of the expression's results and whether they are integers. It returns None if the kind depends
// on the event.
func (x *Value) Kind() (kind Kind, whole bool) { return x.eventType, x.isInteger }

// LastMember returns the final member name of a plain path, such as total for data.total. For other expressions it
// returns "".
func (x *Value) LastMember() string {
	p, ok := x.root.(path)
	if !ok || len(p.steps) == 0 {
		return ""
	}
	return p.steps[len(p.steps)-1].name
}

// IsConstantPerStream reports whether the expression has the same value for all events of a stream, and whether it
// reads the stream's key.
func (x *Value) IsConstantPerStream() (same, named bool) {
	for name := range x.reads {
		if name != "key" && name != "topic" {
			return false, false
		}
	}
	return true, x.reads["key"]
}

// Reads reports whether the expression uses a variable.
func (x *Value) Reads(variable string) bool { return x.reads[variable] }

// Variables returns the names of the variables that the expression uses, in alphabetical order.
func (x *Value) Variables() []string { return slices.Sorted(maps.Keys(x.reads)) }

// Eval evaluates the expression. The error names the field. It is invalid if the expression fails, too_large if it
// exceeds a limit, and internal if the evaluation panics.
func (x *Value) Eval(s *Scope) (Result, error) {
	result, err := x.evaluate(s)
	if err == nil && s.vars.err != nil {
		err = errs.New(errs.Corrupt, "the event at offset %d cannot be decoded: %w", s.vars.view.Offset, s.vars.err)
	}
	if err != nil {
		return Result{}, inField(err, x.field)
	}
	return result, nil
}

func (x *Value) evaluate(s *Scope) (result Result, err error) {
	defer errs.Recover(&err)
	if result, err = x.root.eval(s); err == nil {
		err = s.produce(len(result.Text))
	}
	return result, err
}

// IsTrue reports whether a condition is true. A condition that reads a missing field is false.
func (x *Value) IsTrue(s *Scope) (bool, error) {
	result, err := x.Eval(s)
	switch {
	case err != nil:
		return false, err
	case result.Kind == Bool:
		return result.Text == "true", nil
	case result.Kind == None, result.Kind == Null:
		return false, nil
	}
	return false, inField(errs.New(errs.Invalid, "the expression must return a boolean"), x.field)
}

// node compiles a subexpression, using CEL only for the parts that need computation.
func (l *Language) node(whole *cel.Ast, e ast.Expr) (node, error) {
	if p, ok := pathOf(e); ok {
		return p, nil
	}
	switch e.Kind() {
	case ast.MapKind:
		if names, values, ok := members(e.AsMap()); ok {
			parts, err := l.nodes(whole, values)
			return object{names, parts}, err
		}
	case ast.ListKind:
		if len(e.AsList().OptionalIndices()) == 0 {
			parts, err := l.nodes(whole, e.AsList().Elements())
			return list(parts), err
		}
	case ast.CallKind:
		if call := e.AsCall(); call.FunctionName() == operators.Conditional {
			parts, err := l.nodes(whole, call.Args())
			return choice(parts), err
		} else if same, ok := comparison(call); ok && !l.isForRules {
			return same, nil
		}
	}
	general, err := l.computed(whole.NativeRep(), e)
	if err == nil && l.isForConstraints {
		if normalize := normalizationOf(e); normalize != nil {
			return direct{normalize, general}, nil
		}
	}
	if err != nil || !l.isForRules {
		return general, err
	}
	if operation := operandOf(e); operation != nil {
		return direct{operation, general}, nil
	}
	return general, nil
}

func (l *Language) nodes(whole *cel.Ast, all []ast.Expr) ([]node, error) {
	parts := make([]node, len(all))
	for i, e := range all {
		var err error
		if parts[i], err = l.node(whole, e); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// members returns the names and values of a map literal, if all its keys are string literals.
func members(m ast.MapExpr) (names []string, values []ast.Expr, ok bool) {
	for _, entry := range m.Entries() {
		member := entry.AsMapEntry()
		if member.IsOptional() || member.Key().Kind() != ast.LiteralKind {
			return nil, nil, false
		}
		name, isText := member.Key().AsLiteral().(types.String)
		if !isText {
			return nil, nil, false
		}
		names, values = append(names, string(name)), append(values, member.Value())
	}
	return names, values, true
}

// computed compiles a subexpression into a CEL program, using the types that were inferred for the whole expression.
func (l *Language) computed(whole *ast.AST, e ast.Expr) (node, error) {
	part := ast.NewCheckedAST(ast.NewAST(e, whole.SourceInfo()), whole.TypeMap(), whole.ReferenceMap())
	ordinary, err := l.plan(part)
	if err != nil {
		return nil, err
	}
	proto := sync.OnceValues(func() (*plannedProgram, error) { return l.protoProgram(part) })
	return &computed{ordinary, proto, mayUseInt64Text(part)}, nil
}

// plan returns the program of a checked expression.
func (l *Language) plan(part *ast.AST, more ...cel.ProgramOption) (*plannedProgram, error) {
	program, err := l.env.PlanProgram(part, append(l.programOptions(), more...)...)
	if err != nil {
		return nil, invalid(err.Error())
	}
	return &plannedProgram{program, summands(part.Expr())}, nil
}
