// Package secretfile reads files that hold secrets, tokens, keys and certificates, in whichever Unicode encoding the
// user's shell or editor has written them. Windows PowerShell 5.1, for example, redirects output as UTF-16.
package secretfile

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"os"
	"slices"
	"unicode"
	"unicode/utf16"
)

// Read returns the decoded contents of a file.
func Read(name string) ([]byte, error) {
	data, err := os.ReadFile(name)
	return Decode(data), err
}

// KeyPair is like tls.LoadX509KeyPair, but decodes the files.
func KeyPair(certFile, keyFile string) (tls.Certificate, error) {
	cert, err := Read(certFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := Read(keyFile)
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}

const byteOrderMark = '\ufeff'

// Decode returns text in UTF-8, without a byte order mark. It converts UTF-16 and UTF-32 if the text has a byte order
// mark and is printable, or is all ASCII. It returns other data unchanged, because a key may be binary.
func Decode(data []byte) []byte {
	for _, width := range []int{4, 2} {
		for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
			text, limit := runes(data, width, order), rune(unicode.MaxASCII)
			if len(text) > 0 && text[0] == byteOrderMark {
				text, limit = text[1:], unicode.MaxRune
			}
			invalid := func(r rune) bool {
				return r > limit || r == unicode.ReplacementChar || !unicode.IsGraphic(r) && !unicode.IsSpace(r)
			}
			if text != nil && !slices.ContainsFunc(text, invalid) {
				return []byte(string(text))
			}
		}
	}
	return bytes.TrimPrefix(data, []byte(string(byteOrderMark)))
}

// runes interprets data as UTF-16 or UTF-32. It returns nil if the length does not fit.
func runes(data []byte, width int, order binary.ByteOrder) (text []rune) {
	if len(data) == 0 || len(data)%width != 0 {
		return nil
	}
	var units []uint16
	for unit := range slices.Chunk(data, width) {
		if width == 4 {
			text = append(text, rune(order.Uint32(unit)))
		} else {
			units = append(units, order.Uint16(unit))
		}
	}
	return append(text, utf16.Decode(units)...)
}
