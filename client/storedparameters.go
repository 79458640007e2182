package client

import (
	"context"
	"encoding"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"reflect"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"
)

// A column has the JSON of a field, which can differ from what encodeParameter sends for the same value. A started
// client therefore converts such parameters. Other clients only warn, because a program may store float64(x) or int(x),
// and query with x.

// withStoredValues returns a copy of the query whose parameters have the values that JSON stores for them.
func (q Query) withStoredValues() Query {
	q.Params = slices.Clone(q.Params)
	for i, v := range q.Params {
		q.Params[i], _ = storedValue(v)
	}
	q.Named = maps.Clone(q.Named)
	for name, v := range q.Named {
		q.Named[name], _ = storedValue(v)
	}
	return q
}

// warnOfParameters logs, once for each type, the parameters that withStoredValues would change.
func (c *Client) warnOfParameters(ctx context.Context, q Query) {
	for _, v := range q.Params {
		c.warnOfParameter(ctx, v)
	}
	for _, v := range q.Named {
		c.warnOfParameter(ctx, v)
	}
}

func (c *Client) warnOfParameter(ctx context.Context, v any) {
	stored, converted := storedValue(v)
	if !converted {
		return
	}
	sent, err := encodeParameter(v)
	matching, _ := encodeParameter(stored)
	if err != nil || proto.Equal(sent, matching) {
		return
	}
	name := reflect.TypeOf(v).String()
	warning := fmt.Sprintf("a query parameter of the type %s is not sent as JSON stores it, so it may match no rows; "+
		"pass the column's value as a string, int64 or float64, or use the client that Start returns", name)
	c.logWarnings(ctx, name, []string{warning}, []string{"parameter_encoding"})
}

// storedValue returns the plain value that JSON stores for v. It returns v itself if that needs no conversion or has
// no JSON.
func storedValue(v any) (stored any, converted bool) {
	r := reflect.ValueOf(v)
	for r.Kind() == reflect.Pointer {
		r = r.Elem()
	}
	if !r.IsValid() || !hasOwnStoredForm(r) {
		return v, false
	}
	pointer := pointerTo(r).Interface()
	data, err := json.Marshal(pointer)
	if err != nil || isSentAsText(v, data) {
		return v, false
	}
	switch data[0] {
	case '{', '[':
		return json.RawMessage(data), true
	case '"', 't', 'f', 'n':
		var scalar any
		_ = json.Unmarshal(data, &scalar) // Marshal has validated it
		return scalar, true
	}
	return storedNumber(string(data), r.CanFloat()), true
}

// hasOwnStoredForm reports whether the JSON of v can differ from what encodeParameter sends.
func hasOwnStoredForm(v reflect.Value) bool {
	t := v.Type()
	p := reflect.PointerTo(t)
	switch {
	case t == timeType, t == rawJSONType, t == reflect.TypeFor[[]byte]():
		return false
	case marshalsJSON(t):
		return true
	case implements[encoding.TextMarshaler](t) && !marshalsJSON(p):
		return false
	case hasMarshaler(p): // valueCodec.marshal takes the address of a value only if it is not read back otherwise
		return v.CanAddr() || jsonTypeOf(t).unmarshals
	}
	return t.Kind() == reflect.Float32 || isBytes(v)
}

// isSentAsText reports whether v is sent as the text of its JSON, as a big.Int is. A numeric column converts that text.
func isSentAsText(v any, data []byte) bool {
	marshaler, ok := v.(encoding.TextMarshaler)
	if !ok {
		return false
	}
	text, err := marshaler.MarshalText()
	return err == nil && string(text) == string(data)
}

// storedNumber converts a JSON number without losing digits. A whole float stays a float, so that it divides as one.
func storedNumber(text string, isFloat bool) any {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && !isFloat {
		return n
	}
	f, _ := strconv.ParseFloat(text, 64) // an overflow yields an infinity
	shortest, isFinite := new(big.Rat).SetString(strconv.FormatFloat(f, 'g', -1, 64))
	exact, ok := new(big.Rat).SetString(text)
	if isFinite && ok && shortest.Cmp(exact) == 0 {
		return f
	}
	return Decimal(text)
}
