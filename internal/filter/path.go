package filter

import (
	"bytes"
	"encoding/json"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/jsonwalk"
)

// path is an expression that only selects a value, such as data.items[0].sku, metadata["actor"] or key.
type path struct {
	variable string
	steps    []step
}

// step selects an object member by name or a list element by index.
type step struct {
	name  string
	index int // -1 to select by name
}

func pathOf(e ast.Expr) (p path, ok bool) {
	switch e.Kind() {
	case ast.IdentKind:
		return path{variable: e.AsIdent()}, isVariable(e.AsIdent())
	case ast.SelectKind:
		if of := e.AsSelect(); !of.IsTestOnly() {
			p, ok = pathOf(of.Operand())
			p.steps = append(p.steps, step{of.FieldName(), -1})
		}
	case ast.CallKind:
		if call := e.AsCall(); call.FunctionName() == operators.Index && call.Args()[1].Kind() == ast.LiteralKind {
			p, ok = pathOf(call.Args()[0])
			switch at := call.Args()[1].AsLiteral().(type) {
			case types.String:
				p.steps = append(p.steps, step{string(at), -1})
			case types.Int:
				p.steps = append(p.steps, step{index: int(at)})
				ok = ok && at >= 0
			default:
				return p, false
			}
		}
	}
	return p, ok
}

// isVariable reports whether an identifier is a variable rather than a type name.
func isVariable(name string) bool {
	for _, v := range variables {
		if v.name == name {
			return true
		}
	}
	return name == "state" || name == "item" || name == "claims" || name == "row"
}

func (p path) eval(s *Scope) (Result, error) {
	switch p.variable {
	case "data":
		doc := s.payload()
		if s.unconvertible != nil {
			return Result{}, s.unconvertible
		}
		return walk(doc, p.steps), nil
	case "state":
		if s.opaque {
			return Result{}, errOpaque
		}
		return walk(s.source(&s.state), p.steps), nil
	case "item", "claims":
		return walk(s.source(&s.item), p.steps), nil
	case "row":
		return s.row.walk(p.steps)
	case "metadata":
		if len(p.steps) == 1 {
			text, present := s.vars.decode().Metadata[p.steps[0].name]
			return optional(text, present && p.steps[0].index < 0), nil
		}
	case "caller":
		if len(p.steps) == 1 {
			text, present := s.vars.caller()[p.steps[0].name]
			return optional(text, present), nil
		}
	case "tags":
		if tags := s.vars.decode().Tags; len(p.steps) == 1 {
			at := p.steps[0].index
			if at < 0 || at >= len(tags) {
				return Result{}, nil
			}
			return optional(tags[at], true), nil
		}
	}
	if len(p.steps) > 0 {
		return Result{}, nil
	}
	v, _ := s.ResolveName(p.variable)
	return resultOf(v.(ref.Val), maxScopeBytes) // every variable except data, state, item and row is a ref.Val
}

func optional(text string, present bool) Result {
	if !present {
		return Result{}
	}
	return Result{Kind: Text, Text: strings.Clone(text)}
}

// walk follows steps through a JSON document. If doc is nil, any step yields no value.
func walk(doc []byte, steps []step) Result {
	for _, to := range steps {
		if to.index >= 0 {
			doc = element(doc, to.index)
		} else {
			doc = member(doc, to.name)
		}
		if doc == nil {
			return Result{}
		}
	}
	return fromJSON(doc)
}

// member returns the value of an object's member. If the name is repeated, the last one wins, as in most JSON parsers.
func member(doc []byte, name string) (found []byte) {
	w, ok := jsonwalk.Object(doc)
	if !ok {
		return nil
	}
	for n, value, more := w.Next(); more; n, value, more = w.Next() {
		if string(n) == name || bytes.IndexByte(n, '\\') >= 0 && string(jsonwalk.UnquoteName(n)) == name {
			found = value
		}
	}
	return found
}

func element(doc []byte, index int) []byte {
	w, ok := jsonwalk.List(doc)
	if !ok {
		return nil
	}
	for value, more := w.Next(); more; value, more = w.Next() {
		if index == 0 {
			return value
		}
		index--
	}
	return nil
}

// fromJSON converts a JSON value to a Result, preserving its text.
func fromJSON(v []byte) Result {
	if len(v) == 0 {
		return Result{Kind: Null}
	}
	switch v[0] {
	case 'n':
		return Result{Kind: Null}
	case 't', 'f':
		return Result{Kind: Bool, Text: string(v)}
	case '"':
		return Result{Kind: Text, Text: string(jsonwalk.Unquote(v))}
	case '{', '[':
		return Result{Kind: JSON, Text: string(v)}
	}
	return Result{Kind: Number, Text: string(v)}
}

// document returns a payload as plain JSON, or nil if it is not JSON.
func document(contentType string, data []byte) []byte {
	if data = unframed(contentType, data); len(data) == 0 {
		return nil
	}
	if json.Valid(data) {
		return bytes.TrimSpace(data)
	}
	return jsondata.Value(data) // handles a byte-order mark and UTF-16
}
