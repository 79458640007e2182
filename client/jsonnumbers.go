package client

import (
	"bytes"
	"encoding/json"
	"math/big"
	"reflect"
	"strconv"
	"strings"
)

var numberType = reflect.TypeFor[json.Number]()

// unmarshalExact is json.Unmarshal, except that it does not round an integer in an interface; see exactNumber.
func unmarshalExact(data []byte, into any) error {
	if !hasLongNumber(data) || !json.Valid(data) {
		return json.Unmarshal(data, into)
	}
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	err := d.Decode(into)
	convertNumbers(reflect.ValueOf(into), 0)
	return err
}

// hasLongNumber reports whether data has enough consecutive digits for an integer above 2^53.
func hasLongNumber(data []byte) bool {
	digits := 0
	for _, c := range data {
		if c < '0' || c > '9' {
			digits = 0
		} else if digits++; digits == 16 {
			return true
		}
	}
	return false
}

// convertNumbers applies exactNumber to each json.Number that a decoder has stored in an interface within v.
func convertNumbers(v reflect.Value, depth int) {
	if !v.IsValid() || depth > maxValueDepth || jsonTypeOf(v.Type()).unmarshals {
		return
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		if v.Kind() == reflect.Interface && v.CanSet() && !v.IsNil() && v.Elem().Type() == numberType && v.NumMethod() == 0 {
			v.Set(reflect.ValueOf(exactNumber(v.Elem().String())))
		} else {
			convertNumbers(v.Elem(), depth+1)
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && !isBytes(v); i++ {
			convertNumbers(v.Index(i), depth+1)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			value = pointerTo(value).Elem()
			convertNumbers(value, depth+1)
			v.SetMapIndex(key, value)
		}
	case reflect.Struct:
		for _, f := range jsonTypeOf(v.Type()).fields {
			if f.role == fieldStored {
				convertNumbers(f.of(v), depth+1)
			}
		}
	}
}

// exactNumber returns a JSON number as a float64, unless it is an integer that a float64 would change. That becomes an
// int64, a uint64 or a json.Number.
func exactNumber(text string) any {
	f, err := strconv.ParseFloat(text, 64)
	shortest := strconv.FormatFloat(f, 'f', -1, 64) == text
	if err == nil && (strings.ContainsAny(text, ".eE") || shortest && strconv.FormatFloat(f, 'f', 0, 64) == text) {
		return f
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return n
	}
	if shortest {
		return f
	}
	return json.Number(text)
}

func isNumber(v reflect.Value) bool {
	return v.CanInt() || v.CanUint() || v.CanFloat() || v.Type() == numberType
}

// sameNumber reports whether two numbers of any types are encoded as the same decimal value.
func sameNumber(a, b reflect.Value) bool {
	x, y := encoded(a), encoded(b)
	if bytes.Equal(x, y) {
		return true
	}
	exactX, okX := new(big.Rat).SetString(string(x))
	exactY, okY := new(big.Rat).SetString(string(y))
	return okX && okY && exactX.Cmp(exactY) == 0
}
