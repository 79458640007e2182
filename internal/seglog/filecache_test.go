package seglog

import (
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

// TestMissingFileIsCorrupt removes the file of an idle segment. The next read must report corruption, so that the
// segment is replaced.
func TestMissingFileIsCorrupt(t *testing.T) {
	disk := crashfs.New(1)
	l, _ := mustOpen(t, testOptions(disk))
	for term := uint64(1); len(l.Segments()) < 4; term++ {
		mustAppend(t, l, 5, term)
	}
	segments := l.Segments()
	for _, s := range segments[:3] {
		if err := l.Seal(s.First); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join("data/0001", segments[0].Name)
	if err := disk.Remove(path); err != nil {
		t.Fatal(err)
	}
	_, err := l.Entries(1, 2, 1)
	if wantCode(t, err, errs.Corrupt); errs.As(err).Details["file"] != path {
		t.Errorf("the error does not name the file: %v", err)
	}
	if _, err := l.Entries(segments[1].First, segments[1].First+1, 1); err != nil {
		t.Errorf("the next segment: %v", err)
	}
}

// countingFS is a file system that counts open files.
type countingFS struct {
	vfs.FS
	current, peak int
}

func (c *countingFS) Open(name string) (vfs.File, error) {
	f, err := c.FS.Open(name)
	if err != nil {
		return nil, err
	}
	c.current++
	c.peak = max(c.peak, c.current)
	return &countingFile{f, c}, nil
}

type countingFile struct {
	vfs.File
	of *countingFS
}

func (f *countingFile) Close() error {
	f.of.current--
	return f.File.Close()
}

// TestOpenFileLimit opens and verifies a log with more segments than the open file limit.
func TestOpenFileLimit(t *testing.T) {
	disk := &countingFS{FS: crashfs.New(1)}
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	for term := uint64(1); len(l.Segments()) < 20; term++ {
		mustAppend(t, l, 5, term)
	}
	for _, s := range l.Segments()[:19] {
		if err := l.Seal(s.First); err != nil {
			t.Fatal(err)
		}
	}
	last := l.Last()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, o)
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	mustVerify(t, o, last)
	if disk.peak > 4 || disk.current > 0 {
		t.Errorf("%d files were open, and %d still are", disk.peak, disk.current)
	}
}
