package tabular

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	textunicode "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

const utf8Mark = "\ufeff"

var (
	utf16LE = textunicode.UTF16(textunicode.LittleEndian, textunicode.IgnoreBOM)
	utf16BE = textunicode.UTF16(textunicode.BigEndian, textunicode.IgnoreBOM)
)

// wideMarks lists the byte order marks of UTF-32 and UTF-16, longest first.
var wideMarks = []struct {
	mark, name string
	encoding   encoding.Encoding
}{
	{"\xff\xfe\x00\x00", "utf-32le", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xfe\xff", "utf-32be", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xff\xfe", "utf-16le", utf16LE},
	{"\xfe\xff", "utf-16be", utf16BE},
}

// detectEncoding sets the encoding and removes the byte order mark from the input.
func (t *Table) detectEncoding() error {
	head, err := io.ReadAll(io.NewSectionReader(t.input, 0, 512))
	if err != nil {
		return err
	}
	cutMark := func(mark string) bool {
		if !bytes.HasPrefix(head, []byte(mark)) {
			return false
		}
		t.input = io.NewSectionReader(t.input, int64(len(mark)), t.input.Size()-int64(len(mark)))
		return true
	}
	for _, m := range wideMarks {
		if cutMark(m.mark) {
			t.Encoding, t.encoding = m.name, m.encoding
			return nil
		}
	}
	marked := cutMark(utf8Mark)
	if label := t.options.Encoding; label != "" {
		if t.encoding, err = htmlindex.Get(label); err != nil {
			return errorAt(0, "unknown encoding %q; use a name such as utf-8, utf-16le, windows-1252 or shift_jis", label)
		}
		t.Encoding, err = htmlindex.Name(t.encoding)
		return err
	}
	var zeros [2]int // ASCII in UTF-16 has a zero in every other byte
	for i, b := range head {
		if b == 0 {
			zeros[i%2]++
		}
	}
	switch {
	case zeros[1] > len(head)/4 && zeros[0] <= zeros[1]/8:
		t.Encoding, t.encoding = "utf-16le", utf16LE
	case zeros[0] > len(head)/4 && zeros[1] <= zeros[0]/8:
		t.Encoding, t.encoding = "utf-16be", utf16BE
	default:
		return t.detectNarrowEncoding(marked)
	}
	return nil
}

// detectNarrowEncoding chooses between UTF-8 and Windows-1252. Almost any bytes are valid Windows-1252, so it accepts
// that encoding only if the result looks like Western European text. isUTF8 is true if a byte order mark says so.
func (t *Table) detectNarrowEncoding(isUTF8 bool) error {
	in := bufio.NewReader(io.NewSectionReader(t.input, 0, t.input.Size()))
	var (
		line, firstInvalid = 1, 0
		example            rune
		recent             [3]rune // the last characters, read as Windows-1252
	)
	for {
		r, size, err := in.ReadRune()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return err
		}
		if r == utf8.RuneError && size == 1 {
			_ = in.UnreadRune()   // cannot fail after ReadRune
			b, _ := in.ReadByte() // the byte is buffered
			if r = charmap.Windows1252.DecodeByte(b); firstInvalid == 0 {
				firstInvalid, example = line, r
			}
		}
		if r == '\r' || r == '\n' && recent[2] != '\r' {
			line++
		}
		isUTF8, recent = isUTF8 || size > 1, [3]rune{recent[1], recent[2], r}
		if firstInvalid > 0 && (isUTF8 || !isWestern(recent)) {
			return errorAt(firstInvalid, "the text is not valid UTF-8, and the file does not look like Windows-1252").
				withRemedy("--encoding", "NAME", "to set the encoding, such as windows-1250, windows-1251, windows-1252, macintosh or shift_jis").
				withRemedy("--encoding", "utf-8", "to treat only the rows with other bytes as invalid")
		}
	}
	if t.Encoding = "utf-8"; firstInvalid > 0 {
		t.Encoding, t.encoding = "windows-1252", charmap.Windows1252
		t.Notes = append(t.Notes, fmt.Sprintf("the file is not UTF-8; as Windows-1252, line %d contains %q (pass --encoding if that is wrong)", firstInvalid, example))
	}
	return nil
}

// isWestern reports whether three consecutive characters are plausible in Western European text. Other encodings, read
// as Windows-1252, produce runs of accented letters and symbols within words.
func isWestern(r [3]rune) bool {
	switch {
	case r[2] == utf8.RuneError, r[2] >= 0x80 && unicode.IsControl(r[2]), min(r[0], r[1], r[2]) >= utf8.RuneSelf:
		return false
	case r[1] < utf8.RuneSelf || !unicode.IsLetter(r[0]) || !unicode.IsLetter(r[2]):
		return true
	}
	return unicode.IsLetter(r[1]) && (!unicode.IsUpper(r[1]) || unicode.IsUpper(r[0]) && unicode.IsUpper(r[2])) || strings.ContainsRune("’‘´–—…·\u00a0\u00ad", r[1])
}
