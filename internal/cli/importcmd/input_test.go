package importcmd

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

type readLine struct {
	number int
	text   string
	id     string
}

func readSource(t *testing.T, content []byte) []readLine {
	t.Helper()
	s, err := newSource("test", bytes.NewReader(content), int64(len(content)))
	if err != nil {
		t.Fatal(err)
	}
	var all []readLine
	for {
		text, err := s.next()
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, readLine{s.line, string(text), s.lineID()})
	}
}

func zipped(t *testing.T, content string) []byte {
	t.Helper()
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	if _, err := z.Write([]byte(content)); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestInputLineNumbers(t *testing.T) {
	got := readSource(t, []byte("\xef\xbb\xbfone\r\n\n  \ntwo\nthree"))
	want := []struct {
		n    int
		text string
	}{{1, "one"}, {4, "two"}, {5, "three"}}
	if len(got) != len(want) {
		t.Fatalf("got %v", got)
	}
	for i, w := range want {
		if got[i].number != w.n || got[i].text != w.text {
			t.Errorf("line %d is %+v, want %+v", i, got[i], w)
		}
	}
}

// Every supported layout and encoding of a file yields the same values.
func TestInputLayouts(t *testing.T) {
	const one, two = `{"a":{"b":[1,"}\"{"]}}`, `{"c":2}`
	const indented = "{\n  \"a\": {\n    \"b\": [1, \"}\\\"{\"]\n  }\n}"
	in16 := func(order binary.AppendByteOrder, mark bool, text string) string {
		var b []byte
		if mark {
			b = order.AppendUint16(b, 0xfeff)
		}
		for _, unit := range utf16.Encode([]rune(text)) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	for name, c := range map[string]struct {
		content string
		lines   []int
	}{
		"a line each":           {one + "\n" + two + "\n", []int{1, 2}},
		"a list":                {"[" + one + "," + two + "]", []int{1, 1}},
		"a list on lines":       {"[\n" + one + ",\r\n" + two + "\r\n]\r\n", []int{2, 3}},
		"an indented list":      {"[\n  " + strings.ReplaceAll(indented, "\n", "\n  ") + ",\n  {\n    \"c\": 2\n  }\n]", []int{2, 7}},
		"indented":              {indented + "\n{\n\t\"c\" : 2\n}\n", []int{1, 6}},
		"joined":                {one + two, []int{1, 1}},
		"joined and indented":   {indented + two, []int{1, 5}},
		"joined with a mark":    {one + "\n\ufeff" + two, []int{1, 2}},
		"joined lists":          {"[" + one + "]\n[" + two + "]", []int{1, 2}},
		"commas without a list": {one + ",\n" + two + ",", []int{1, 2}},
		"UTF-16":                {in16(binary.LittleEndian, true, one+"\r\n"+two+"\r\n"), []int{1, 2}},
		"UTF-16, big end first": {in16(binary.BigEndian, true, one+"\r\n"+two), []int{1, 2}},
		"UTF-16 without a mark": {in16(binary.LittleEndian, false, one+"\n"+two), []int{1, 2}},
	} {
		got := readSource(t, []byte(c.content))
		if len(got) != 2 || got[0].text != one || got[1].text != two || got[0].number != c.lines[0] || got[1].number != c.lines[1] {
			t.Errorf("%s: %+v, want lines %v", name, got, c.lines)
		}
		if len(got) == 2 && got[0].id == got[1].id {
			t.Errorf("%s: two events have the same ID", name)
		}
		if again := readSource(t, []byte(c.content)); !slices.Equal(got, again) {
			t.Errorf("%s: a second run returned %+v", name, again)
		}
	}
}

// A malformed value does not affect its neighbors.
func TestMalformedValuesAreIsolated(t *testing.T) {
	for content, want := range map[string]string{
		"{\"a\":1\n{\"b\":2}\n{\"c\":3}\n":      "1:{\"a\":1 2:{\"b\":2} 3:{\"c\":3}",
		"{\"a\":\n{\"b\":2}\n{\"c\":3}\n":       "1:{\"a\": 2:{\"b\":2} 3:{\"c\":3}",
		"{\"a\":\"x\n{\"b\":2}\n":               "1:{\"a\":\"x 2:{\"b\":2}",
		"{\"a\":1}}\n{\"b\":2}\n":               "1:{\"a\":1}} 2:{\"b\":2}",
		"{\"a\":1} # one\n{\"b\":2}\n":          "1:{\"a\":1} # one 2:{\"b\":2}",
		"{\n  \"a\": 1,\n}\n{\n  \"b\": 2\n}\n": "1:error on line 3 4:{\"b\":2}",
		"[\n  {\"a\":1},\n  {\"b\":2}\n":        "2:{\"a\":1} 3:{\"b\":2} 3:unexpected end of file",
		"[INFO] started\n{\"b\":2}":             "1:[INFO] started 2:{\"b\":2}",
		"{\n  \"a\": 1,\n  \"b\"":               "1:error on line 3",
		"{\"a\":1}\nnonsense\n{\"b\":2}":        "1:{\"a\":1} 2:nonsense 3:{\"b\":2}",
	} {
		s, err := newSource("test", strings.NewReader(content), 0)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for {
			text, err := s.next()
			if errors.Is(err, io.EOF) {
				break
			}
			output := string(text)
			for _, wantText := range []string{"error on line 3", "unexpected end of file"} {
				if err != nil && strings.Contains(err.Error(), wantText) {
					output = wantText
				}
			}
			got = append(got, fmt.Sprintf("%d:%s", s.line, output))
			if len(got) > 9 {
				break
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q\ngot  %v\nwant %s", content, got, want)
		}
	}
}

// Values from an open pipe are returned as soon as they are complete.
func TestPipedValuesAreReturnedImmediately(t *testing.T) {
	in, out := io.Pipe()
	defer in.Close()
	go func() {
		_, _ = io.WriteString(out, "{\n\"a\": 1\n}\n{\"b\":2}\n") // the pipe then stays open
	}()
	s, err := newSource("test", in, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`{"a":1}`, `{"b":2}`} {
		if got, err := s.next(); err != nil || string(got) != want {
			t.Fatalf("%s, %v; want %s", got, err, want)
		}
	}
}

func TestUnsupportedCompressionHint(t *testing.T) {
	for magic, program := range map[string]string{"\x28\xb5\x2f\xfd": "zstd", "BZh91AY": "bzip2", "PK\x03\x04": "unzip"} {
		_, err := newSource("my events", strings.NewReader(magic+"rest"), 0)
		var h command.HintedError
		if errs.CodeOf(err) != errs.Invalid || !errors.As(err, &h) || !strings.Contains(h.Lines[0], program) || !strings.Contains(h.Lines[0], "'my events'") {
			t.Errorf("%q: %v", magic, err)
		}
		if _, err = newSource(command.StandardInput, strings.NewReader(magic+"rest"), 0); !errors.As(err, &h) || strings.Contains(h.Lines[0], command.StandardInput) {
			t.Errorf("%q from a pipe: %q", magic, h.Lines)
		}
	}
}

func TestSourceDecompressesGzip(t *testing.T) {
	content := strings.Repeat("{\"a\":1}\n", 100_000)
	if got := readSource(t, zipped(t, content)); !slices.Equal(got, readSource(t, []byte(content))) {
		t.Error("compressed and plain input yield different lines or IDs")
	}
}

func TestCorruptGzipIsReported(t *testing.T) {
	whole := zipped(t, strings.Repeat("line\n", 10_000))
	s, err := newSource("cut.gz", bytes.NewReader(whole[:len(whole)/2]), 0)
	for err == nil {
		_, err = s.next()
	}
	if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), "cut.gz") {
		t.Errorf("got %v", err)
	}
}

func TestLineIDs(t *testing.T) {
	ids := func(content string) []string {
		var out []string
		for _, l := range readSource(t, []byte(content)) {
			out = append(out, l.id)
		}
		return out
	}
	first := ids("a\na\nb\n")
	if first[0] == first[1] {
		t.Error("two equal lines of a file have the same id")
	}
	if again := ids("a\na\nb\n"); !slices.Equal(first, again) {
		t.Error("a second run yields different IDs")
	}
	if hadEvents := ids("a\na\nb\nc\n"); !slices.Equal(first, hadEvents[:3]) {
		t.Error("a line added at the end changes the ids before it")
	}
	if open := ids("a\na\nb"); !slices.Equal(first, open) {
		t.Error("the final newline changes the IDs")
	}
	if other := ids("x\na\nb\n"); other[1] == first[1] || other[2] == first[2] {
		t.Error("the same line after different content has the same ID")
	}
	for _, id := range first {
		if len(id) > 256 {
			t.Errorf("the id %q is too long", id)
		}
	}
}

func TestLongLineIsSkipped(t *testing.T) {
	content := io.MultiReader(strings.NewReader("a\n"), io.LimitReader(endlessReader{}, maxLine+10), strings.NewReader("\nb\n"))
	s, err := newSource("test", content, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"a", "", "b"} {
		got, err := s.next()
		if long := errors.Is(err, errLongLine); long != (want == "") || string(got) != want {
			t.Fatalf("got %.20q, %v; want %q", got, err, want)
		}
	}
	if s.line != 3 {
		t.Errorf("at line %d", s.line)
	}
}

type endlessReader struct{}

func (endlessReader) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = 'x'
	}
	return len(p), nil
}
