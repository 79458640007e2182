package secretfile

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"unicode/utf16"
)

func TestDecodeText(t *testing.T) {
	for text, want := range map[string]string{
		"Bearer abc123\r\n": "Bearer abc123\r\n", "abc": "abc", "\ufeffab": "ab", "\ufeff": "",
		"\ufeffпароль 🔑\r\n": "пароль 🔑\r\n",
	} {
		encodings := [][]byte{[]byte(text)}
		for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
			for _, units := range []any{utf16.Encode([]rune(text)), []rune(text)} {
				data, _ := binary.Append(nil, order, units)
				encodings = append(encodings, data)
			}
		}
		for _, data := range encodings {
			if got := Decode(data); string(got) != want {
				t.Errorf("Decode(%q) = %q, want %q", data, got, want)
			}
		}
	}
}

func TestDecodeKeepsOtherData(t *testing.T) {
	all := [][]byte{nil, []byte("caf\xe9"), []byte("\xff\xfe\x01\x00\x02\x00"), []byte("\xff\xfea\x00b"), []byte("\xff\xfe\x00\xd8a\x00")}
	random := rand.NewChaCha8([32]byte{})
	for range 1000 {
		key := make([]byte, 16)
		_, _ = random.Read(key)
		all = append(all, key)
	}
	for _, data := range all {
		if got := Decode(data); !bytes.Equal(got, data) {
			t.Errorf("Decode(%q) = %q", data, got)
		}
	}
}
