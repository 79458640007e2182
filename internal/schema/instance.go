package schema

import (
	"encoding/json"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// instance is a JSON value that is being validated.
type instance struct {
	value any
	// names are the sorted property names of an object, and children its values or the items of an array. Both are set
	// by expand.
	names    []string
	children []instance
	// memo holds the outcomes of subschemas that were expensive to apply.
	memo map[*node]outcome
}

// expand fills in names and children, if it has not done so yet.
func (in *instance) expand() {
	if in.children != nil {
		return
	}
	switch v := in.value.(type) {
	case map[string]any:
		in.names, in.children = make([]string, 0, len(v)), make([]instance, len(v))
		for name := range v {
			in.names = append(in.names, name)
		}
		slices.Sort(in.names)
		for i, name := range in.names {
			in.children[i].value = v[name]
		}
	case []any:
		in.children = make([]instance, len(v))
		for i := range v {
			in.children[i].value = v[i]
		}
	}
}

// meter counts the steps of one operation. A step is about 100 ns of work.
type meter struct{ remaining int }

// spend charges n steps and reports whether the operation is still within its limit.
func (m *meter) spend(n int) bool {
	m.remaining -= n
	return m.remaining >= 0
}

// exhausted reports whether the step budget has been exceeded.
func (m *meter) exhausted() bool { return m.remaining < 0 }

// bytesPerStep is how many bytes can be hashed or copied in one step.
const bytesPerStep = 64

// rational returns the exact value of a number.
func (m *meter) rational(n json.Number) *big.Rat {
	r, _ := new(big.Rat).SetString(string(n)) // longNumber has bounded its digits and its exponent
	m.spend(rationalSteps(r))
	return r
}

// rationalSteps returns the cost of one arithmetic operation on r.
func rationalSteps(r *big.Rat) int { return 4 + (r.Num().BitLen()+r.Denom().BitLen())/8 }

// plainInteger reports whether a number is written without a fraction or exponent.
func plainInteger(n json.Number) bool { return !strings.ContainsAny(string(n), ".eE") }

// kindOfValue returns the JSON type of a value. All numbers are isNumber.
func kindOfValue(v any) kinds {
	switch v.(type) {
	case nil:
		return isNull
	case bool:
		return isBool
	case string:
		return isString
	case []any:
		return isArray
	case map[string]any:
		return isObject
	}
	return isNumber
}

// appendKey appends an encoding that two values share if and only if JSON Schema considers them equal.
func (m *meter) appendKey(key []byte, in *instance) []byte {
	if !m.spend(1) {
		return key
	}
	key = append(key, byte(kindOfValue(in.value)))
	switch v := in.value.(type) {
	case bool:
		key = strconv.AppendBool(key, v)
	case string:
		key = m.appendString(key, v)
	case json.Number:
		if plainInteger(v) && v != "-0" {
			return m.appendString(key, string(v))
		}
		key = m.appendString(key, m.rational(v).RatString())
	case []any, map[string]any:
		in.expand()
		key = append(strconv.AppendInt(key, int64(len(in.children)), 10), ':')
		for _, name := range in.names {
			key = m.appendString(key, name)
		}
		for i := range in.children {
			key = m.appendKey(key, &in.children[i])
		}
	}
	return key
}

// appendString appends s with a length prefix, for appendKey.
func (m *meter) appendString(key []byte, s string) []byte {
	m.spend(len(s) / bytesPerStep)
	return append(append(strconv.AppendInt(key, int64(len(s)), 10), ':'), s...)
}

// valueSet holds the values of enum or const.
type valueSet struct {
	kinds kinds
	keys  map[string]bool
}

// newValueSet returns the set of the given JSON values, for the enum and const keywords.
func newValueSet(values ...any) valueSet {
	set, unlimited := valueSet{keys: map[string]bool{}}, meter{math.MaxInt}
	for _, v := range values {
		set.kinds |= kindOfValue(v)
		set.keys[string(unlimited.appendKey(nil, &instance{value: v}))] = true
	}
	return set
}

// contains reports whether the set has a value equal to in, and charges the comparison to m.
func (s valueSet) contains(in *instance, m *meter) bool {
	return s.kinds&kindOfValue(in.value) != 0 && s.keys[string(m.appendKey(nil, in))]
}
