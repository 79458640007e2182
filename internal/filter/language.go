package filter

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Limits on expressions. They are not configurable, because hand-written expressions stay far below them.
const (
	// MaxBytes limits the length of an expression, which is parsed for every page of a read.
	MaxBytes = 4 << 10
	// maxNodes limits the size of an expression after macro expansion, and maxNesting its depth. The tree is walked
	// recursively.
	maxNodes   = 4_000
	maxNesting = 64
	// maxLoops limits the nesting of all, exists, map and filter. Each level multiplies the cost by the payload's
	// length.
	maxLoops = 3
	// maxRegex limits the instructions in a regular expression's program. Each may be tried at every character.
	maxRegex = 500
	// maxSteps limits one evaluation. It corresponds to about 50 ms at worst and is enough to iterate over 20,000 list
	// elements.
	maxSteps = 100_000
	// maxScopeSteps and maxScopeBytes bound the work and the output of all values that are computed from one event.
	maxScopeSteps = 20 * maxSteps
	maxScopeBytes = 128 << 20
	// itemSteps is added to maxScopeSteps for each item of an event that is split.
	itemSteps = 200
	// maxRegexParseSteps bounds the work of parsing the regular expressions of one expression.
	maxRegexParseSteps = 200_000
	// maxTime is a backstop for the filter of a read. It does not apply to results that are stored or delivered, which
	// must not depend on the speed of the machine.
	maxTime = time.Second
)

type variable struct {
	name string
	kind *cel.Type
}

// variables lists the event attributes that are available to expressions.
var variables = []variable{
	{"id", cel.StringType}, {"type", cel.StringType}, {"topic", cel.StringType}, {"key", cel.StringType},
	{"source", cel.StringType}, {"content_type", cel.StringType},
	{"revision", cel.IntType}, {"offset", cel.IntType}, {"schema_version", cel.IntType},
	{"time", cel.TimestampType}, {"recorded", cel.TimestampType},
	{"tags", cel.ListType(cel.StringType)}, {"metadata", cel.MapType(cel.StringType, cel.StringType)}, {"data", cel.DynType},
	{"caller", cel.MapType(cel.StringType, cel.StringType)},
}

// Language compiles expressions. It is safe for concurrent use. Creating one takes milliseconds, so callers should
// reuse it.
type Language struct {
	env *cel.Env
	// names lists the variables, member explains how to access their fields, and example is a valid expression. All
	// three appear in error messages.
	names, member, example string
	isForRules             bool
	isForConstraints       bool
}

// New returns the language for event filters.
func New() *Language { return newLanguage(`type == "OrderPlaced" && data.total > 100`) }

func newLanguage(example string, more ...variable) *Language {
	return languageOf(slices.Concat(variables, more), "access payload fields as data.NAME", example)
}

func languageOf(all []variable, member, example string) *Language {
	options := []cel.EnvOption{
		cel.ParserExpressionSizeLimit(MaxBytes), cel.ParserRecursionLimit(maxNesting), cel.ParserErrorRecoveryLimit(4),
		cel.ExpressionNodeLimit(maxNodes), cel.CrossTypeNumericComparisons(true), cel.DefaultUTCTimeZone(true),
		cel.ASTValidators(cel.ValidateTimestampLiterals(), cel.ValidateDurationLiterals(), literalRegex{}),
	}
	options = slices.Concat(options, mixedArithmetic(), declareFunctions())
	var names []string
	for _, v := range all {
		options, names = append(options, cel.Variable(v.name, v.kind)), append(names, v.name)
	}
	env, err := cel.NewEnv(options...)
	if err != nil {
		panic(fmt.Sprintf("cannot create the CEL environment: %v", err)) // unreachable: the options are constant
	}
	return &Language{env: env, names: strings.Join(names, ", "), member: member, example: example}
}

// Compile compiles a filter. The error has the code invalid, or too_large if a limit is exceeded, and its "field"
// detail is "where".
func (l *Language) Compile(text string) (_ *Expression, err error) {
	defer errs.Recover(&err)
	switch {
	case strings.TrimSpace(text) == "":
		return nil, invalid("the expression is empty; omit it to match all events")
	case len(text) > MaxBytes:
		return nil, tooLong(text)
	}
	checked, err := l.check(text)
	if err != nil {
		return nil, err
	}
	if out := checked.OutputType(); !out.IsExactType(cel.BoolType) && !out.IsExactType(cel.DynType) {
		return nil, invalid(fmt.Sprintf("the expression returns type %s, but must return a boolean, for example %s", out, `data.total > 100`))
	}
	program, err := l.env.Program(checked, l.programOptions()...)
	if err != nil {
		return nil, invalid(err.Error())
	}
	return &Expression{text: text, program: program, loops: hasLoops(checked.NativeRep())}, nil
}

func tooLong(text string) error {
	if len(text) <= MaxBytes {
		return nil
	}
	return errs.New(errs.TooLarge, "the expression has %d bytes; it can have at most %d, which is fixed", len(text), MaxBytes).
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

func invalid(reason string) *errs.Error {
	return errs.New(errs.Invalid, "%s", reason).With("field", "where")
}

// maxMessageBytes limits the length of a compiler message, in which the parser may list every expected token.
const maxMessageBytes = 400

// explain converts the first compiler issue into an error with its location and a remedy.
func (l *Language) explain(issues *cel.Issues) error {
	first := issues.Errors()[0]
	message := strings.ReplaceAll(strings.ToValidUTF8(first.Message, "\uFFFD"), " (in container '')", "")
	if len(message) > maxMessageBytes {
		message = strings.ToValidUTF8(message[:maxMessageBytes], "") + "…"
	}
	line, column := max(first.Location.Line(), 1), first.Location.Column()+1
	e := invalid(fmt.Sprintf("line %d, column %d of the expression: %s; %s", line, max(column, 1), strings.TrimSuffix(message, "."), l.advice(message)))
	return e.With("line", fmt.Sprint(line)).With("column", fmt.Sprint(max(column, 1)))
}

func (l *Language) advice(message string) string {
	switch {
	case strings.Contains(message, "undeclared reference to 'state'"):
		return "state is available only to the sink of a subscription that has with_state: true; available variables are " + l.names + "; " + l.member
	case strings.Contains(message, "undeclared reference to 'row'"):
		return "row is available only in the rules of a view; available variables are " + l.names + "; " + l.member
	case strings.Contains(message, "undeclared reference"):
		return "if this is a function, it is not supported; available variables are " + l.names + "; " + l.member + ", and put strings in quotes"
	case strings.Contains(message, "token recognition error at: '="):
		return "use == to compare values"
	case strings.Contains(message, "no matching overload"):
		return "compare values of the same type; put strings in quotes, and write times as timestamp(\"2026-01-01T00:00:00Z\")"
	case strings.Contains(message, "limit"), strings.Contains(message, "exceed"):
		return "simplify the expression, or filter by type, tag or key prefix instead"
	}
	return "example: " + l.example
}

// hasLoops reports whether an expression contains a comprehension.
func hasLoops(a *ast.AST) (found bool) {
	ast.PostOrderVisit(a.Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		found = found || e.Kind() == ast.ComprehensionKind
	}))
	return found
}
