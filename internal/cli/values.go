package cli

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/gesta-db/gesta/internal/errs"
)

// maxLine bounds a line, and a value of several: the greatest event there can be (16 MiB) in base64, with its envelope.
const maxLine = 32 << 20

// errLongLine is a line over maxLine; the source stands behind it.
var errLongLine = errs.New(errs.TooLarge, "the line exceeds the fixed limit of 32 MiB; if it is a JSON array, put each event on its own line with jq -c '.[]'").With("limit", "line")

// wrongValue is what is wrong with one value alone: the source goes on behind it.
type wrongValue struct{ error }

func (w wrongValue) Unwrap() error { return w.error }

// line is one of a source, without its end.
type line struct {
	text   []byte
	long   bool // over maxLine, and passed over
	hashed bool
}

// next gives the next value that is not blank; it is the caller's to keep. A value stands on a line of its own, or on
// several; values may follow each other on a line, with commas between, and in a list. What does not begin like an
// object is given up to the line's end. The error is io.EOF, a wrongValue, or what ended the source.
func (s *lineSource) next() ([]byte, error) {
	for {
		rest, err := s.rest()
		if err != nil {
			return nil, err
		}
		s.line = s.done + 1
		switch {
		case s.ahead[0].long:
			s.pass()
			return nil, wrongValue{errLongLine}
		case len(rest) == 0, s.indent != nil && !bytes.HasPrefix(s.ahead[0].text, s.indent):
			s.pass()
		case rest[0] == ',' || s.inside && rest[0] == ']':
			s.inside = s.inside && rest[0] == ','
			s.at++
		case beginsList(rest):
			s.inside = true
			s.at++
		default:
			s.indent = nil
			return s.value()
		}
	}
}

// rest is what is left of the first line ahead, without blanks around it.
func (s *lineSource) rest() ([]byte, error) {
	if len(s.ahead) == 0 {
		err := s.readLine()
		if errors.Is(err, io.EOF) && s.inside {
			s.inside, s.line = false, s.done
			return nil, wrongValue{errs.New(errs.Invalid, "unexpected end of file inside a JSON array; the file may be truncated")}
		}
		if err != nil {
			return nil, err
		}
	}
	text := s.ahead[0].text
	rest := bytes.TrimLeft(text[s.at:], " \t\r")
	if joined, found := bytes.CutPrefix(rest, byteOrderMark); found { // a file that was put behind another
		rest = bytes.TrimLeft(joined, " \t\r")
	}
	s.at = len(text) - len(rest)
	return bytes.TrimRight(rest, " \t\r"), nil
}

// beginsList reports whether a list of objects begins, rather than a text in brackets.
func beginsList(rest []byte) bool {
	if rest[0] != '[' {
		return false
	}
	rest = bytes.TrimLeft(rest[1:], " \t\r")
	return len(rest) == 0 || rest[0] == '{' || rest[0] == ']'
}

// value gives the value that begins at the present place. Of one on several lines only the parts stay, without the
// blanks between them.
func (s *lineSource) value() ([]byte, error) {
	first := s.ahead[0].text
	if first[s.at] != '{' {
		return s.give(0, len(first)), nil
	}
	last, end, err := s.span()
	if err != nil {
		return nil, err
	}
	if last == 0 {
		if end == 0 || !mayFollow(first[end:]) {
			end = len(first) // what is wrong with the line is said by who reads it
		}
		return s.give(0, end), nil
	}
	var text bytes.Buffer
	whole := s.joined(last, end)
	if end == 0 || json.Compact(&text, whole) != nil {
		return s.broken(whole)
	}
	s.give(last, end)
	return text.Bytes(), nil
}

// mayFollow reports whether this may stand behind a value on its line.
func mayFollow(rest []byte) bool {
	rest = bytes.TrimLeft(rest, " \t\r")
	return len(rest) == 0 || bytes.IndexByte([]byte(",]{["), rest[0]) >= 0 || bytes.HasPrefix(rest, byteOrderMark)
}

// span finds the line in which the present value ends, and where in it; the end is 0 when the value is found to be
// broken before. It reads on until then, and looks at what it has each time that this has doubled, so that a value
// without end does not take in the rest of the file.
func (s *lineSource) span() (last, end int, err error) {
	var b braces
	size, looked := 0, 0
	for ; ; last++ {
		if last == len(s.ahead) {
			if err := s.readLine(); errors.Is(err, io.EOF) {
				return last - 1, 0, nil
			} else if err != nil {
				return 0, 0, err
			}
		}
		from := 0
		if last == 0 {
			from = s.at
		}
		part := s.ahead[last].text[from:]
		if end := b.scan(part); end > 0 {
			return last, from + end, nil
		}
		size += len(part) + 1
		if b.quoted || s.ahead[last].long || size > maxLine {
			return last, 0, nil
		}
		if size >= 2*looked {
			if looked = size; !isBegun(s.joined(last, 0)) {
				return last, 0, nil
			}
		}
	}
}

// isBegun reports whether more text can make JSON of this.
func isBegun(text []byte) bool {
	err := json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage))
	return errors.Is(err, io.ErrUnexpectedEOF)
}

// braces finds the end of an object or a list that comes in parts.
type braces struct {
	depth           int
	quoted, escaped bool
}

// scan gives the place behind the end, if that is in this part; else 0.
func (b *braces) scan(part []byte) int {
	for i, c := range part {
		switch {
		case b.escaped:
			b.escaped = false
		case b.quoted:
			b.escaped, b.quoted = c == '\\', c != '"'
		case c == '"':
			b.quoted = true
		case c == '{' || c == '[':
			b.depth++
		case c == '}' || c == ']':
			if b.depth--; b.depth == 0 {
				return i + 1
			}
		}
	}
	return 0
}

// joined is the text from the present place up to an end in the last line; 0: the line's.
func (s *lineSource) joined(last, end int) []byte {
	var text []byte
	for i := range s.ahead[:last+1] {
		part := s.ahead[i].text
		if i == last && end > 0 {
			part = part[:end]
		}
		if i == 0 {
			part = part[s.at:]
		} else {
			text = append(text, '\n')
		}
		text = append(text, part...)
	}
	return text
}

// broken passes over the first line of a value on several that is no JSON. The next value is looked for on the lines
// that begin as this one did, since a line that was cut off may have taken in whole ones.
func (s *lineSource) broken(text []byte) ([]byte, error) {
	first := s.ahead[0].text
	s.indent = append(bytes.Clone(first[:len(first)-len(bytes.TrimLeft(first, " \t"))]), '{')
	if bytes.HasPrefix(s.ahead[1].text, s.indent) {
		return s.give(0, len(first)), nil // it was cut off
	}
	s.pass()
	err := json.Unmarshal(text, new(json.RawMessage))
	at := len(text)
	var wrong *json.SyntaxError
	if errors.As(err, &wrong) {
		at = max(0, int(wrong.Offset)-1)
	}
	return nil, wrongValue{errs.New(errs.Invalid, "the JSON value that starts here has a syntax error on line %d: %w", s.line+bytes.Count(text[:at], []byte("\n")), err)}
}

// give takes the text up to an end in one of the lines ahead, and gives what the first line has of it.
func (s *lineSource) give(last, end int) []byte {
	text := s.ahead[0].text[s.at:]
	if last == 0 {
		text = s.ahead[0].text[s.at:end:end]
		s.nth++
	}
	for range last {
		s.pass()
	}
	s.hash()
	s.at = end
	return bytes.TrimRight(text, " \t\r")
}

// pass is done with the first line ahead.
func (s *lineSource) pass() {
	s.hash()
	s.ahead = s.ahead[1:]
	s.done++
	s.at, s.nth = 0, 0
}

func (s *lineSource) hash() {
	if l := &s.ahead[0]; !l.hashed {
		l.hashed = true
		s.prefix.Write(l.text)
		s.prefix.Write([]byte{'\n'})
	}
}

// readLine reads one more line: up to its end, and past it when it is too long.
func (s *lineSource) readLine() error {
	var l line
	for {
		part, err := s.lines.ReadSlice('\n')
		if l.long = l.long || len(l.text)+len(part) > maxLine; !l.long {
			l.text = append(l.text, part...)
		}
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case errors.Is(err, io.EOF) && len(l.text) == 0 && len(part) == 0 && !l.long:
			return io.EOF
		case err != nil && !errors.Is(err, io.EOF):
			return errs.New(errs.Invalid, "%s, after line %d: %w", s.name, s.done+len(s.ahead), err)
		case l.long:
			l.text = nil
		}
		l.text = bytes.TrimRight(l.text, "\r\n")
		s.ahead = append(s.ahead, l)
		return nil
	}
}

// lineID is an id for the latest value when it brings none. It is made of the line's number and of everything in the
// source up to and including the value's last line: the same in every run, from a file or a pipe, zipped or not, also
// when lines were added at the end since; another one for an equal line elsewhere in the file, or behind other lines in
// another file.
func (s *lineSource) lineID() string {
	id := fmt.Sprintf("line-%d-%x", s.line, s.prefix.Sum(nil)[:16])
	if s.nth > 1 {
		id += fmt.Sprintf("-%d", s.nth)
	}
	return id
}
