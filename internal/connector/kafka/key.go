package kafka

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

const (
	escape   = '\\'
	nullKey  = `\N`
	hexDigit = "0123456789abcdef"
)

// StreamKey returns the stream key for a record key.
func StreamKey(key []byte, partition int32) string {
	if key == nil {
		return nullKey + strconv.Itoa(int(partition))
	}
	if utf8.Valid(key) && bytes.IndexByte(key, escape) < 0 {
		return string(key)
	}
	var text strings.Builder
	for len(key) > 0 {
		r, size := utf8.DecodeRune(key)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&text, `\x%02x`, key[0])
		case r == escape:
			text.WriteString(`\\`)
		default:
			text.Write(key[:size])
		}
		key = key[size:]
	}
	return text.String()
}

// RecordKey is the inverse of StreamKey. For a stream of keyless records, it returns nil and their partition.
// Otherwise, partition is -1. A key that StreamKey cannot produce, such as one with a single backslash, is returned
// unchanged.
func RecordKey(key string) (record []byte, partition int32) {
	if strings.IndexByte(key, escape) < 0 {
		return []byte(key), -1
	}
	if number, is := strings.CutPrefix(key, nullKey); is {
		if n, err := strconv.ParseInt(number, 10, 32); err == nil && n >= 0 && strconv.FormatInt(n, 10) == number {
			return nil, int32(n)
		}
	}
	record = make([]byte, 0, len(key))
	for i := 0; i < len(key); i++ {
		switch rest := key[i:]; {
		case strings.HasPrefix(rest, `\\`):
			record = append(record, escape)
			i++
		case len(rest) >= 4 && strings.HasPrefix(rest, `\x`) && isHex(rest[2]) && isHex(rest[3]):
			b, _ := strconv.ParseUint(rest[2:4], 16, 8)
			record = append(record, byte(b))
			i += 3
		default:
			record = append(record, key[i])
		}
	}
	if StreamKey(record, -1) != key {
		return []byte(key), -1
	}
	return record, -1
}

func isHex(c byte) bool { return strings.IndexByte(hexDigit, c) >= 0 }
