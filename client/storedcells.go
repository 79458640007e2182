package client

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"strings"
)

// assignStored is like assign, but passes a json.Unmarshaler the JSON from which the cell was stored. Only a started
// client does so, because other programs may convert the text themselves.
func assignStored(field reflect.Value, cell any) error {
	t := field.Type()
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	pointer := reflect.PointerTo(t)
	if cell == nil || t == rawJSONType || t == reflect.TypeOf(cell) || !unmarshalsJSON(pointer) {
		return assign(field, cell)
	}
	var firstErr error
	for _, data := range storedForms(cell, t.Kind()) {
		err := json.Unmarshal(data, field.Addr().Interface())
		if err == nil {
			return nil
		}
		field.SetZero()
		if firstErr == nil {
			firstErr = err
		}
	}
	skipsConversion := t.Kind() == reflect.String && !implements[encoding.TextUnmarshaler](pointer)
	if firstErr != nil && skipsConversion {
		return firstErr
	}
	err := assign(field, cell) // the text may be a number, or the input of UnmarshalText
	if err != nil && firstErr != nil {
		return firstErr
	}
	return err
}

// storedForms returns the JSON values that may have produced a cell, most likely first. It returns none for a cell that
// assign already passes to UnmarshalJSON in the right form.
func storedForms(cell any, target reflect.Kind) [][]byte {
	switch value := cell.(type) {
	case Decimal:
		return [][]byte{[]byte(value), scalarJSON(string(value))}
	case string:
		isDocument := strings.IndexAny(value, "{[") == 0 && json.Valid([]byte(value))
		if isDocument && target != reflect.String { // such as the result of json_object
			return nil
		}
		if strings.HasPrefix(value, `"`) { // perhaps the result of json_quote
			return [][]byte{scalarJSON(value), []byte(value)}
		}
		return [][]byte{scalarJSON(value)}
	case int64:
		return [][]byte{scalarJSON(value)}
	}
	return nil
}

// scalarJSON does not escape HTML, because many implementations of UnmarshalJSON only remove the quotes.
func scalarJSON[T string | int64](v T) []byte {
	var data bytes.Buffer
	encoder := json.NewEncoder(&data)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(v) // these types always have an encoding
	return data.Bytes()
}
