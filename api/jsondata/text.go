package jsondata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

// The byte order marks that identify an encoding.
var (
	bomUTF8    = []byte("\xef\xbb\xbf")
	bomUTF16LE = []byte("\xff\xfe")
	bomUTF16BE = []byte("\xfe\xff")
)

// Text validates text and returns it in UTF-8 without a byte order mark. For UTF-8 input, the result is a slice of
// data.
func Text(data []byte) ([]byte, error) {
	switch {
	case bytes.HasPrefix(data, bomUTF16LE):
		return fromUTF16(data[len(bomUTF16LE):], binary.LittleEndian)
	case bytes.HasPrefix(data, bomUTF16BE):
		return fromUTF16(data[len(bomUTF16BE):], binary.BigEndian)
	}
	text := bytes.TrimPrefix(data, bomUTF8)
	if !utf8.Valid(text) {
		at := firstInvalid(data)
		return nil, fmt.Errorf("is not valid UTF-8: byte %d is 0x%02x; save or send it as UTF-8", at+1, data[at])
	}
	return text, nil
}

func firstInvalid(data []byte) int {
	for i := 0; ; {
		r, n := utf8.DecodeRune(data[i:])
		if r == utf8.RuneError && n == 1 {
			return i
		}
		i += n
	}
}

func fromUTF16(data []byte, order binary.ByteOrder) ([]byte, error) {
	switch {
	case len(data)%2 != 0:
		return nil, errors.New("is not valid UTF-16: the last character is truncated")
	case len(data) >= 2 && order.Uint16(data) == 0:
		return nil, errors.New("is UTF-32, or binary data that begins like UTF-16: save or send it as UTF-8")
	}
	text := make([]byte, 0, len(data)/2+len(data)/8)
	for i := 0; i < len(data); i += 2 {
		r := rune(order.Uint16(data[i:]))
		if utf16.IsSurrogate(r) {
			var second rune
			if i += 2; i < len(data) {
				second = rune(order.Uint16(data[i:]))
			}
			if r = utf16.DecodeRune(r, second); r == utf8.RuneError {
				return nil, fmt.Errorf("is not valid UTF-16: unpaired surrogate at byte %d", i+1)
			}
		}
		text = utf8.AppendRune(text, r)
	}
	return text, nil
}
