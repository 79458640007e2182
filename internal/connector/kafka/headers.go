package kafka

import (
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"
)

// HeadersName is the metadata entry that preserves a record's non-attribute headers, as an ordered JSON array of [name,
// value] pairs. A value is a string, null, or {"base64": "…"} if it is not valid UTF-8.
const HeadersName = "kafka_headers"

type binary struct {
	Base64 []byte `json:"base64"`
}

// AppendHeader appends a header to a list in the HeadersName format. The list starts empty, and the caller must add the
// closing bracket.
func AppendHeader(list []byte, h *kgo.RecordHeader) []byte {
	if len(list) == 0 {
		list = append(list, '[')
	} else {
		list = append(list, ',')
	}
	list = append(appendJSON(append(list, '['), h.Key), ',')
	switch {
	case h.Value == nil:
		list = append(list, "null"...)
	case utf8.Valid(h.Value):
		list = appendJSON(list, string(h.Value))
	default:
		list = appendJSON(list, binary{h.Value})
	}
	return append(list, ']')
}

func appendJSON(to []byte, v any) []byte {
	text, _ := json.Marshal(v) // encoding strings and bytes cannot fail
	return append(to, text...)
}

// ParseHeaders decodes a list in the HeadersName format and appends the original headers to dst.
func ParseHeaders(dst []kgo.RecordHeader, list string) ([]kgo.RecordHeader, error) {
	var all [][2]json.RawMessage
	if err := json.Unmarshal([]byte(list), &all); err != nil {
		return dst, fmt.Errorf("%s is not a list of headers: %w", HeadersName, err)
	}
	for _, one := range all {
		h, err := parseHeader(one)
		if err != nil {
			return dst, fmt.Errorf("%s contains an invalid header: %w", HeadersName, err)
		}
		dst = append(dst, h)
	}
	return dst, nil
}

func parseHeader(one [2]json.RawMessage) (h kgo.RecordHeader, err error) {
	if err = json.Unmarshal(one[0], &h.Key); err != nil {
		return h, err
	}
	if value := one[1]; len(value) > 0 && value[0] == '{' {
		var b binary
		err = json.Unmarshal(value, &b)
		h.Value = b.Base64
		return h, err
	}
	var text *string
	if err = json.Unmarshal(one[1], &text); err == nil && text != nil {
		h.Value = []byte(*text)
	}
	return h, err
}
