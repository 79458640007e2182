package filter

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"math/big"

	"cel.dev/cel-go/common/types"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/cost"
)

// parse returns an event's payload as maps, lists, strings, float64, int64 and bool, or CEL's null if it is not JSON.
// It must be called during an evaluation, which it aborts if the payload is too large to decode.
func parse(e *eventwire.Event) any {
	data := unframed(e.ContentType, e.Data)
	if len(data) == 0 {
		return types.NullValue
	}
	if cost.CheckJSON(data, cost.MaxPayload, "") != nil {
		abort("the payload has too many elements to decode")
	}
	v, err := decode(data)
	if err != nil {
		v, err = decode(jsondata.Value(data)) // without its byte-order mark
	}
	if err != nil || v == nil {
		return types.NullValue
	}
	return v
}

// frameBytes is what clients of schema registries write before a value: a byte 0 and the schema's number.
const frameBytes = 5

// unframed gives the part of a payload that may be JSON; nil: there is none. Records of Kafka keep what stands before their value.
func unframed(contentType string, data []byte) []byte {
	isJSON := contentType == "" || jsondata.IsType(contentType)
	if len(data) > frameBytes && data[0] == 0 && (isJSON || contentType == jsondata.TypeBytes) {
		return data[frameBytes:]
	}
	if !isJSON {
		return nil
	}
	return data
}

func decode(data []byte) (v any, err error) {
	if !longNumber(data) {
		err = json.Unmarshal(data, &v)
		return v, err
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err = d.Decode(&v); err == nil && d.More() {
		err = errors.New("more than one document")
	}
	if err != nil {
		return nil, err
	}
	return numbers(v), nil
}

// exactDigits is how many digits every double keeps.
const exactDigits = 15

// longNumber reports whether there is a row of digits, perhaps with a point in it, that a double might not keep.
func longNumber(data []byte) bool {
	n := 0
	for _, c := range data {
		switch {
		case c >= '0' && c <= '9':
			if n++; n > exactDigits {
				return true
			}
		case c != '.':
			n = 0
		}
	}
	return false
}

// numbers puts a value of its own in the place of every json.Number.
func numbers(v any) any {
	switch v := v.(type) {
	case json.Number:
		return number(v)
	case map[string]any:
		for name, member := range v {
			v[name] = numbers(member)
		}
	case []any:
		for i, element := range v {
			v[i] = numbers(element)
		}
	}
	return v
}

// exactBelow is 2^53, from where on doubles are not next to each other.
const exactBelow = 1 << 53

// longestExact bounds the digits that are looked at: their cost grows with the square of how many there are.
const longestExact = 1000

// number is a double below 2^53. An integer from there on is an int, or a uint, also when a double would hold it: compared with an int of
// the expression, a double would stand for its neighbours too. What is out of every integer's range is the double nearest to it.
func number(n json.Number) any {
	f, _ := n.Float64()
	if math.Abs(f) < exactBelow || math.Abs(f) > 1<<64 || len(n) > longestExact {
		return f
	}
	exact, ok := new(big.Rat).SetString(n.String())
	switch {
	case !ok || !exact.IsInt():
		return f
	case exact.Num().IsInt64():
		return exact.Num().Int64()
	case exact.Num().IsUint64():
		return exact.Num().Uint64()
	}
	return f
}
