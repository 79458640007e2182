package importcmd

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"hash"
	"io"
	"os"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// lineSource reads the JSON values of an import from a file or pipe. It decompresses gzip and converts UTF-16 if
// necessary.
type lineSource struct {
	name  string
	size  int64       // size as stored, in bytes; 0 if unknown
	file  io.ReaderAt // the input as stored, if size is known
	read  atomic.Int64
	close func() error

	zipped bool
	lines  *bufio.Reader
	ahead  []inputLine // lines that are buffered but not fully consumed
	done   int         // number of lines consumed

	line    int       // line on which the latest value starts
	at      int       // offset of the unconsumed part of ahead[0]
	nth     int       // number of values taken from ahead[0] so far
	inArray bool      // inside a JSON array
	indent  []byte    // after a malformed value, the prefix of the line at which to resume
	prefix  hash.Hash // hash of the input through the latest value's last line
}

// OpenText opens a file, or standard input for "-", and decompresses it and converts it to UTF-8 as an import does.
func OpenText(a *command.App, name string) (text io.Reader, closeFile func() error, err error) {
	s, err := openUndecoded(a, name)
	if err != nil {
		return nil, nil, err
	}
	s.decode()
	return s.lines, s.close, nil
}

// openUndecoded opens a file, or standard input for "-", and decompresses it.
func openUndecoded(a *command.App, name string) (*lineSource, error) {
	if name == "-" {
		return newUndecodedSource(command.StandardInput, a.In, 0)
	}
	f, err := command.OpenFile(name)
	if err != nil {
		return nil, err
	}
	s, err := newUndecodedSource(name, f, sizeOf(f))
	if err != nil {
		f.Close()
		return nil, err
	}
	s.file, s.close = f, f.Close
	return s, nil
}

// sizeOf returns the size of a regular file, or 0 for anything else, such as a pipe.
func sizeOf(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	return info.Size()
}

// readAhead is the buffer size. It is small compared with most files, so that the reported progress is accurate.
const readAhead = 64 << 10

var (
	gzipMagic     = []byte{0x1f, 0x8b}
	oleMagic      = []byte{0xd0, 0xcf, 0x11, 0xe0} // starts an .xls file
	byteOrderMark = []byte{0xef, 0xbb, 0xbf}
)

// decompressors maps the magic bytes of unsupported compression formats to the commands that decompress them.
var decompressors = map[string]string{"\x28\xb5\x2f\xfd": "zstd -dc", "BZh": "bzip2 -dc", "\xfd7zX": "xz -dc", "PK\x03\x04": "unzip -p"}

// newSource detects compression and encoding from the first bytes of r, not from its name. It blocks until those bytes
// are available.
func newSource(name string, r io.Reader, size int64) (*lineSource, error) {
	s, err := newUndecodedSource(name, r, size)
	if err == nil {
		s.decode()
	}
	return s, err
}

// newUndecodedSource is like newSource, but only decompresses the input.
func newUndecodedSource(name string, r io.Reader, size int64) (*lineSource, error) {
	s := &lineSource{name: name, size: size, prefix: sha256.New(), close: func() error { return nil }}
	s.lines = bufio.NewReaderSize(countingReader{r, &s.read}, readAhead)
	if first, _ := s.lines.Peek(len(gzipMagic)); bytes.Equal(first, gzipMagic) {
		unzipped, err := gzip.NewReader(s.lines)
		if err != nil {
			return nil, errs.New(errs.Invalid, "%s: %w", name, err)
		}
		s.lines, s.zipped = bufio.NewReaderSize(unzipped, readAhead), true
	}
	first, _ := s.lines.Peek(4)
	if e := s.extension(); bytes.Equal(first, oleMagic) || bytes.HasPrefix(first, []byte("PK")) && (e == ".xlsx" || e == ".ods") {
		return nil, command.WithHint(errs.New(errs.Invalid, "%s is a workbook, which cannot be imported directly", name), "save the sheet as CSV UTF-8, and import that file")
	}
	for magic, program := range decompressors {
		if bytes.HasPrefix(first, []byte(magic)) {
			return nil, command.WithHint(errs.New(errs.Invalid, "%s uses an unsupported compression format", name),
				"decompress it first: "+decompressCommand(program, name)+" | gesta import - …")
		}
	}
	return s, nil
}

// decode converts the input from UTF-16 if necessary, and removes a byte order mark.
func (s *lineSource) decode() {
	first, _ := s.lines.Peek(4)
	if order := detectUTF16(first); order != nil {
		s.lines = bufio.NewReaderSize(&utf16Reader{in: s.lines, order: order, name: s.name}, readAhead)
	}
	if first, _ := s.lines.Peek(len(byteOrderMark)); bytes.Equal(first, byteOrderMark) {
		_, _ = s.lines.Discard(len(byteOrderMark)) // cannot fail after Peek
	}
}

// decompressCommand returns the shell command that decompresses an input, which may be standard input.
func decompressCommand(program, name string) string {
	switch {
	case name != command.StandardInput:
		return program + " " + usertext.ShellWord(name)
	case program == "unzip -p": // unzip cannot read from a pipe
		return program + " FILE"
	}
	return "… | " + program
}

// countingReader counts the bytes that are read through it, for the progress bar.
type countingReader struct {
	r io.Reader
	n *atomic.Int64
}

func (c countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n.Add(int64(n))
	return n, err
}

// fraction returns how much of the input has been read, from 0 to 1, or -1 if its size is unknown.
func (s *lineSource) fraction() float64 {
	if s.size <= 0 {
		return -1
	}
	return float64(s.read.Load()) / float64(s.size)
}
