package importcmd

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxLine limits the size of a line or a multi-line value. It fits the largest possible event (16 MiB) in base64, with
// its envelope.
const maxLine = 32 << 20

// errLongLine reports a line that exceeds maxLine. The line is skipped, so reading can continue.
var errLongLine = errs.New(errs.TooLarge, "the line exceeds the fixed limit of 32 MiB; if it is a JSON array, put each event on its own line with jq -c '.[]'").With("limit", "line")

// valueError is an error that affects only one value. Reading can continue after it.
type valueError struct{ error }

func (e valueError) Unwrap() error { return e.error }

// inputLine is one line of input, without its line ending.
type inputLine struct {
	text   []byte
	long   bool // exceeded maxLine and was discarded
	hashed bool // already added to lineSource.prefix, the running hash from which event IDs are derived
}

// next returns the next JSON value, which the caller may retain. A value may occupy one line or several. Values may
// also share a line, be separated by commas, or be elements of an array. Input that does not start like an object is
// returned up to the end of its line. The error is io.EOF, a valueError, or a fatal read error.
func (s *lineSource) next() ([]byte, error) {
	for {
		rest, err := s.rest()
		if err != nil {
			return nil, err
		}
		s.line = s.done + 1
		switch {
		case s.ahead[0].long:
			s.dropLine()
			return nil, valueError{errLongLine}
		case len(rest) == 0, s.indent != nil && !bytes.HasPrefix(s.ahead[0].text, s.indent):
			s.dropLine()
		case rest[0] == ',' || s.inArray && rest[0] == ']':
			s.inArray = s.inArray && rest[0] == ','
			s.at++
		case startsArray(rest):
			s.inArray = true
			s.at++
		default:
			s.indent = nil
			return s.value()
		}
	}
}

// rest returns the unconsumed part of the current line, without surrounding whitespace.
func (s *lineSource) rest() ([]byte, error) {
	if len(s.ahead) == 0 {
		err := s.readLine()
		if errors.Is(err, io.EOF) && s.inArray {
			s.inArray, s.line = false, s.done
			return nil, valueError{errs.New(errs.Invalid, "unexpected end of file inside a JSON array; the file may be truncated")}
		}
		if err != nil {
			return nil, err
		}
	}
	text := s.ahead[0].text
	rest := bytes.TrimLeft(text[s.at:], " \t\r")
	if joined, found := bytes.CutPrefix(rest, byteOrderMark); found { // from a concatenated file
		rest = bytes.TrimLeft(joined, " \t\r")
	}
	s.at = len(text) - len(rest)
	return bytes.TrimRight(rest, " \t\r"), nil
}

// startsArray reports whether rest starts an array of objects, as opposed to other text in brackets.
func startsArray(rest []byte) bool {
	if rest[0] != '[' {
		return false
	}
	rest = bytes.TrimLeft(rest[1:], " \t\r")
	return len(rest) == 0 || rest[0] == '{' || rest[0] == ']'
}

// value returns the value that starts at the current position. A multi-line value is compacted.
func (s *lineSource) value() ([]byte, error) {
	first := s.ahead[0].text
	if first[s.at] != '{' {
		return s.consume(0, len(first)), nil
	}
	last, end, err := s.span()
	if err != nil {
		return nil, err
	}
	if last == 0 {
		if end == 0 || !mayFollow(first[end:]) {
			end = len(first) // let the caller's parser report the error
		}
		return s.consume(0, end), nil
	}
	var text bytes.Buffer
	whole := s.joined(last, end)
	if end == 0 || json.Compact(&text, whole) != nil {
		return s.skipMalformed(whole)
	}
	s.consume(last, end)
	return text.Bytes(), nil
}

// mayFollow reports whether rest can follow a value on the same line.
func mayFollow(rest []byte) bool {
	rest = bytes.TrimLeft(rest, " \t\r")
	return len(rest) == 0 || bytes.IndexByte([]byte(",]{["), rest[0]) >= 0 || bytes.HasPrefix(rest, byteOrderMark)
}

// span reads ahead until the current value ends, and returns the index of its last line and the end offset within that
// line. The offset is 0 if the value is malformed. The syntax is checked each time the buffered size doubles, so that
// an unterminated value does not consume the rest of the file.
func (s *lineSource) span() (last, end int, err error) {
	var b braceScanner
	size, checkedSize := 0, 0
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
		if size >= 2*checkedSize {
			if checkedSize = size; !isJSONPrefix(s.joined(last, 0)) {
				return last, 0, nil
			}
		}
	}
}

// isJSONPrefix reports whether text is an incomplete prefix of a valid JSON value.
func isJSONPrefix(text []byte) bool {
	err := json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage))
	return errors.Is(err, io.ErrUnexpectedEOF)
}

// braceScanner finds the end of a JSON object or array that is supplied in parts.
type braceScanner struct {
	depth           int
	quoted, escaped bool
}

// scan returns the offset just past the end of the value, or 0 if the value does not end in part.
func (b *braceScanner) scan(part []byte) int {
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

// joined returns the text from the current position to offset end in line last. An end of 0 includes the whole line.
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

// skipMalformed consumes the first line of a malformed multi-line value. Reading resumes at the next line that starts
// like that one, because a truncated line may have absorbed complete values that follow it.
func (s *lineSource) skipMalformed(text []byte) ([]byte, error) {
	first := s.ahead[0].text
	s.indent = append(bytes.Clone(first[:len(first)-len(bytes.TrimLeft(first, " \t"))]), '{')
	if bytes.HasPrefix(s.ahead[1].text, s.indent) {
		return s.consume(0, len(first)), nil // the line was truncated
	}
	s.dropLine()
	err := json.Unmarshal(text, new(json.RawMessage))
	at := len(text)
	var wrong *json.SyntaxError
	if errors.As(err, &wrong) {
		at = max(0, int(wrong.Offset)-1)
	}
	return nil, valueError{errs.New(errs.Invalid, "the JSON value that starts here has a syntax error on line %d: %w", s.line+bytes.Count(text[:at], []byte("\n")), err)}
}

// consume advances to offset end in line last, and returns the part of the consumed text that is on the first line.
func (s *lineSource) consume(last, end int) []byte {
	text := s.ahead[0].text[s.at:]
	if last == 0 {
		text = s.ahead[0].text[s.at:end:end]
		s.nth++
	}
	for range last {
		s.dropLine()
	}
	s.hash()
	s.at = end
	return bytes.TrimRight(text, " \t\r")
}

// dropLine finishes the current line and advances to the next.
func (s *lineSource) dropLine() {
	s.hash()
	s.ahead = s.ahead[1:]
	s.done++
	s.at, s.nth = 0, 0
}

// hash adds the current line to the running hash, unless it has already been added.
func (s *lineSource) hash() {
	if l := &s.ahead[0]; !l.hashed {
		l.hashed = true
		s.prefix.Write(l.text)
		s.prefix.Write([]byte{'\n'})
	}
}

// readLine buffers one more line. The contents of an overlong line are discarded.
func (s *lineSource) readLine() error {
	var l inputLine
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

// lineID returns an event ID for the latest value, for use when it has none. The ID is derived from the line number and
// a hash of the input through the value's last line. It is therefore the same on every run, for a file or a pipe,
// compressed or not, and after lines are appended. It differs for an identical line elsewhere in the file, or after
// different lines in another file.
func (s *lineSource) lineID() string {
	id := fmt.Sprintf("line-%d-%x", s.line, s.prefix.Sum(nil)[:16])
	if s.nth > 1 {
		id += fmt.Sprintf("-%d", s.nth)
	}
	return id
}
