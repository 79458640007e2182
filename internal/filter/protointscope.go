package filter

import (
	"iter"
	"strings"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/filter/int64mark"
)

// protoDocument is the other form of a state or an item that may have 64-bit integers. Most expressions never need it.
type protoDocument struct {
	quote  func() []byte
	quoted []byte
	parsed any
}

// protoDocumentOf returns nil unless a state has marks. doc is the state as plain JSON.
func protoDocumentOf(state, doc []byte) *protoDocument {
	marks := int64mark.Of(state)
	if len(marks) == 0 || doc == nil {
		return nil
	}
	return &protoDocument{quote: func() []byte { return int64mark.Quote(doc, marks) }}
}

// quoted returns the document with its 64-bit integers as strings.
func (t *tree) quoted() []byte {
	if t.proto == nil {
		return t.doc
	}
	if t.proto.quoted == nil {
		t.proto.quoted = t.proto.quote()
	}
	return t.proto.quoted
}

// protoValue is like value, but has a protoInt for each 64-bit integer.
func (t *tree) protoValue() any {
	if t.proto == nil {
		return t.value()
	}
	if t.proto.parsed == nil {
		t.proto.parsed = withProtoInts(parse(&eventwire.Event{Data: t.quoted()}), t.value())
	}
	return t.proto.parsed
}

// withProtoInts replaces each string in quoted that is a number in plain.
func withProtoInts(quoted, plain any) any {
	switch quoted := quoted.(type) {
	case string:
		if number := types.DefaultTypeAdapter.NativeToValue(plain); isNumber(number) {
			return protoInt{number, types.String(quoted)}
		}
	case map[string]any:
		members, _ := plain.(map[string]any)
		for name, member := range quoted {
			quoted[name] = withProtoInts(member, members[name])
		}
	case []any:
		elements, _ := plain.([]any)
		for i := range min(len(quoted), len(elements)) {
			quoted[i] = withProtoInts(quoted[i], elements[i])
		}
	}
	return quoted
}

// protoVars provides the variables for a program that accepts protoInts.
type protoVars struct{ *Scope }

// ResolveName returns the value of a variable.
func (v protoVars) ResolveName(name string) (any, bool) {
	switch name {
	case "state":
		return v.state.protoValue(), true
	case "item":
		return v.item.protoValue(), true
	}
	return v.Scope.ResolveName(name)
}

// source returns the text from which paths copy the values of a state or an item.
func (s *Scope) source(t *tree) []byte {
	if s.quotes {
		return t.quoted()
	}
	return t.doc
}

// evalQuoted repeats an evaluation, with the 64-bit integers in its result as strings. The result is None if the state
// has none. It is not charged, because it costs about as much as the first evaluation.
func (s *Scope) evalQuoted(eval func(*Scope) (Result, error)) Result {
	if s.state.proto == nil {
		return Result{}
	}
	usage, quotes := s.Usage, s.quotes
	defer func() { s.Usage, s.quotes = usage, quotes }()
	s.Usage, s.quotes = Usage{}, true
	result, _ := eval(s) // the first evaluation has reported any error
	return result
}

// IsInt64 reports whether the Number that Eval has returned is a 64-bit integer of a Protobuf state.
func (x *Value) IsInt64(s *Scope) bool { return s.evalQuoted(x.evaluate).Kind == Text }

// Items sets the variable item to each element of list, which Eval has returned, and yields its index.
func (x *Value) Items(s *Scope, list Result) iter.Seq[int] {
	return func(yield func(int) bool) {
		var quoted *quotedList
		if s.state.proto != nil {
			quoted = &quotedList{expression: x, scope: s}
		}
		index := 0
		for _, item := range list.Members() {
			s.SetItem(item.AppendJSON(nil))
			if quoted != nil {
				s.item.proto = quoted.element(index, s.item.doc)
			}
			if !yield(index) {
				return
			}
			index++
		}
	}
}

// quotedList evaluates the other form of a list when an item first needs it.
type quotedList struct {
	expression *Value
	scope      *Scope
	elements   [][]byte
	// byContent has the elements by their text without quotes.
	byContent map[string][]byte
}

// element returns the other form of the element doc.
func (l *quotedList) element(index int, doc []byte) *protoDocument {
	return &protoDocument{quote: func() []byte {
		if l.byContent == nil {
			l.evaluate()
		}
		content := withoutQuotes(doc)
		if index < len(l.elements) && withoutQuotes(l.elements[index]) == content {
			return l.elements[index]
		}
		if moved, found := l.byContent[content]; found { // a loop over a map has no fixed order
			return moved
		}
		return doc
	}}
}

func (l *quotedList) evaluate() {
	l.byContent = map[string][]byte{}
	for _, element := range l.scope.evalQuoted(l.expression.evaluate).Members() {
		doc := element.AppendJSON(nil)
		l.elements = append(l.elements, doc)
		l.byContent[withoutQuotes(doc)] = doc
	}
}

func withoutQuotes(doc []byte) string { return strings.ReplaceAll(string(doc), `"`, "") }

// withTexts returns a value with the text of each protoInt in it.
func withTexts(v ref.Val) ref.Val {
	switch v := v.(type) {
	case traits.Mapper:
		entries := map[ref.Val]ref.Val{}
		for it := v.Iterator(); it.HasNext() == types.True; {
			key := it.Next()
			entries[key] = withTexts(v.Get(key))
		}
		return types.NewRefValMap(types.DefaultTypeAdapter, entries)
	case traits.Lister:
		var elements []ref.Val
		for it := v.Iterator(); it.HasNext() == types.True; {
			elements = append(elements, withTexts(it.Next()))
		}
		return types.NewRefValList(types.DefaultTypeAdapter, elements)
	}
	return asText(v)
}
