package filter

import (
	"cel.dev/cel-go/common/containers"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"cel.dev/cel-go/interpreter"
)

// protoInt is a 64-bit integer of a Protobuf state. It acts as its decimal text where it meets text or where only text
// is valid, and otherwise as the number that it would be in an event.
type protoInt struct {
	ref.Val
	text types.String
}

// asNumber returns the number of a protoInt, and any other value unchanged.
func asNumber(v ref.Val) ref.Val {
	if n, ok := v.(protoInt); ok {
		return n.Val
	}
	return v
}

// asText returns the text of a protoInt, and any other value unchanged.
func asText(v ref.Val) ref.Val {
	if n, ok := v.(protoInt); ok {
		return n.text
	}
	return v
}

// operandFor returns v in the form that suits the other operand of an operator.
func operandFor(v, other ref.Val) ref.Val {
	if _, isText := other.(types.String); isText {
		return asText(v)
	}
	return asNumber(v)
}

// keyFor returns v in the form in which a map has it as a key. The keys of a Protobuf map are always text.
func keyFor(v, container ref.Val) ref.Val {
	n, ok := v.(protoInt)
	if !ok {
		return v
	}
	m, isMap := container.(traits.Mapper)
	if isMap && m.Contains(n.Val) != types.True {
		return n.text
	}
	return n.Val
}

// The library lets a value that is a Qualifier perform the lookup in which it is the index.
var _ interpreter.Qualifier = protoInt{}

var qualifiers = interpreter.NewAttributeFactory(containers.DefaultContainer, types.DefaultTypeAdapter, nil)

// ID returns 0, because a value is not part of an expression.
func (protoInt) ID() int64 { return 0 }

// IsOptional returns false, because the language has no optional values.
func (protoInt) IsOptional() bool { return false }

// Qualify returns container[n].
func (n protoInt) Qualify(vars interpreter.Activation, container any) (any, error) {
	q, err := n.qualifier(container)
	if err != nil {
		return nil, err
	}
	return q.Qualify(vars, container)
}

// QualifyIfPresent returns container[n], and reports whether it exists.
func (n protoInt) QualifyIfPresent(vars interpreter.Activation, container any, presenceOnly bool) (any, bool, error) {
	q, err := n.qualifier(container)
	if err != nil {
		return nil, false, err
	}
	return q.QualifyIfPresent(vars, container, presenceOnly)
}

func (n protoInt) qualifier(container any) (interpreter.Qualifier, error) {
	key := keyFor(n, types.DefaultTypeAdapter.NativeToValue(container))
	return qualifiers.NewQualifier(nil, n.ID(), key, false)
}

// protoIntMap is a map literal with the text of each protoInt as its key. The number finds the entry too.
type protoIntMap struct {
	traits.Mapper
	byNumber traits.Mapper
}

// newProtoIntMap converts the value of a map literal.
func newProtoIntMap(literal ref.Val) ref.Val {
	entries, ok := literal.Value().(map[ref.Val]ref.Val)
	if !ok {
		return literal
	}
	withKeys := func(convert func(ref.Val) ref.Val) traits.Mapper {
		converted := make(map[ref.Val]ref.Val, len(entries))
		for key, value := range entries {
			form := convert(key)
			if written, isDuplicate := entries[form]; isDuplicate { // the result must not depend on the map's order
				value = written
			}
			converted[form] = value
		}
		return types.NewRefValMap(types.DefaultTypeAdapter, converted)
	}
	return &protoIntMap{withKeys(asText), withKeys(asNumber)}
}

// Find returns the value of a key.
func (m *protoIntMap) Find(key ref.Val) (ref.Val, bool) {
	if isNumber(key) {
		return m.byNumber.Find(key)
	}
	return m.Mapper.Find(key)
}

// Contains reports whether the map has a key.
func (m *protoIntMap) Contains(key ref.Val) ref.Val {
	_, found := m.Find(key)
	return types.Bool(found)
}
