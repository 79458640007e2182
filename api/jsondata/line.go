package jsondata

import (
	"bytes"
	"encoding/json"
)

// Value returns a JSON document in a form that can be embedded in other JSON, without surrounding whitespace or a byte
// order mark. It returns nil if data is not JSON.
func Value(data []byte) []byte {
	if !Valid(data) {
		text, err := Parse(data) // handles a byte order mark and UTF-16
		if err != nil {
			return nil
		}
		data = text
	}
	return bytes.TrimSpace(data)
}

// AppendLine appends a JSON document as a single-line value. It uses the result of Value, compacted if it contains line
// breaks. If data is not JSON, it returns dst unchanged and false.
func AppendLine(dst, data []byte) ([]byte, bool) {
	value := Value(data)
	if value == nil || bytes.IndexByte(value, '\n') < 0 && bytes.IndexByte(value, '\r') < 0 {
		return append(dst, value...), value != nil
	}
	line := bytes.NewBuffer(dst)
	err := json.Compact(line, value)
	return line.Bytes(), err == nil
}

// Same reports whether two JSON documents are equal apart from insignificant whitespace, byte order marks and encoding.
// It returns false if either is not JSON.
func Same(a, b []byte) bool {
	x, okX := compact(a)
	y, okY := compact(b)
	return okX && okY && bytes.Equal(x, y)
}

func compact(data []byte) ([]byte, bool) {
	text, err := Parse(data)
	if err != nil {
		return nil, false
	}
	var out bytes.Buffer
	err = json.Compact(&out, text)
	return out.Bytes(), err == nil
}
