package cli

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"hash"
	"io"
	"os"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/errs"
)

// lineSource is a file or a pipe of lines, unzipped if it is zipped.
type lineSource struct {
	name  string
	size  int64 // bytes as stored; 0: unknown
	read  atomic.Int64
	close func() error

	zipped bool
	lines  *bufio.Reader
	ahead  []line // read and not yet done with
	done   int    // lines before those

	line   int       // where the latest value begins
	at     int       // in the first line ahead: what stands before it was given
	nth    int       // how many values of the first line ahead were given before the latest
	inside bool      // in a list
	indent []byte    // after a broken value: the next one begins so
	prefix hash.Hash // of everything up to the end of the latest value's last line
}

// openSource opens a file, or standard input for "-".
func (a *app) openSource(name string) (*lineSource, error) {
	if name == "-" {
		return newSource(standardInput, a.In, 0)
	}
	f, err := openFile(name)
	if err != nil {
		return nil, err
	}
	s, err := newSource(name, f, sizeOf(f))
	if err != nil {
		f.Close()
		return nil, err
	}
	s.close = f.Close
	return s, nil
}

// sizeOf gives the size of a plain file; a pipe has none.
func sizeOf(f *os.File) int64 {
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return 0
	}
	return info.Size()
}

// readAhead is small beside most files, so that share is near the truth.
const readAhead = 64 << 10

var (
	gzipMagic     = []byte{0x1f, 0x8b}
	byteOrderMark = []byte{0xef, 0xbb, 0xbf}
)

// unzippers are the programs for what is not unzipped here, by its first bytes.
var unzippers = map[string]string{"\x28\xb5\x2f\xfd": "zstd -dc", "BZh": "bzip2 -dc", "\xfd7zX": "xz -dc", "PK\x03\x04": "unzip -p"}

// newSource looks at the first bytes, not at the name, to see what is zipped, and in which encoding. It waits for them.
func newSource(name string, r io.Reader, size int64) (*lineSource, error) {
	s := &lineSource{name: name, size: size, prefix: sha256.New(), close: func() error { return nil }}
	s.lines = bufio.NewReaderSize(counting{r, &s.read}, readAhead)
	if first, _ := s.lines.Peek(len(gzipMagic)); bytes.Equal(first, gzipMagic) {
		unzipped, err := gzip.NewReader(s.lines)
		if err != nil {
			return nil, errs.New(errs.Invalid, "%s: %w", name, err)
		}
		s.lines, s.zipped = bufio.NewReaderSize(unzipped, readAhead), true
	}
	first, _ := s.lines.Peek(4)
	for magic, program := range unzippers {
		if bytes.HasPrefix(first, []byte(magic)) {
			return nil, withHint(errs.New(errs.Invalid, "%s uses an unsupported compression format", name),
				"decompress it first: "+throughUnzip(program, name)+" | gesta import - …")
		}
	}
	if order := orderOf(first); order != nil {
		s.lines = bufio.NewReaderSize(&utf16Reader{in: s.lines, order: order, name: name}, readAhead)
	}
	if first, _ := s.lines.Peek(len(byteOrderMark)); bytes.Equal(first, byteOrderMark) {
		_, _ = s.lines.Discard(len(byteOrderMark)) // just peeked
	}
	return s, nil
}

// throughUnzip is the command that unzips a source; what came through a pipe has no name.
func throughUnzip(program, name string) string {
	switch {
	case name != standardInput:
		return program + " " + shellWord(name)
	case program == "unzip -p": // it reads no pipe
		return program + " FILE"
	}
	return "… | " + program
}

type counting struct {
	r io.Reader
	n *atomic.Int64
}

func (c counting) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n.Add(int64(n))
	return n, err
}

// share is how much of the source was read; below 0 when its size is unknown.
func (s *lineSource) share() float64 {
	if s.size <= 0 {
		return -1
	}
	return float64(s.read.Load()) / float64(s.size)
}
