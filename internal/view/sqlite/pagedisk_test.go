package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/view/pages"
)

// The small cache makes transactions spill, which rewrites frames.
const pageSettings = `pragma journal_mode = wal; pragma synchronous = normal; pragma secure_delete = on;
	pragma wal_autocheckpoint = 0; pragma cache_size = 4; pragma busy_timeout = 0`

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// image has the contents of a database's files, by name.
type image map[string][]byte

var imageNames = []string{"v.db", "v.db-wal", "v.crc"}

func readImage(t testing.TB, dir string, read func(string) ([]byte, error)) image {
	files := image{}
	for _, name := range imageNames {
		data, err := read(filepath.Join(dir, name))
		if !errors.Is(err, fs.ErrNotExist) {
			noError(t, err)
			files[name] = data
		}
	}
	return files
}

// writeTo replaces the contents of a directory, and returns the path of the database.
func (files image) writeTo(t testing.TB, dir string) string {
	noError(t, errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)))
	for name, data := range files {
		noError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	return filepath.Join(dir, "v.db")
}

func (files image) contains(text string) bool {
	return bytes.Contains(files["v.db"], []byte(text)) || bytes.Contains(files["v.db-wal"], []byte(text))
}

// fillRows inserts rows in random order, so that pages are rebalanced. The rows with even IDs contain "secret".
func fillRows(t testing.TB, c *Conn, count int) {
	noError(t, c.Exec("begin; create table t (id integer primary key, text); create index by_text on t (text)"))
	random := rand.New(rand.NewPCG(1, 1))
	for _, id := range random.Perm(count) {
		word := []string{"secret", "public"}[id%2]
		text := fmt.Sprint(random.Uint32(), strings.Repeat(word, 1+random.IntN(60)))
		noError(t, c.Exec("insert into t values (?, ?)", int64(id), text))
	}
	noError(t, c.Exec("insert into t values (-1, ?)", strings.Repeat("long", 3000)))
	noError(t, c.Exec("commit"))
}

// bypassLayer makes a connection use its files like another program.
func bypassLayer(c *Conn) {
	for address, object := range c.objects {
		if f, ok := object.(*pageFile); ok {
			f.File = rawFile{c.tls, address, f.original}
		}
	}
}

// openPaged opens a database and its write-ahead log.
func openPaged(t testing.TB, path string) *Conn {
	t.Helper()
	c, err := Open(path)
	noError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	noError(t, c.Exec(pageSettings+"; select * from sqlite_schema"))
	return c
}

// readRows returns the values of all rows, from both the table and its index.
func readRows(c *Conn) (string, error) {
	var all strings.Builder
	err := c.Query("select text from t order by id; select text from t order by text", func(row *Stmt) error {
		all.Write(row.Column(0).Bytes())
		return nil
	})
	return all.String(), err
}

// mirror keeps the checksums on a simulated disk, and repeats SQLite's writes there.
type mirror struct {
	*crashfs.FS
	t   *testing.T
	dir string
	// before is called before each write, truncation and sync, and can fail it.
	before func() error
}

// newMirror writes a database to a directory, and mirrors the I/O of all connections to it.
func newMirror(t *testing.T, seed uint64, files image) (m *mirror, path string) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	noError(t, err)
	m = &mirror{FS: crashfs.New(seed), t: t, dir: dir, before: func() error { return nil }}
	path = files.writeTo(t, dir)
	noError(t, m.MkdirAll(dir))
	for _, name := range imageNames {
		f, err := m.Create(filepath.Join(dir, name))
		noError(t, err)
		_, err = f.WriteAt(files[name], 0)
		noError(t, errors.Join(err, f.SyncData()))
	}
	for child := path; child != filepath.Dir(child); child = filepath.Dir(child) {
		noError(t, m.SyncDir(filepath.Dir(child)))
	}
	layer, err := pages.Open(m, path)
	noError(t, err)
	databasesMu.Lock()
	defer databasesMu.Unlock()
	databases[path] = &database{path: path, layer: layer, intercept: m.intercept}
	return m, path
}

func (m *mirror) Open(name string) (vfs.File, error) {
	f, err := m.FS.Open(name)
	return mirroredFile{File: f, m: m}, err
}

func (m *mirror) intercept(name string, original pages.File) pages.File {
	f, err := m.FS.Open(name)
	noError(m.t, err)
	return mirroredFile{f, m, original}
}

// mirroredFile is a file of the simulated disk. The original is nil for the checksums.
type mirroredFile struct {
	vfs.File
	m        *mirror
	original pages.File
}

func (f mirroredFile) change(apply func(pages.File) error) error {
	if err := f.m.before(); err != nil {
		return err
	}
	if f.original != nil {
		noError(f.m.t, apply(f.original))
	}
	return apply(f.File)
}

func (f mirroredFile) WriteAt(data []byte, offset int64) (int, error) {
	return len(data), f.change(func(to pages.File) error {
		_, err := to.WriteAt(data, offset)
		return err
	})
}

func (f mirroredFile) Truncate(size int64) error {
	return f.change(func(to pages.File) error { return to.Truncate(size) })
}

func (f mirroredFile) SyncData() error { return f.change(pages.File.SyncData) }
