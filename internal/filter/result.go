package filter

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/api/jsonwalk"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Kind is the type of a Result.
type Kind uint8

// The kinds of results. The comments describe Result.Text.
const (
	None   Kind = iota // no value, because a field is missing
	Null               // an explicit null
	Bool               // true or false
	Number             // the number in JSON notation
	Text               // may be invalid UTF-8 if the JSON had an unpaired surrogate
	Time               // RFC 3339 in UTC, without trailing zeros in the fraction
	Bytes              // the raw bytes
	JSON               // an encoded object or list
)

// Result is the value of an expression for one event.
type Result struct {
	Kind Kind
	// Computed marks a Number that is a double which the expression computed, as opposed to one that it copied.
	Computed bool
	// Verbatim marks a value that a SQL sink passes to the database without checking it. No expression sets it.
	Verbatim bool
	Text     string
}

// AppendJSON appends the value as JSON. A missing value is written as null.
func (r Result) AppendJSON(dst []byte) []byte {
	switch r.Kind {
	case None, Null:
		return append(dst, "null"...)
	case Text, Time:
		return jsonquote.AppendWithSurrogates(dst, r.Text)
	case Bytes:
		return append(base64.StdEncoding.AppendEncode(append(dst, '"'), []byte(r.Text)), '"')
	}
	return append(dst, r.Text...)
}

// Members iterates over the members of an object, or over the elements of a list with empty names.
func (r Result) Members() iter.Seq2[string, Result] {
	return func(yield func(string, Result) bool) {
		if r.Kind != JSON {
			return
		}
		doc := []byte(r.Text)
		object, _ := jsonwalk.Object(doc)
		if doc[0] == '{' {
			for name, value, ok := object.Next(); ok && yield(string(jsonwalk.UnquoteName(name)), fromJSON(value)); name, value, ok = object.Next() {
			}
			return
		}
		list, _ := jsonwalk.List(doc)
		for value, ok := list.Next(); ok && yield("", fromJSON(value)); value, ok = list.Next() {
		}
	}
}

// IsObject reports whether the result is a JSON object.
func (r Result) IsObject() bool { return r.Kind == JSON && r.Text[0] == '{' }

// object is an object literal. Members without a value are omitted.
type object struct {
	names  []string
	values []node
}

func (o object) eval(s *Scope) (Result, error) {
	doc := []byte{'{'}
	for i, value := range o.values {
		r, err := value.eval(s)
		if err != nil {
			return r, err
		}
		if r.Kind == None {
			continue
		}
		if len(doc) > 1 {
			doc = append(doc, ',')
		}
		if doc, err = appendPart(append(jsonquote.AppendWithSurrogates(doc, o.names[i]), ':'), r, s); err != nil {
			return Result{}, err
		}
	}
	return Result{Kind: JSON, Text: string(append(doc, '}'))}, nil
}

// list is a list literal. If an element has no value, neither does the list, because omitting the element would shift
// the others.
type list []node

func (l list) eval(s *Scope) (Result, error) {
	doc := []byte{'['}
	for i, value := range l {
		r, err := value.eval(s)
		if err != nil || r.Kind == None {
			return Result{}, err
		}
		if i > 0 {
			doc = append(doc, ',')
		}
		if doc, err = appendPart(doc, r, s); err != nil {
			return Result{}, err
		}
	}
	return Result{Kind: JSON, Text: string(append(doc, ']'))}, nil
}

// appendPart appends a member or an element to doc, and accounts for its size.
func appendPart(doc []byte, r Result, s *Scope) ([]byte, error) {
	before := len(doc)
	doc = r.AppendJSON(doc)
	return doc, s.produce(2 * (len(doc) - before)) // doc is copied once more into the result
}

// choice is a conditional expression: its nodes are the condition and the two branches.
type choice []node

func (c choice) eval(s *Scope) (Result, error) {
	r, err := c[0].eval(s)
	switch {
	case err != nil, r.Kind == None:
		return Result{}, err
	case r.Kind != Bool:
		return Result{}, errs.New(errs.Invalid, "in an expression of the form condition ? a : b, the condition before ? is not a boolean")
	case r.Text == "true":
		return c[1].eval(s)
	}
	return c[2].eval(s)
}

// stringEquality compares a path with a string literal. Most conditions have this form, and it needs no CEL program.
type stringEquality struct {
	path path
	text string
	not  bool
}

func comparison(call ast.CallExpr) (stringEquality, bool) {
	name := call.FunctionName()
	if name != operators.Equals && name != operators.NotEquals {
		return stringEquality{}, false
	}
	at, isPath := pathOf(call.Args()[0])
	if !isPath || call.Args()[1].Kind() != ast.LiteralKind {
		return stringEquality{}, false
	}
	text, isText := call.Args()[1].AsLiteral().(types.String)
	return stringEquality{at, string(text), name == operators.NotEquals}, isText
}

func (c stringEquality) eval(s *Scope) (Result, error) {
	r, err := c.path.eval(s)
	if err != nil || r.Kind == None {
		return Result{}, err
	}
	if r.Kind == Number && r.Text == c.text {
		r = s.evalQuoted(c.path.eval)
	}
	return Result{Kind: Bool, Text: strconv.FormatBool((r.Kind == Text && r.Text == c.text) != c.not)}, nil
}

// computed is a subexpression that CEL evaluates.
type computed struct {
	ordinary *plannedProgram
	// proto returns the slower program that accepts protoInts. Unless mayUseInt64Text is set, it differs only where the
	// ordinary one has no value.
	proto           func() (*plannedProgram, error)
	mayUseInt64Text bool
}

func (c *computed) eval(s *Scope) (Result, error) {
	if s.state.proto == nil {
		return c.ordinary.run(s, s)
	}
	if !c.mayUseInt64Text && !s.quotes {
		usage := s.Usage
		result, err := c.ordinary.run(s, s)
		if result.Kind != None || errs.CodeOf(err) == errs.TooLarge {
			return result, err
		}
		s.Usage = usage
	}
	proto, err := c.proto()
	if err != nil {
		return Result{}, err
	}
	return proto.run(s, protoVars{s})
}

// plannedProgram is a CEL program that returns a value.
type plannedProgram struct {
	program cel.Program
	// summands holds the IDs of the expressions that compute the items of a sum.
	summands map[int64]bool
}

// summands returns the IDs of the expressions in the loops whose results e adds up.
func summands(e ast.Expr) map[int64]bool {
	ids := map[int64]bool{}
	ast.PreOrderVisit(e, ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() != ast.CallKind || e.AsCall().FunctionName() != "sum" {
			return
		}
		list := e.AsCall().Target()
		if args := e.AsCall().Args(); len(args) > 0 {
			list = args[0]
		}
		for ; list.Kind() == ast.ComprehensionKind; list = list.AsComprehension().IterRange() {
			ast.PreOrderVisit(list.AsComprehension().LoopStep(), ast.NewExprVisitor(func(e ast.Expr) { ids[e.ID()] = true }))
		}
	}))
	return ids
}

// inSummand reports whether an item of a sum has failed. If a field is missing there, the sum must not count as missing
// too, because a column would silently keep the total of an earlier list.
func (c *plannedProgram) inSummand(err error) bool {
	var failure *types.Err
	return errors.As(err, &failure) && c.summands[failure.NodeID()]
}

func (c *plannedProgram) run(s *Scope, vars any) (Result, error) {
	if err := s.checkSteps(); err != nil {
		return Result{}, err
	}
	v, details, err := evaluate(c.program, vars, false)
	if exceededLimit(err) {
		s.steps += maxSteps // an aborted evaluation does not report all of its work
	} else if steps := details.ActualCost(); steps != nil {
		s.steps += *steps
	}
	switch exhausted := s.checkSteps(); {
	case errs.AsPanic(err) != nil:
		return Result{}, err
	case exhausted != nil:
		return Result{}, exhausted
	case err == nil:
		if s.quotes {
			v = withTexts(v)
		}
		return resultOf(v, (maxScopeBytes-s.produced)/2)
	case exceededLimit(err) && s.unconvertible != nil:
		return Result{}, s.unconvertible
	case exceededLimit(err):
		return Result{}, errs.New(errs.TooLarge, "the expression exceeded %d steps, a fixed limit, for the event at offset %d; simplify it", maxSteps, s.view.Offset).
			With("limit", "where_steps")
	case missing(err) && !c.inSummand(err):
		return Result{}, nil
	}
	return Result{}, errs.New(errs.Invalid, "%w", &evaluationError{err})
}

// missing reports whether an evaluation read a missing field or element. The library indicates this only in its error
// text.
func missing(err error) bool {
	for ; err != nil; err = errors.Unwrap(err) {
		if text := err.Error(); strings.HasPrefix(text, "no such key") || strings.HasPrefix(text, "index out of bounds") {
			return true
		}
	}
	return false
}

// resultOf converts a CEL value. A list or a map is encoded as JSON of at most about limit bytes.
func resultOf(v ref.Val, limit int) (Result, error) {
	switch v := v.(type) {
	case types.Null:
		return Result{Kind: Null}, nil
	case types.Bool:
		return Result{Kind: Bool, Text: strconv.FormatBool(bool(v))}, nil
	case types.Int:
		return Result{Kind: Number, Text: strconv.FormatInt(int64(v), 10)}, nil
	case types.Uint:
		return Result{Kind: Number, Text: strconv.FormatUint(uint64(v), 10)}, nil
	case types.Double:
		return double(float64(v))
	case protoInt:
		return resultOf(v.Val, limit)
	case longDouble:
		if text, ok := v.decimal(); ok {
			return Result{Kind: Number, Computed: true, Text: text}, nil
		}
		return double(float64(v.Double))
	case types.String:
		return Result{Kind: Text, Text: strings.Clone(string(v))}, nil
	case types.Bytes:
		return Result{Kind: Bytes, Text: string(v)}, nil
	case types.Timestamp:
		return Result{Kind: Time, Text: v.UTC().Format(time.RFC3339Nano)}, nil
	case types.Duration:
		return Result{Kind: Text, Text: v.Duration.String()}, nil
	case traits.Mapper, traits.Lister:
		doc, err := appendValue(nil, v, limit)
		return Result{Kind: JSON, Text: string(doc)}, err
	}
	return Result{}, errs.New(errs.Invalid, "the expression returns unsupported type %s", v.Type().TypeName())
}

func double(f float64) (Result, error) {
	if !finite(f) {
		return Result{}, errs.New(errs.Invalid, "the expression returns %v, which is not a finite number", f)
	}
	digits, err := json.Marshal(f)
	return Result{Kind: Number, Computed: true, Text: string(digits)}, err
}

// appendValue appends a CEL value as JSON. It fails as soon as doc exceeds limit: a list can refer to the same large
// value many times, so its encoded size is not bounded by the steps that built it.
func appendValue(doc []byte, v ref.Val, limit int) ([]byte, error) {
	if len(doc) > limit {
		return nil, errOutputTooLarge
	}
	switch v := v.(type) {
	case traits.Mapper:
		return appendMap(doc, v, limit)
	case traits.Lister:
		return appendList(doc, v, limit)
	}
	r, err := resultOf(v, limit)
	return r.AppendJSON(doc), err
}

// appendMap sorts the members by name, so that the same event always produces the same bytes.
func appendMap(doc []byte, m traits.Mapper, limit int) (_ []byte, err error) {
	var names []types.String
	for it := m.Iterator(); it.HasNext() == types.True; {
		key := it.Next()
		name, ok := key.(types.String)
		if !ok {
			return nil, errs.New(errs.Invalid, "the expression returns a map with a key of type %s; keys must be strings",
				key.Type().TypeName())
		}
		names = append(names, name)
	}
	slices.Sort(names)
	doc = append(doc, '{')
	for i, name := range names {
		if i > 0 {
			doc = append(doc, ',')
		}
		if doc, err = appendValue(append(jsonquote.AppendWithSurrogates(doc, string(name)), ':'), m.Get(name), limit); err != nil {
			return nil, err
		}
	}
	return append(doc, '}'), nil
}

func appendList(doc []byte, l traits.Lister, limit int) (_ []byte, err error) {
	doc = append(doc, '[')
	for it, first := l.Iterator(), true; it.HasNext() == types.True; first = false {
		if !first {
			doc = append(doc, ',')
		}
		if doc, err = appendValue(doc, it.Next(), limit); err != nil {
			return nil, err
		}
	}
	return append(doc, ']'), nil
}

// JSONResult returns a Result for a valid JSON document. An empty one is null.
func JSONResult(doc []byte) Result { return fromJSON(doc) }

// IntResult returns a Result for an integer.
func IntResult(n int64) Result { return Result{Kind: Number, Text: strconv.FormatInt(n, 10)} }
