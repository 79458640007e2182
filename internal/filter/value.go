package filter

import (
	"strings"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"github.com/gesta-db/gesta/internal/errs"
)

// Value is a compiled expression whose result is a value. It is safe for concurrent use.
//
// Only what must be computed goes through CEL, whose numbers are doubles. A path copies what stands there, digits included, also where it
// is a member of an object, an element of a list or a side of a condition: {"order": key, "total": data.total}.
type Value struct {
	text, field string
	root        node
	kind        Kind
	whole       bool
	reads       map[string]bool // the variables
}

// node is a part of an expression. A result of the kind None means that a field is missing.
type node interface {
	of(s *Scope) (Result, error)
}

// NewValues makes the language of expressions that give values: that of filters, and the variable state where there is one.
func NewValues(withState bool) *Language {
	if withState {
		return newLanguage(`data.total`, variable{"state", cel.DynType})
	}
	return newLanguage(`data.total`)
}

// NewItemValues makes the language of expressions about one item of a list in an event: that of filters, and the variable item.
func NewItemValues() *Language { return newLanguage(`item.price`, variable{"item", cel.DynType}) }

// Value compiles an expression that gives a value. The error is invalid, or too_large for one over a limit; it names the field, and its
// detail "field" is the field.
func (l *Language) Value(text, field string) (_ *Value, err error) {
	defer errs.Recover(&err)
	checked, err := l.checked(text, field)
	if err != nil {
		return nil, err
	}
	root, err := l.node(checked, checked.NativeRep().Expr(), true)
	if err != nil {
		return nil, inField(err, field)
	}
	kind, whole := kindOf(checked.OutputType())
	if p, ok := root.(path); ok && kind == None && len(p.steps) == 0 && p.variable != "item" {
		kind = JSON // data and state
	}
	return &Value{text, field, root, kind, whole, variablesOf(checked.NativeRep())}, nil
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

// kindOf gives the kind of all values of a type; None when they may have several.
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

// Condition compiles an expression that is true or false.
func (l *Language) Condition(text, field string) (_ *Value, err error) {
	defer errs.Recover(&err)
	checked, err := l.checked(text, field)
	if err != nil {
		return nil, err
	}
	if out := checked.OutputType(); !out.IsExactType(cel.BoolType) && !out.IsExactType(cel.DynType) {
		return nil, inField(refuse("the expression returns type "+out.String()+`, but must return a boolean, for example type == "OrderDeleted"`), field)
	}
	return l.Value(text, field)
}

// checked compiles a text up to the program, for the field that it stands in.
func (l *Language) checked(text, field string) (*cel.Ast, error) {
	if strings.TrimSpace(text) == "" {
		return nil, inField(refuse("the expression is empty; example: "+l.example), field)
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
	return e.With("field", field)
}

// String is the expression as it was written.
func (x *Value) String() string { return x.text }

// Field is where it stands.
func (x *Value) Field() string { return x.field }

// Kind is that of all values which the expression gives, and whether they are whole numbers; None when only an event can say.
func (x *Value) Kind() (kind Kind, whole bool) { return x.kind, x.whole }

// Last is the last name of an expression that is only a path, like total of data.total; else "".
func (x *Value) Last() string {
	p, ok := x.root.(path)
	if !ok || len(p.steps) == 0 {
		return ""
	}
	return p.steps[len(p.steps)-1].name
}

// OfStream reports whether all events of a stream have the same value, and whether it is made of the stream's key.
func (x *Value) OfStream() (same, named bool) {
	for name := range x.reads {
		if name != "key" && name != "topic" {
			return false, false
		}
	}
	return true, x.reads["key"]
}

// Reads reports whether a variable is in the expression.
func (x *Value) Reads(variable string) bool { return x.reads[variable] }

// Of evaluates the expression. The error names the field. It is invalid if the expression fails, too_large if it exceeds
// a limit, and internal if the evaluation panics.
func (x *Value) Of(s *Scope) (Result, error) {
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
	if result, err = x.root.of(s); err == nil {
		err = s.produce(len(result.Text))
	}
	return result, err
}

// Holds evaluates a condition. One that reads a missing field is not true.
func (x *Value) Holds(s *Scope) (bool, error) {
	result, err := x.Of(s)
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

// node takes apart what needs no computing.
func (l *Language) node(whole *cel.Ast, e ast.Expr, top bool) (node, error) {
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
		} else if same, ok := comparison(call); ok {
			return same, nil
		}
	}
	return l.computed(whole, e, top)
}

func (l *Language) nodes(whole *cel.Ast, all []ast.Expr) ([]node, error) {
	parts := make([]node, len(all))
	for i, e := range all {
		var err error
		if parts[i], err = l.node(whole, e, false); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

// members gives an object's, when their names are written out.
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

// computed makes the program of a part; one of a larger expression is written out and checked by itself.
func (l *Language) computed(whole *cel.Ast, e ast.Expr, top bool) (node, error) {
	if !top {
		text, err := cel.ExprToString(e, whole.NativeRep().SourceInfo())
		if err != nil {
			return nil, refuse(err.Error())
		}
		if whole, err = l.check(text); err != nil {
			return nil, err
		}
	}
	program, err := l.env.Program(whole, planned()...)
	if err != nil {
		return nil, refuse(err.Error())
	}
	return &computed{program}, nil
}
