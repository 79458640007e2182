package pages

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// hookedFile calls a function once, after the next read or before the next write.
type hookedFile struct {
	vfs.File
	afterRead, beforeWrite func()
	writeError             error // is returned although the write succeeds
}

func callOnce(hook *func()) {
	if call := *hook; call != nil {
		*hook = nil
		call()
	}
}

func (f *hookedFile) ReadAt(data []byte, offset int64) (int, error) {
	defer callOnce(&f.afterRead)
	return f.File.ReadAt(data, offset)
}

func (f *hookedFile) WriteAt(data []byte, offset int64) (int, error) {
	callOnce(&f.beforeWrite)
	n, err := f.File.WriteAt(data, offset)
	return n, errors.Join(err, f.writeError)
}

// cachedFile is the database or the WAL of a layer whose cache has one set. Each of its pages repeats one byte.
type cachedFile struct {
	*testing.T
	*Layer
	memory []byte
	raw    *hookedFile
	query  *Conn
	// writer bypasses the cache.
	writer, reader File
	isLog          bool
}

func newCachedFile(t *testing.T, isLog bool) *cachedFile {
	path := filepath.Join(t.TempDir(), "v.db")
	f := &cachedFile{T: t, memory: make([]byte, ways*PageBytes), isLog: isLog}
	var err error
	f.Layer, err = Open(vfs.OS(), path)
	f.must(err)
	f.SetCache(f.memory)
	wrap := (*Conn).Database
	if isLog {
		wrap, path = (*Conn).Log, f.logPath()
	}
	file, err := vfs.OS().Create(path)
	f.must(err)
	t.Cleanup(func() { f.must(errors.Join(file.Close(), f.Close())) })
	f.raw = &hookedFile{File: file}
	f.query = f.Connect()
	f.query.UseCache()
	f.writer, f.reader = wrap(f.Connect(), f.raw), wrap(f.query, f.raw)
	return f
}

func (f *cachedFile) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *cachedFile) offset(number int64) int64 {
	if f.isLog {
		return frameOffset(number) + frameHeaderBytes
	}
	return number * PageBytes
}

func pageOf(b byte) []byte { return bytes.Repeat([]byte{b}, PageBytes) }

func (f *cachedFile) write(number int64, b byte) {
	_, err := f.writer.WriteAt(pageOf(b), f.offset(number))
	f.must(err)
}

// read reads a page like SQLite.
func (f *cachedFile) read(number int64) ([]byte, error) {
	data := make([]byte, PageBytes)
	if !f.isLog {
		offset, ok := f.query.Pin(number)
		if ok {
			defer f.query.Unpin(offset)
			copy(data, f.memory[offset:])
			return data, nil
		}
	}
	_, err := f.reader.ReadAt(data, f.offset(number))
	return data, err
}

func (f *cachedFile) want(number int64, b byte) {
	f.Helper()
	if data, err := f.read(number); err != nil || !bytes.Equal(data, pageOf(b)) {
		f.Fatalf("page %d starts with %q, with the error %v; want %q", number, data[0], err, b)
	}
}

func (f *cachedFile) wantEmpty() {
	f.Helper()
	for slot := range ways {
		if state := f.cache.Load().states[slot].Load(); state != 0 {
			f.Fatalf("slot %d has the state %#x, want a free one", slot, state)
		}
	}
	if !isZero(f.memory) {
		f.Fatal("the memory of the cache is not zero")
	}
}

func TestCacheFollowsTheFiles(t *testing.T) {
	tests := map[string]func(*cachedFile){
		"a hit reads nothing": func(f *cachedFile) {
			f.want(1, 'a')
			f.raw.afterRead = func() { f.Error("the file was read again") }
			f.want(1, 'a')
		},
		"a write": func(f *cachedFile) {
			f.want(1, 'a')
			f.write(1, 'b')
			f.wantEmpty()
			f.want(1, 'b')
		},
		"a failed write": func(f *cachedFile) {
			f.want(1, 'a')
			f.raw.writeError = io.ErrShortWrite
			_, _ = f.writer.WriteAt(pageOf('b'), f.offset(1))
			f.wantEmpty()
		},
		"a read during a write": func(f *cachedFile) {
			f.raw.beforeWrite = func() { f.want(1, 'a') }
			f.write(1, 'b')
			f.want(1, 'b')
		},
		"a truncation": func(f *cachedFile) {
			f.want(1, 'a')
			f.must(f.writer.Truncate(PageBytes))
			f.wantEmpty()
		},
		"clearing": func(f *cachedFile) {
			f.want(1, 'a')
			f.ClearCache()
			f.wantEmpty()
		},
		"corruption": func(f *cachedFile) {
			_, err := f.raw.WriteAt([]byte{'x'}, f.offset(1)+100)
			f.must(err)
			if _, err := f.read(1); err == nil || f.Corruption() == nil {
				f.Errorf("got %v, want corruption", err)
			}
			f.wantEmpty()
		},
	}
	for name, test := range tests {
		for file, isLog := range map[string]bool{"database": false, "WAL": true} {
			t.Run(name+"/"+file, func(t *testing.T) {
				f := newCachedFile(t, isLog)
				f.write(1, 'a')
				test(f)
			})
		}
	}
}

// The write comes after the verification, which would otherwise reject the old bytes.
func TestWriteDuringAReadIsNotMissed(t *testing.T) {
	f := newCachedFile(t, false)
	f.write(1, 'a')
	f.cache.Load().pin(pageKey(1), func(data []byte) bool {
		intact, err := f.readPage(f.raw, data, 1)
		f.must(err)
		f.write(1, 'b')
		return intact
	})
	f.wantEmpty()
	f.want(1, 'b')
}

func TestPinnedPageIsNeitherEvictedNorChanged(t *testing.T) {
	const pageCount = 4 * ways
	f := newCachedFile(t, false)
	for page := range int64(pageCount) {
		f.write(page, 'A'+byte(page))
	}
	kept, _ := f.query.Pin(0)
	dropped, _ := f.query.Pin(1)
	f.write(1, 'x')
	for page := int64(2); f.Evictions() < 200; page = max(2, (page+1)%pageCount) {
		f.want(page, 'A'+byte(page))
		f.want(1, 'x')
	}
	f.ClearCache()
	if !bytes.HasPrefix(f.memory[kept:], pageOf('A')) || !bytes.HasPrefix(f.memory[dropped:], pageOf('B')) {
		t.Error("a pinned page has changed")
	}
	f.query.Unpin(kept)
	f.query.Unpin(dropped)
	f.wantEmpty()
}

func TestRestartOfTheLogDropsItsFrames(t *testing.T) {
	f := newCachedFile(t, true)
	f.write(1, 'a')
	f.want(1, 'a')
	_, err := f.writer.WriteAt(make([]byte, logHeaderBytes), 0)
	f.must(err)
	f.wantEmpty()
}

func TestReleaseDropsItsPages(t *testing.T) {
	f := newCachedFile(t, false)
	f.write(0, 0)
	f.want(0, 0)
	f.must(f.Release(t.Context(), f.raw, func(_, _ int64) error { return nil }))
	f.wantEmpty()
}
