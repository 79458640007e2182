package seglog

import (
	"bytes"
	"compress/gzip"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
)

var update = flag.Bool("update", false, "rewrite the golden files; use only before the format's first release")

// goldenLog creates a log that uses every feature of the format.
func goldenLog(t *testing.T) (*crashfs.FS, *Log, []Entry) {
	disk := crashfs.New(1)
	o := testOptions(disk)
	l, _ := mustOpen(t, o)
	for len(l.Segments()) < 3 {
		if err := l.Append(entriesFor(l.Last(), 5, 1+l.Last()/20), l.Last()); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Seal(1); err != nil {
		t.Fatal(err)
	}
	if err := l.Mark(l.Last()); err != nil {
		t.Fatal(err)
	}
	end := l.tail.end
	mustAppend(t, l, 2, 9)
	if err := disk.Flip(l.tail.file.path, end+batchHeader); err != nil {
		t.Fatal(err)
	}
	l, _ = mustOpen(t, o) // writes a truncation marker
	mustAppend(t, l, 1, 10)
	return disk, l, entries(t, l)
}

func entries(t *testing.T, l *Log) []Entry {
	t.Helper()
	all, err := l.Entries(1, l.Last()+1, 1<<40)
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// Format 1 is written byte for byte as in the golden files, and those files open.
func TestGoldenFormat1(t *testing.T) {
	disk, l, want := goldenLog(t)
	dirName := filepath.Join(t.TempDir(), "log")
	if err := os.Mkdir(dirName, 0o750); err != nil {
		t.Fatal(err)
	}
	for _, s := range l.Segments() {
		now, err := disk.Bytes(filepath.Join("data/0001", s.Name))
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join("testdata", "format1", s.Name+".gz")
		if *update {
			writeGolden(t, path, now)
		}
		golden := readGolden(t, path)
		if !bytes.Equal(now, golden) {
			t.Errorf("%s is written differently from format 1: a new format needs a new version", s.Name)
		}
		if err := os.WriteFile(filepath.Join(dirName, s.Name), golden, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o := testOptions(vfs.OS())
	o.Dir = dirName
	opened, rec := mustOpen(t, o)
	checkEntries(t, opened, want)
	if rec.MaxLostIndex == 0 || rec.Commit != 40 {
		t.Errorf("recovery of format 1: %+v", rec)
	}
	if err := opened.Close(); err != nil {
		t.Fatal(err)
	}
	mustVerify(t, o, opened.Last())
}

func writeGolden(t *testing.T, path string, b []byte) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	if _, err := z.Write(b); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, packed.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
}

func readGolden(t *testing.T, path string) []byte {
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(z)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// A compacted segment is written byte for byte as in the golden file, in format 2, and works among format 1 segments.
func TestGoldenFormat2(t *testing.T) {
	disk, l, want := goldenLog(t)
	goldenCompacted(t, disk, l, want, 2, func(e Entry) ([]byte, error) {
		w := WalkRecords(e.Data)
		switch {
		case e.Type != TypeRecords || !w.Next() || e.Index%3 == 2:
			return e.Data, nil
		case e.Index%3 == 1:
			return AppendRecord(nil, testShard, e.Index, w.Kind(), w.Payload()), nil
		}
		return nil, nil
	})
}

// A compacted segment with a sparse footer has format 3.
func TestGoldenFormat3(t *testing.T) {
	disk := crashfs.New(1)
	l, _ := mustOpen(t, testOptions(disk))
	for len(l.Segments()) < 2 {
		i := l.Last() + 1
		if err := l.Append([]Entry{{Index: i, Term: 1, Data: AppendRecord(nil, testShard, i, 2, make([]byte, 500))}}, i-1); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.Seal(1); err != nil {
		t.Fatal(err)
	}
	goldenCompacted(t, disk, l, entries(t, l), 3, func(e Entry) ([]byte, error) { return nil, nil })
}

func goldenCompacted(t *testing.T, disk *crashfs.FS, l *Log, want []Entry, format uint32, keep func(Entry) ([]byte, error)) {
	t.Helper()
	if err := disk.MkdirAll("compact"); err != nil {
		t.Fatal(err)
	}
	made, err := l.Compact(Compaction{First: 1, Generation: 30, To: "compact", Keep: keep})
	if err != nil {
		t.Fatal(err)
	}
	now, err := disk.Bytes(filepath.Join("compact", made.Name))
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join("testdata", fmt.Sprint("format", format), made.Name+".gz")
	if *update {
		writeGolden(t, path, now)
	}
	golden := readGolden(t, path)
	if !bytes.Equal(now, golden) || le.Uint32(golden[8:]) != format {
		t.Errorf("%s is written differently from format %d: a new format needs a new version", made.Name, format)
	}
	dirName := filepath.Join(t.TempDir(), "log")
	if err := os.Mkdir(dirName, 0o750); err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	for i, s := range l.Segments() {
		if i > 0 {
			if golden, err = disk.Bytes(filepath.Join("data/0001", s.Name)); err != nil {
				t.Fatal(err)
			}
		}
		if err := os.WriteFile(filepath.Join(dirName, s.Name), golden, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	o := testOptions(vfs.OS())
	o.Dir = dirName
	opened, _ := mustOpen(t, o)
	for i := range want[:made.Last] {
		if want[i].Data, err = keep(want[i]); err != nil {
			t.Fatal(err)
		}
	}
	for i, e := range entries(t, opened) {
		if e.Index != want[i].Index || e.Term != want[i].Term || !bytes.Equal(e.Data, want[i].Data) {
			t.Errorf("entry %d is %+v, want %+v", i+1, e, want[i])
		}
	}
	if err := opened.Close(); err != nil {
		t.Fatal(err)
	}
}
