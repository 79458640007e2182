package importcmd

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// detectUTF16 returns the byte order of UTF-16 input, or nil if the input is not UTF-16. It checks for a byte order
// mark, and for the zero byte in the leading ASCII character of JSON.
func detectUTF16(first []byte) binary.ByteOrder {
	switch {
	case len(first) < 4 || bytes.Equal(first, []byte{0xff, 0xfe, 0, 0}): // a UTF-32 byte order mark
		return nil
	case first[0] == 0xff && first[1] == 0xfe, first[0] != 0 && first[1] == 0 && first[2] != 0:
		return binary.LittleEndian
	case first[0] == 0xfe && first[1] == 0xff, first[0] == 0 && first[1] != 0 && first[2] == 0:
		return binary.BigEndian
	}
	return nil
}

// utf16Reader converts UTF-16 to UTF-8.
type utf16Reader struct {
	in    *bufio.Reader
	order binary.ByteOrder
	name  string
	out   []byte
}

// Read returns the input that is available, blocking only for the first character.
func (r *utf16Reader) Read(p []byte) (int, error) {
	for len(r.out) == 0 || len(r.out) < len(p) && r.in.Buffered() >= 4 {
		c, err := r.character()
		if err != nil {
			return 0, err
		}
		r.out = utf8.AppendRune(r.out, c)
	}
	n := copy(p, r.out)
	r.out = r.out[:copy(r.out, r.out[n:])]
	return n, nil
}

// character reads one character, which may be a surrogate pair.
func (r *utf16Reader) character() (rune, error) {
	c, err := r.unit()
	if err != nil || !utf16.IsSurrogate(c) {
		return c, err
	}
	second, err := r.unit()
	if c = utf16.DecodeRune(c, second); c == utf8.RuneError && (err == nil || errors.Is(err, io.EOF)) {
		err = errs.New(errs.Invalid, "%s is not valid UTF-16: unpaired surrogate", r.name)
	}
	return c, err
}

// unit reads one 16-bit code unit.
func (r *utf16Reader) unit() (rune, error) {
	var b [2]byte
	_, err := io.ReadFull(r.in, b[:])
	if errors.Is(err, io.ErrUnexpectedEOF) {
		err = errs.New(errs.Invalid, "%s is not valid UTF-16: the last character is truncated", r.name)
	}
	return rune(r.order.Uint16(b[:])), err
}
