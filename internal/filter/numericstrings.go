package filter

import (
	"encoding/json"

	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// binary is the implementation of a binary operator.
type binary = func(a, b ref.Val) ref.Val

// withNumericStrings makes an operator treat a string that holds a number as that number, if the other operand is a
// number or the operator has no meaning for two strings. JSON usually carries decimals and 64-bit integers in strings.
func withNumericStrings(function string, apply binary) binary {
	if function == operators.In {
		return apply
	}
	needsNumbers := function == operators.Subtract || function == operators.Multiply || function == operators.Divide
	return func(a, b ref.Val) ref.Val {
		if needsNumbers || isNumber(a) || isNumber(b) {
			return apply(numberIn(a), numberIn(b))
		}
		return apply(a, b)
	}
}

// numberIn returns the number in a string. It returns any other value unchanged.
func numberIn(v ref.Val) ref.Val {
	text, isText := v.(types.String)
	if !isText || len(text) == 0 || len(text) > maxExactBytes {
		return v
	}
	startsLikeNumber := text[0] == '-' || isDigit(text[0])
	if !startsLikeNumber || !isDigit(text[len(text)-1]) || !json.Valid([]byte(text)) {
		return v
	}
	return exactDouble(string(text))
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }
