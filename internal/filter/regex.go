package filter

import (
	"fmt"
	"regexp"
	"regexp/syntax"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"

	"github.com/gesta-db/gesta/internal/base/cost"
)

// literalRegex rejects regular expressions that are not literals. They would have to be compiled for every event, and
// their cost could not be checked in advance.
type literalRegex struct{}

// Name returns the validator's name for the CEL library.
func (literalRegex) Name() string { return "gesta.where.regex" }

// Validate checks every call to matches.
func (literalRegex) Validate(_ *cel.Env, _ cel.ValidatorConfig, a *ast.AST, issues *cel.Issues) {
	root, parseSteps := ast.NavigateAST(a), 0
	for _, call := range ast.MatchDescendants(root, ast.FunctionMatcher(overloads.Matches)) {
		args := call.AsCall().Args()
		if len(args) == 0 {
			continue
		}
		if pattern := args[len(args)-1]; pattern.Kind() != ast.LiteralKind {
			issues.ReportErrorAtID(pattern.ID(), "a regular expression must be a string literal")
		} else if text, ok := pattern.AsLiteral().Value().(string); ok {
			if parseSteps += cost.RegexpParseSteps(text); parseSteps > maxRegexParseSteps {
				issues.ReportErrorAtID(pattern.ID(), "the regular expressions exceed the limit on Unicode classes and ranges; use fewer or narrower character classes")
				return
			}
			if err := checkRegex(text); err != nil {
				issues.ReportErrorAtID(pattern.ID(), "%s", err.Error())
			}
		}
	}
}

func checkRegex(pattern string) error {
	n, err := cost.RegexpSize(pattern)
	if err != nil {
		return err
	}
	if n <= 10*maxRegex { // small enough to compile for an exact count
		n = instructions(pattern)
	}
	if n > maxRegex {
		return fmt.Errorf("the regular expression exceeds the limit: its program has %d instructions, it may have %d; simplify the pattern", n, maxRegex)
	}
	return nil
}

// precompiledRegex replaces a call to matches with one that uses a precompiled pattern and rejects input that would
// exceed the step limit.
var precompiledRegex = &interpreter.RegexOptimization{
	Function: overloads.Matches, RegexIndex: 1,
	Factory: func(call interpreter.InterpretableCall, pattern string) (interpreter.InterpretableCall, error) {
		compiled, err := regexp.Compile(pattern)
		if err != nil {
			return nil, err
		}
		size := instructions(pattern)
		return interpreter.NewCall(call.ID(), call.Function(), call.OverloadID(), call.Args(), func(values ...ref.Val) ref.Val {
			text, ok := values[0].(types.String)
			if !ok {
				return types.NoSuchOverloadErr()
			}
			if regexSteps(len(text), size) > maxSteps {
				abort("a string is too long for its regular expression to be matched within the fixed limit on evaluation steps")
			}
			return types.Bool(compiled.MatchString(string(text)))
		}), nil
	},
}

// charsPerStep is the number of characters that a small regular expression scans in one step.
const charsPerStep = 16

// regexSteps returns the cost of matching a string against a program. Every ten instructions add the base cost again,
// because each instruction may be tried at each character.
func regexSteps(text, instructions int) uint64 {
	return uint64(text) * uint64(1+instructions/10) / charsPerStep
}

// instructions returns the size of a pattern's compiled program. An invalid pattern counts as too large.
func instructions(pattern string) int {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return maxRegex + 1
	}
	program, err := syntax.Compile(parsed.Simplify())
	if err != nil {
		return maxRegex + 1
	}
	return len(program.Inst)
}
