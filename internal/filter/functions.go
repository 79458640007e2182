package filter

import (
	"fmt"
	"math/big"
	"strings"
	"unicode"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"github.com/gesta-db/gesta/internal/base/text/stabletext"
)

// function is an addition to CEL's standard library. It can be called as f(x, y) or as x.f(y).
type function struct {
	params   []*cel.Type
	optional int // the number of trailing parameters that can be omitted
	result   *cel.Type
	call     func(args []ref.Val) ref.Val
	// steps returns the cost of a call. Unlike call, it also receives arguments of the wrong type.
	steps func(args []ref.Val) uint64
}

func params(all ...*cel.Type) []*cel.Type { return all }

var functions = map[string]function{
	"round": {params(cel.DynType, cel.IntType), 1, cel.DoubleType, rounding(halfAwayFromZero), roundSteps},
	"floor": {params(cel.DynType, cel.IntType), 1, cel.DoubleType, rounding(roundDown), roundSteps},
	"ceil":  {params(cel.DynType, cel.IntType), 1, cel.DoubleType, rounding(roundUp), roundSteps},
	"abs":   {params(cel.DynType), 0, cel.DoubleType, abs, roundSteps},
	"sum":   {params(cel.ListType(cel.DynType)), 0, cel.DoubleType, sum, sumSteps},

	"lower":      stringFunction(stabletext.ToLower),
	"upper":      stringFunction(stabletext.ToUpper),
	"lowerAscii": stringFunction(onlyASCII(unicode.ToLower)),
	"upperAscii": stringFunction(onlyASCII(unicode.ToUpper)),
	"trim":       stringFunction(strings.TrimSpace),
	"indexOf":    {params(cel.StringType, cel.StringType), 0, cel.IntType, indexOf, scanSteps},
	"substring":  {params(cel.StringType, cel.IntType, cel.IntType), 1, cel.StringType, substring, scanSteps},
	"replace":    {params(cel.StringType, cel.StringType, cel.StringType), 0, cel.StringType, replace, replaceSteps},
	"split":      {params(cel.StringType, cel.StringType), 0, cel.ListType(cel.StringType), split, replaceSteps},
	"join":       {params(cel.ListType(cel.DynType), cel.StringType), 1, cel.StringType, join, joinSteps},

	"base64Decode": {params(cel.DynType), 0, cel.DynType, base64Decode, scanSteps},
	"parseJSON":    {params(cel.StringType), 0, cel.DynType, parseJSON, parseSteps},
}

// declareFunctions declares the functions. Each checks its cost before it runs, because its result can be far larger
// than its arguments.
func declareFunctions() (options []cel.EnvOption) {
	for name, f := range functions {
		binding := cel.FunctionBinding(func(args ...ref.Val) ref.Val {
			if f.steps(args) > maxSteps {
				abort("the arguments of a function are too large for the fixed limit on evaluation steps")
			}
			return f.call(args)
		})
		var overloads []cel.FunctionOpt
		for n := len(f.params) - f.optional; n <= len(f.params); n++ {
			overloads = append(overloads,
				cel.Overload(fmt.Sprint(name, "_", n), f.params[:n], f.result, binding),
				cel.MemberOverload(fmt.Sprint(name, "_member_", n), f.params[:n], f.result, binding))
		}
		options = append(options, cel.Function(name, overloads...))
	}
	return options
}

// maxPlaces limits the number of decimal places to round to.
const maxPlaces = 100

// rounding returns a function that rounds to a number of decimal places. away reports whether a number is rounded away
// from zero, given the nonzero part that truncation would remove, in units of the last place.
func rounding(away func(rest *big.Rat) bool) func([]ref.Val) ref.Val {
	return func(args []ref.Val) ref.Val {
		r, ok := toRat(args[0])
		if !ok {
			return notFinite(args[0])
		}
		places := intAt(args, 1, 0)
		if places < -maxPlaces || places > maxPlaces {
			return types.NewErr("the number of decimal places must be between -%d and %d", maxPlaces, maxPlaces)
		}
		scale, _ := new(big.Rat).SetString(fmt.Sprint("1e", places))
		r.Mul(r, scale)
		whole, rest := new(big.Int).QuoRem(r.Num(), r.Denom(), new(big.Int))
		if rest.Sign() != 0 && away(r.SetFrac(rest, r.Denom())) {
			whole.Add(whole, big.NewInt(int64(rest.Sign())))
		}
		return fromRat(r.Quo(r.SetInt(whole), scale))
	}
}

func halfAwayFromZero(rest *big.Rat) bool { return new(big.Rat).Abs(rest).Cmp(big.NewRat(1, 2)) >= 0 }
func roundDown(rest *big.Rat) bool        { return rest.Sign() < 0 }
func roundUp(rest *big.Rat) bool          { return rest.Sign() > 0 }

func notFinite(v ref.Val) ref.Val {
	if isNumber(v) {
		return types.NewErr("%v is not a finite number", v)
	}
	return types.NoSuchOverloadErr()
}

func roundSteps(args []ref.Val) uint64 {
	places := min(max(intAt(args, 1, 0), -maxPlaces), maxPlaces)
	return 2*ratSteps + digitSteps(args[0]) + uint64(max(places, -places))/2
}

func abs(args []ref.Val) ref.Val {
	r, ok := toRat(args[0])
	if !ok {
		return notFinite(args[0])
	}
	return fromRat(r.Abs(r))
}

func sum(args []ref.Val) ref.Val {
	var total ref.Val = types.Double(0)
	add := arithmetics[operators.Add]
	every(args[0].(traits.Lister), func(element ref.Val) bool {
		total = add.apply(total, asNumber(element))
		return !types.IsError(total)
	})
	return total
}

// sumSteps charges each addition for the longest element, whose digits the total inherits.
func sumSteps(args []ref.Val) uint64 {
	list, ok := args[0].(traits.Lister)
	if !ok || length(list) > maxSteps {
		return length(args[0])
	}
	var longest uint64
	every(list, func(element ref.Val) bool {
		longest = max(longest, digitSteps(element))
		return true
	})
	return length(list) * (1 + 2*longest)
}

// intAt returns an integer argument, or fallback if there is none.
func intAt(args []ref.Val, i int, fallback int64) int64 {
	if i < len(args) {
		if n, ok := args[i].(types.Int); ok {
			return int64(n)
		}
	}
	return fallback
}

// stringAt returns a string argument, or "" if there is none.
func stringAt(args []ref.Val, i int) string {
	if i >= len(args) {
		return ""
	}
	s, _ := args[i].(types.String)
	return string(s)
}

func stringFunction(convert func(string) string) function {
	call := func(args []ref.Val) ref.Val { return types.String(convert(stringAt(args, 0))) }
	return function{params(cel.StringType), 0, cel.StringType, call, scanSteps}
}

func onlyASCII(convert func(rune) rune) func(string) string {
	return func(s string) string {
		converted := []byte(s)
		for i, c := range converted {
			if c < utf8.RuneSelf {
				converted[i] = byte(convert(rune(c)))
			}
		}
		return string(converted)
	}
}

// scanSteps returns the cost of decoding the characters of the first argument.
func scanSteps(args []ref.Val) uint64 { return uint64(len(stringAt(args, 0)) / charsPerStep) }

func indexOf(args []ref.Val) ref.Val {
	before, _, found := strings.Cut(stringAt(args, 0), stringAt(args, 1))
	if !found {
		return types.Int(-1)
	}
	return types.Int(utf8.RuneCountInString(before))
}

// substring selects a range of characters. Positions beyond the end of the string refer to its end.
func substring(args []ref.Val) ref.Val {
	s, start := stringAt(args, 0), intAt(args, 1, 0)
	end := intAt(args, 2, max(start, int64(len(s))))
	if start < 0 || end < start {
		return types.NewErr("the start of a substring must not be negative or after its end")
	}
	s = s[byteOffset(s, start):]
	return types.String(s[:byteOffset(s, end-start)])
}

// byteOffset returns the length in bytes of the first n characters of s.
func byteOffset(s string, n int64) int {
	for at := range s {
		if n--; n < 0 {
			return at
		}
	}
	return len(s)
}

func replace(args []ref.Val) ref.Val {
	return types.String(strings.ReplaceAll(stringAt(args, 0), stringAt(args, 1), stringAt(args, 2)))
}

func split(args []ref.Val) ref.Val {
	return types.NewStringList(types.DefaultTypeAdapter, strings.Split(stringAt(args, 0), stringAt(args, 1)))
}

// replaceSteps charges for each occurrence of the second argument, and for its replacement if there is one.
func replaceSteps(args []ref.Val) uint64 {
	n := uint64(strings.Count(stringAt(args, 0), stringAt(args, 1)))
	return scanSteps(args) + n + n*uint64(len(stringAt(args, 2)))/bytesPerStep
}

func join(args []ref.Val) ref.Val {
	var parts []string
	if !every(args[0].(traits.Lister), func(element ref.Val) bool {
		s, ok := asText(element).(types.String)
		parts = append(parts, string(s))
		return ok
	}) {
		return types.NoSuchOverloadErr()
	}
	return types.String(strings.Join(parts, stringAt(args, 1)))
}

func joinSteps(args []ref.Val) uint64 {
	return weight(args[0], maxSteps+1) + length(args[0])*uint64(len(stringAt(args, 1)))/bytesPerStep
}
