package filter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"

	"github.com/gesta-db/gesta/internal/errs"
)

// The limits. They are no settings: nothing that is written by hand comes near them.
const (
	// MostBytes bounds an expression's text: it is parsed for every page of a read.
	MostBytes = 4 << 10
	// mostNodes bounds what macros may make of it, mostNesting how deep it goes: both are walked by recursion.
	mostNodes   = 4_000
	mostNesting = 64
	// mostLoops bounds how deep all, exists, map and filter may stand in one another: each is a power of the payload's length.
	mostLoops = 3
	// mostRegex bounds the instructions of a regular expression's program: each may be tried at every letter.
	mostRegex = 500
	// mostSteps bounds the evaluation for one event: some 50 ms at worst, enough to go through 20,000 elements of a list.
	mostSteps = 100_000
	// maxScopeSteps and maxScopeBytes bound the work and the output of all values that are computed from one event.
	maxScopeSteps = 20 * mostSteps
	maxScopeBytes = 128 << 20
	// itemSteps is added to maxScopeSteps for each item of an event that is split.
	itemSteps = 200
	// maxRegexParseSteps bounds the work of parsing the regular expressions of one expression.
	maxRegexParseSteps = 200_000
	// mostTime is a backstop for the filter of a read. It does not apply to results that are stored or delivered,
	// which must not depend on the speed of the machine.
	mostTime = time.Second
)

type variable struct {
	name string
	kind *cel.Type
}

// variables are what an expression sees of an event.
var variables = []variable{
	{"id", cel.StringType}, {"type", cel.StringType}, {"topic", cel.StringType}, {"key", cel.StringType},
	{"source", cel.StringType}, {"content_type", cel.StringType},
	{"revision", cel.IntType}, {"offset", cel.IntType}, {"schema_version", cel.IntType},
	{"time", cel.TimestampType}, {"recorded", cel.TimestampType},
	{"tags", cel.ListType(cel.StringType)}, {"metadata", cel.MapType(cel.StringType, cel.StringType)}, {"data", cel.DynType},
}

// Language compiles expressions. It is safe for concurrent use, and worth keeping: to make it costs milliseconds.
type Language struct {
	env *cel.Env
	// names are the variables, member says how to name a part of them, and example what could be written: they are shown with mistakes.
	names, member, example string
}

// New makes the language of conditions on events.
func New() *Language { return newLanguage(`type == "OrderPlaced" && data.total > 100`) }

func newLanguage(example string, more ...variable) *Language {
	return languageOf(slices.Concat(variables, more), "access payload fields as data.NAME", example)
}

func languageOf(all []variable, member, example string) *Language {
	options := []cel.EnvOption{
		cel.ParserExpressionSizeLimit(MostBytes), cel.ParserRecursionLimit(mostNesting), cel.ParserErrorRecoveryLimit(4),
		cel.ExpressionNodeLimit(mostNodes), cel.CrossTypeNumericComparisons(true), cel.DefaultUTCTimeZone(true),
		cel.EnableMacroCallTracking(), // so that a loop inside a list or an object can be compiled on its own
		cel.ASTValidators(cel.ValidateTimestampLiterals(), cel.ValidateDurationLiterals(), literalRegex{}),
	}
	var names []string
	for _, v := range all {
		options, names = append(options, cel.Variable(v.name, v.kind)), append(names, v.name)
	}
	env, err := cel.NewEnv(options...)
	if err != nil {
		panic(fmt.Sprintf("cannot create the CEL environment: %v", err)) // it depends on nothing that could differ
	}
	return &Language{env, strings.Join(names, ", "), member, example}
}

// Compile makes an expression ready to be matched with events. The error is invalid, or too_large for one over a limit; its detail
// "field" is "where".
func (l *Language) Compile(text string) (_ *Expression, err error) {
	defer errs.Recover(&err)
	switch {
	case strings.TrimSpace(text) == "":
		return nil, refuse("the expression is empty; omit it to match all events")
	case len(text) > MostBytes:
		return nil, tooLong(text)
	}
	checked, err := l.check(text)
	if err != nil {
		return nil, err
	}
	if out := checked.OutputType(); !out.IsExactType(cel.BoolType) && !out.IsExactType(cel.DynType) {
		return nil, refuse(fmt.Sprintf("the expression returns type %s, but must return a boolean, for example %s", out, `data.total > 100`))
	}
	program, err := l.env.Program(checked, planned()...)
	if err != nil {
		return nil, refuse(err.Error())
	}
	return &Expression{text: text, program: program, loops: loops(checked.NativeRep())}, nil
}

func tooLong(text string) error {
	if len(text) <= MostBytes {
		return nil
	}
	return errs.New(errs.TooLarge, "the expression has %d bytes; it can have at most %d, which is fixed", len(text), MostBytes).
		With("field", "where").With("limit", "where_bytes")
}

// check parses and type-checks an expression.
func (l *Language) check(text string) (*cel.Ast, error) {
	parsed, issues := l.env.Parse(text)
	if issues.Err() != nil {
		return nil, l.explain(issues)
	}
	tree := parsed.NativeRep()
	if at, err := checkTypeCost(tree.Expr()); err != nil {
		issues = cel.NewIssuesWithSourceInfo(common.NewErrors(parsed.Source()), tree.SourceInfo())
		issues.ReportErrorAtID(at.ID(), "%s", err)
		return nil, l.explain(issues)
	}
	checked, issues := l.env.Check(parsed)
	if issues.Err() != nil {
		return nil, l.explain(issues)
	}
	return checked, nil
}

func refuse(why string) *errs.Error {
	return errs.New(errs.Invalid, "%s", why).With("field", "where")
}

// mostTold bounds what is told of one mistake: the parser may list everything that could have stood there.
const mostTold = 400

// explain tells of the first mistake, where it is, and what to do.
func (l *Language) explain(issues *cel.Issues) error {
	first := issues.Errors()[0]
	message := strings.ReplaceAll(strings.ToValidUTF8(first.Message, "\uFFFD"), " (in container '')", "")
	if len(message) > mostTold {
		message = strings.ToValidUTF8(message[:mostTold], "") + "…"
	}
	line, column := max(first.Location.Line(), 1), first.Location.Column()+1
	e := refuse(fmt.Sprintf("line %d, column %d of the expression: %s; %s", line, max(column, 1), strings.TrimSuffix(message, "."), l.advice(message)))
	return e.With("line", fmt.Sprint(line)).With("column", fmt.Sprint(max(column, 1)))
}

func (l *Language) advice(message string) string {
	switch {
	case strings.Contains(message, "undeclared reference"):
		return "available variables are " + l.names + "; " + l.member + ", and put strings in quotes"
	case strings.Contains(message, "no matching overload"):
		return "compare values of the same type; put strings in quotes, and write times as timestamp(\"2026-01-01T00:00:00Z\")"
	case strings.Contains(message, "limit"), strings.Contains(message, "exceed"):
		return "simplify the expression, or filter by type, tag or key prefix instead"
	}
	return "example: " + l.example
}

// loops tells whether there are any.
func loops(a *ast.AST) (found bool) {
	ast.PostOrderVisit(a.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		found = found || e.Kind() == ast.ComprehensionKind
	}))
	return found
}
