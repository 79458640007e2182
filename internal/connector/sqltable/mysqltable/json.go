package mysqltable

import (
	"bytes"
	"fmt"
	"iter"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/jsonscan"
	"github.com/gesta-db/gesta/internal/connector/sqltext"
)

// maxNesting is MySQL's limit on the nesting of documents.
const maxNesting = 100

// JSONTokens yields the offset and the text of each string, number and structural character of a document.
func JSONTokens(doc []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for i, end := 0, 0; i < len(doc); i = end {
			switch end = i + 1; doc[i] {
			case '"':
				end = min(jsonscan.ClosingQuote(doc, i)+1, len(doc))
			case '-', '0', '1', '2', '3', '4', '5', '6', '7', '8', '9':
				for end < len(doc) && strings.IndexByte("0123456789.eE+-", doc[end]) >= 0 {
					end++
				}
			case '{', '}', '[', ']', ',':
			default:
				continue
			}
			if !yield(i, doc[i:end]) {
				return
			}
		}
	}
}

// jsonStep is the position within one array or object.
type jsonStep struct {
	object bool
	index  int
	// key is the quoted name of the current member, or nil if the next string is a name.
	key []byte
}

// appendJSON appends an expression of MySQL's json type. MySQL's JSON parser converts every fraction to a double, and
// not always to the nearest one. Numbers that it could change are therefore inserted as SQL literals.
func appendJSON(dst, doc []byte) ([]byte, error) {
	const remedy = "; alter the target column to longtext"
	var path []jsonStep
	var assignments []byte
	for _, token := range JSONTokens(doc) {
		top := len(path) - 1
		switch c := token[0]; {
		case c == '{' || c == '[':
			if path = append(path, jsonStep{object: c == '{'}); len(path) > maxNesting {
				return nil, fmt.Errorf("type json cannot store a document with more than %d levels"+remedy, maxNesting)
			}
		case c == '}' || c == ']':
			path = path[:max(top, 0)]
		case c == ',' && top >= 0:
			path[top].index, path[top].key = path[top].index+1, nil
		case c == '"' && top >= 0 && path[top].key == nil:
			path[top].key = token
		case c != '"' && !parsesExactly(token):
			literal, ok := numberLiteral(string(token))
			if !ok {
				return nil, fmt.Errorf("type json cannot store the number %.40s exactly"+remedy, token)
			}
			assignments = fmt.Appendf(assignments, ", %s, %s", AppendString(nil, jsonPath(path)), literal)
		}
	}
	if assignments == nil {
		return append(AppendString(append(dst, "cast("...), doc), " as json)"...), nil
	}
	return append(append(AppendString(append(dst, "json_set("...), doc), assignments...), ')'), nil
}

func jsonPath(steps []jsonStep) []byte {
	path := []byte("$")
	for _, step := range steps {
		if step.object {
			path = append(append(path, '.'), step.key...)
		} else {
			path = fmt.Appendf(path, "[%d]", step.index)
		}
	}
	return path
}

// parsesExactly reports whether MySQL's JSON parser is certain to preserve the digits of a number.
func parsesExactly(number []byte) bool {
	const doubleDigits = 15
	if bytes.ContainsAny(number, "eE") {
		return false
	}
	if bytes.IndexByte(number, '.') >= 0 {
		return len(number) <= doubleDigits+1 && !hasTrailingZeros(string(number))
	}
	if _, err := strconv.ParseInt(string(number), 10, 64); err == nil {
		return true
	}
	_, err := strconv.ParseUint(string(number), 10, 64)
	return err == nil
}

// hasTrailingZeros reports whether a number has zeros that the text of a double would not have.
func hasTrailingZeros(number string) bool {
	return strings.Contains(number, ".") && strings.HasSuffix(number, "0") && !strings.HasSuffix(number, ".0")
}

// numberLiteral returns a double or decimal literal with the value of a number, if there is one.
func numberLiteral(number string) (literal string, ok bool) {
	whole, fraction, _ := strings.Cut(strings.TrimPrefix(number, "-"), ".")
	decimal := sqltext.IsDecimal([]byte(number)) && len(whole)+len(fraction) <= MaxDigits && len(fraction) <= MaxScale
	if f, exact := sqltext.ExactFloat(number, 64); exact && !(decimal && (fraction == "" || hasTrailingZeros(number))) {
		return strconv.FormatFloat(f, 'e', -1, 64), true
	}
	return number, decimal
}

// hasInexactNumber reports whether MySQL's JSON parser could change a number in a document.
func hasInexactNumber(doc []byte) bool {
	for _, token := range JSONTokens(doc) {
		isNumber := token[0] == '-' || ('0' <= token[0] && token[0] <= '9')
		if isNumber && !parsesExactly(token) {
			return true
		}
	}
	return false
}
