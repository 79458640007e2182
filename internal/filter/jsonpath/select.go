// Package jsonpath evaluates the JSONPaths of Committed's documents: names, indexes, wildcards, descendants, slices,
// unions, and filters with comparisons. Numbers keep their digits, and the members of an object are visited in the order
// of their names, so a result depends only on the document's value.
package jsonpath

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"slices"
)

// The limits of one evaluation. Each descendant segment can multiply the number of matches.
const (
	maxVisits      = 5_000_000
	maxResultBytes = 32 << 20
)

// Path is a parsed path. It is safe for concurrent use.
type Path struct {
	segments []segment
	plural   bool
}

// segment applies its selectors to a value, and optionally to all of its descendants.
type segment struct {
	selectors []selector
	descends  bool
}

// selector returns some of a value's children.
type selector func(e *evaluation, value any) []any

// condition is a filter's test of one value.
type condition func(e *evaluation, value any) bool

// evaluation holds the state of one call of Select.
type evaluation struct {
	root   any
	visits int
}

// IsSingular reports whether the path has at most one match in any document.
func (p *Path) IsSingular() bool { return !p.plural }

// Select returns the JSON list of the matches in a document.
func (p *Path) Select(document []byte) ([]byte, error) {
	var e evaluation
	decoder := json.NewDecoder(bytes.NewReader(document))
	decoder.UseNumber()
	if err := decoder.Decode(&e.root); err != nil {
		return nil, err
	}
	matches := p.matches(&e, e.root)
	if e.visits > maxVisits {
		return nil, fmt.Errorf("the path visits more than %d values; make it more specific", maxVisits)
	}
	list := bytes.NewBufferString("[")
	encoder := json.NewEncoder(list)
	encoder.SetEscapeHTML(false)
	for i, match := range matches {
		if i > 0 {
			list.WriteByte(',')
		}
		if err := encoder.Encode(match); err != nil {
			return nil, err
		}
		list.Truncate(list.Len() - len("\n"))
		if list.Len() > maxResultBytes {
			return nil, fmt.Errorf("the matches of the path exceed %d bytes; make it more specific", maxResultBytes)
		}
	}
	return append(list.Bytes(), ']'), nil
}

func (p *Path) matches(e *evaluation, start any) []any {
	values := []any{start}
	for _, s := range p.segments {
		var next []any
		for _, value := range values {
			next = s.appendMatches(next, e, value)
		}
		values = next
	}
	return values
}

func (s segment) appendMatches(to []any, e *evaluation, value any) []any {
	for _, selectFrom := range s.selectors {
		if e.visits > maxVisits {
			return to
		}
		selected := selectFrom(e, value)
		e.visits += 1 + len(selected)
		to = append(to, selected...)
	}
	if s.descends {
		for _, child := range children(e, value) {
			to = s.appendMatches(to, e, child)
		}
	}
	return to
}

// children is the wildcard selector.
func children(_ *evaluation, value any) (all []any) {
	switch value := value.(type) {
	case []any:
		return value
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			all = append(all, value[name])
		}
	}
	return all
}

func byName(name string) selector {
	return func(_ *evaluation, value any) []any {
		object, _ := value.(map[string]any)
		if member, found := object[name]; found {
			return []any{member}
		}
		return nil
	}
}

// fromStart resolves an index, which counts from the end of the list if it is negative.
func fromStart(index int, list []any) int {
	if index < 0 {
		return index + len(list)
	}
	return index
}

func byIndex(index int) selector {
	return func(_ *evaluation, value any) []any {
		list, _ := value.([]any)
		if i := fromStart(index, list); i >= 0 && i < len(list) {
			return list[i : i+1]
		}
		return nil
	}
}

func bySlice(start, end, step int) selector {
	return func(_ *evaluation, value any) (selected []any) {
		list, _ := value.([]any)
		first, limit := fromStart(start, list), fromStart(end, list)
		for i := max(first, 0); step > 0 && i < min(limit, len(list)); i += step {
			selected = append(selected, list[i])
		}
		for i := min(first, len(list)-1); step < 0 && i > max(limit, -1); i += step {
			selected = append(selected, list[i])
		}
		return selected
	}
}

func byCondition(test condition) selector {
	return func(e *evaluation, value any) (selected []any) {
		for _, child := range children(e, value) {
			e.visits++
			if test(e, child) {
				selected = append(selected, child)
			}
		}
		return selected
	}
}

// compare applies a comparison operator. Only numbers and strings are ordered, and lists and objects equal nothing.
func compare(a any, operator string, b any) bool {
	switch operator {
	case "!=":
		return !compare(a, "==", b)
	case "<=", ">=":
		return compare(a, operator[:1], b) || compare(a, "==", b)
	}
	want := slices.Index([]string{"<", "==", ">"}, operator) - 1
	switch a := a.(type) {
	case nil, bool:
		return want == 0 && a == b
	case string:
		other, isString := b.(string)
		return isString && cmp.Compare(a, other) == want
	case json.Number:
		other, isNumber := b.(json.Number)
		return isNumber && compareNumbers(a, other) == want
	}
	return false
}

// compareNumbers also distinguishes long integers that round to the same float64.
func compareNumbers(a, b json.Number) int {
	const maxDigits = 100
	x, _ := a.Float64() // infinite if it is out of range
	y, _ := b.Float64()
	if x == y && len(a) <= maxDigits && len(b) <= maxDigits {
		i, aIsInteger := new(big.Int).SetString(string(a), 10)
		j, bIsInteger := new(big.Int).SetString(string(b), 10)
		if aIsInteger && bIsInteger {
			return i.Cmp(j)
		}
	}
	return cmp.Compare(x, y)
}
