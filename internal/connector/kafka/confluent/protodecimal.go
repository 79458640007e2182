package confluent

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/gesta-db/gesta/internal/base/cost"
	"github.com/gesta-db/gesta/internal/connector/kafka/decimal"
)

// decimalType is the message in which Kafka Connect writes decimals. Its ProtoJSON form holds the digits in base64, so
// it is replaced with a JSON number.
const decimalType = "confluent.type.Decimal"

// hasDecimals reports whether a message can contain a decimal. seen ends the recursion for recursive types.
func hasDecimals(d protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) bool {
	if d == nil || seen[d.FullName()] {
		return false
	}
	seen[d.FullName()] = true
	for i := range d.Fields().Len() {
		if hasDecimals(d.Fields().Get(i).Message(), seen) {
			return true
		}
	}
	return d.FullName() == decimalType
}

// convertDecimals applies convert to every decimal in the JSON form of a message.
func convertDecimals(d protoreflect.MessageDescriptor, text []byte, convert func(any) (any, bool)) ([]byte, error) {
	if cost.CheckJSON(text, cost.MaxPayload, "") != nil {
		return nil, errors.New("data has too many elements")
	}
	var doc any
	in := json.NewDecoder(bytes.NewReader(text))
	if in.UseNumber(); !json.Valid(text) || in.Decode(&doc) != nil {
		return nil, errors.New("data is not valid JSON")
	}
	c := decimalConverter{convert: convert}
	if doc = c.message(d, doc); c.failed {
		return nil, fmt.Errorf("data has a decimal that is malformed or has more than %d digits", decimal.MaxDigits)
	}
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	err := e.Encode(doc)
	return bytes.TrimSpace(out.Bytes()), err
}

type decimalConverter struct {
	convert func(any) (any, bool)
	failed  bool
}

func (c *decimalConverter) message(d protoreflect.MessageDescriptor, v any) any {
	if d == nil || v == nil || c.failed {
		return v
	}
	if d.FullName() == decimalType {
		v, ok := c.convert(v)
		c.failed = !ok
		return v
	}
	members, _ := v.(map[string]any)
	for name, value := range members {
		f := d.Fields().ByJSONName(name)
		if f == nil {
			f = d.Fields().ByTextName(name)
		}
		list, _ := value.([]any)
		entries, _ := value.(map[string]any)
		switch {
		case f == nil:
		case f.IsMap():
			for key := range entries {
				entries[key] = c.message(f.MapValue().Message(), entries[key])
			}
		case f.IsList():
			for i := range list {
				list[i] = c.message(f.Message(), list[i])
			}
		default:
			members[name] = c.message(f.Message(), value)
		}
	}
	return v
}

func decimalToNumber(v any) (any, bool) {
	members, _ := v.(map[string]any)
	value, _ := members["value"].(string)
	scale, _ := members["scale"].(json.Number)
	unscaled, valueErr := base64.StdEncoding.DecodeString(value)
	places, scaleErr := scale.Int64()
	text, ok := decimal.Format(unscaled, places)
	return json.Number(text), ok && valueErr == nil && scaleErr == nil
}

// numberToDecimal converts a number, or a string that holds one. It leaves the ProtoJSON form unchanged.
func numberToDecimal(v any) (any, bool) {
	if _, is := v.(map[string]any); is {
		return v, true
	}
	n, scale, ok := decimal.Parse(fmt.Sprint(v))
	if !ok {
		return nil, false
	}
	return map[string]any{"value": decimal.Bytes(n, 0), "precision": len(strings.TrimPrefix(n.String(), "-")), "scale": scale}, true
}
