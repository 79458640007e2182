package filter

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"math/big"
	"strings"

	"cel.dev/cel-go/common/types"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/cost"
)

// parse returns an event's payload as maps, lists, strings, numbers and booleans, or CEL's null if it is not JSON.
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
		v, err = decode(jsondata.Value(data)) // retry without a byte-order mark
	}
	if err != nil || v == nil {
		return types.NullValue
	}
	return v
}

// DataAsJSON returns the text of what expressions see as data, or nil if that is null. e is the event that v views.
func DataAsJSON(v *eventwire.View, e *eventwire.Event) ([]byte, error) {
	if v.JSON != nil && !jsondata.IsType(e.ContentType) {
		if doc := v.JSON(v); len(doc) > 0 {
			return doc, nil
		} else if doc != nil {
			return nil, conversionError(v, doc)
		}
	}
	return jsondata.Value(unframed(e.ContentType, e.Data)), nil
}

// frameBytes is the length of the prefix that schema registry clients write before a value: a zero byte and the schema
// ID.
const frameBytes = 5

// unframed returns the part of a payload that may be JSON, or nil if there is none. Ingested Kafka records keep their
// schema registry prefix. Unless the record is declared to be JSON, digits or whitespace after the prefix are not read
// as JSON, because they are also how Avro encodes a small integer or the length of a string.
func unframed(contentType string, data []byte) []byte {
	isJSON := contentType == "" || jsondata.IsType(contentType)
	if len(data) > frameBytes && data[0] == 0 && (isJSON || contentType == jsondata.TypeBytes && strings.IndexByte(`{["tf`, data[frameBytes]) >= 0) {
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

// exactDigits is the number of decimal digits that a double always preserves.
const exactDigits = 15

// longNumber reports whether data contains a run of digits, possibly with a decimal point, that a double might not
// preserve.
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

// numbers replaces every json.Number in v with a numeric value.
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

// maxExactInteger is 2^53, above which doubles cannot represent every integer.
const maxExactInteger = 1 << 53

// maxExactLength limits the length of a number that is parsed exactly, because parsing takes quadratic time.
const maxExactLength = 1000

// number converts a JSON number. Values below 2^53 become doubles. Larger integers become int64 or uint64, even if a
// double could hold them exactly, because a double would also compare equal to neighboring integers. All other values
// become doubles. A double keeps any digits that it cannot represent (see longDouble).
func number(n json.Number) any {
	f, _ := n.Float64()
	if len(n) <= exactDigits && math.Abs(f) < maxExactInteger {
		return f
	}
	if math.Abs(f) < maxExactInteger || math.Abs(f) > 1<<64 || len(n) > maxExactLength {
		return withDigits(f, n.String())
	}
	exact, ok := new(big.Rat).SetString(n.String())
	switch {
	case !ok || !exact.IsInt():
	case exact.Num().IsInt64():
		return exact.Num().Int64()
	case exact.Num().IsUint64():
		return exact.Num().Uint64()
	}
	return withDigits(f, n.String())
}
