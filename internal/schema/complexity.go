package schema

import (
	"encoding/json"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Limits on what a schema can cost to compile. The compilers cannot be interrupted, so their input is measured first.
const (
	maxDocumentDepth = 200
	// maxSubschemas bounds the objects and booleans. The compiler takes time quadratic in the number of subschemas.
	maxSubschemas = 6000
	// maxLocationBytes bounds the total length of the JSON pointers of all values. The compiler builds each of them.
	maxLocationBytes = 4 << 20
	// maxPatternCost bounds the instructions plus the parse steps of all regular expressions.
	maxPatternCost = 1_000_000

	// maxSourceBytes bounds the .proto files of one message, and maxCodeBytes the part that is neither comment, string
	// nor whitespace.
	maxSourceBytes = 4 << 20
	maxCodeBytes   = 512 << 10
	maxSourceDepth = 100
	// maxNameBytes bounds a qualified Protobuf name. Every element stores its own, including the package and all
	// enclosing messages.
	maxNameBytes = 1024
)

// tooComplex returns the too_large error for a schema that exceeds a compile limit. what names the unit of the limit.
func tooComplex(limit int, what, remedy string) error {
	return errs.New(errs.TooLarge, "has more than %d %s, which is a fixed limit; %s", limit, what, remedy).
		With("limit", "schema_complexity")
}

// Complexity accumulates the cost of compiling the JSON Schemas of one resource. It is checked when the resource is
// applied, and not when a stored one is loaded.
type Complexity struct{ subschemas, locationBytes, patternCost int }

// Add accounts for a document, and returns a too_large error if it exceeds a limit. ParseJSON reports invalid JSON.
func (c *Complexity) Add(text []byte) error {
	var doc any
	_ = json.Unmarshal(text, &doc) // it continues after a number that is out of range
	return c.add(doc, 0, 0)
}

// add accounts for a value and its descendants. location is the length of the value's JSON pointer.
func (c *Complexity) add(v any, depth, location int) error {
	if kindOfValue(v)&(isObject|isBool) != 0 {
		c.subschemas++
	}
	switch c.locationBytes += location; {
	case c.subschemas > maxSubschemas:
		return tooComplex(maxSubschemas, "objects and booleans", "share repeated subschemas with $ref")
	case depth > maxDocumentDepth:
		return tooComplex(maxDocumentDepth, "levels of nesting", "move subschemas to $defs")
	case c.locationBytes > maxLocationBytes:
		return tooComplex(maxLocationBytes, "bytes of keyword locations (the JSON Pointer paths within the schema)", "move subschemas to $defs")
	}
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			if err := c.add(element, depth+1, location+2); err != nil {
				return err
			}
		}
	case map[string]any:
		if err := c.addPatterns(v); err != nil {
			return err
		}
		for name, member := range v {
			if err := c.add(member, depth+1, location+1+len(name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// addPatterns accounts for the regular expressions in a subschema's pattern and patternProperties.
func (c *Complexity) addPatterns(object map[string]any) error {
	if text, ok := object["pattern"].(string); ok {
		c.addPattern(text)
	}
	patterns, _ := object["patternProperties"].(map[string]any)
	for text := range patterns {
		c.addPattern(text)
	}
	if c.patternCost > maxPatternCost {
		return tooComplex(maxPatternCost, "instructions in its patterns (compiled regular expressions)", "use maxLength instead of counted repetitions")
	}
	return nil
}

func (c *Complexity) addPattern(text string) {
	m := meter{maxPatternCost - c.patternCost}
	size, _ := m.patternSize(text) // the compiler reports an invalid pattern
	c.patternCost = maxPatternCost - m.remaining + size
}

// sourceComplexity accumulates the cost of compiling a .proto file and its imports.
type sourceComplexity struct{ sourceBytes, codeBytes int }

// add accounts for the text of one .proto file: its size, its nesting and the length of its qualified names. It returns
// a too_large error if that file, or all files so far, exceed a limit.
func (c *sourceComplexity) add(text string) error {
	const remedy = "remove the definitions that the message does not need"
	if c.sourceBytes += len(text); c.sourceBytes > maxSourceBytes {
		return tooComplex(maxSourceBytes, "bytes with its imports", remedy)
	}
	// scopes holds the length of the qualified name at each open bracket, and name that of the current statement.
	scopes, name := []int{0}, 0
	for i := 0; i < len(text); i++ {
		if text[i] <= ' ' {
			continue
		}
		if end := commentEnd(text, i); end > i {
			i, c.codeBytes = end, c.codeBytes+1
			continue
		}
		c.codeBytes++
		switch name++; text[i] {
		case '"', '\'':
			i, name = stringEnd(text, i), 0
		case '{', '[', '(', '<':
			scopes, name = append(scopes, scopes[len(scopes)-1]+name), 0
		case '}', ']', ')', '>':
			scopes, name = scopes[:max(len(scopes)-1, 1)], 0
		case ';', ',', ':':
			name = 0
		}
		switch {
		case c.codeBytes > maxCodeBytes:
			return tooComplex(maxCodeBytes, "bytes of code with its imports, excluding comments and whitespace", remedy)
		case len(scopes) > maxSourceDepth:
			return tooComplex(maxSourceDepth, "levels of nesting", "flatten the definitions")
		case scopes[len(scopes)-1]+name > maxNameBytes:
			return tooComplex(maxNameBytes, "bytes in a qualified name", "use shorter names")
		}
	}
	return nil
}

// commentEnd returns the index of the last byte of the comment that starts at i, or i if none does.
func commentEnd(text string, i int) int {
	var closing string
	switch {
	case strings.HasPrefix(text[i:], "//"):
		closing = "\n"
	case strings.HasPrefix(text[i:], "/*"):
		closing = "*/"
	default:
		return i
	}
	if n := strings.Index(text[i+2:], closing); n >= 0 {
		return i + 1 + n + len(closing)
	}
	return len(text)
}

// stringEnd returns the index of the quote or the newline that ends the string literal starting at i.
func stringEnd(text string, i int) int {
	quote := text[i]
	for i++; i < len(text) && text[i] != quote && text[i] != '\n'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}
