package sqlite

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"net/url"
	"os"
	"path/filepath"
	"sync"
	"time"

	_ "modernc.org/sqlite" // the driver that is called sqlite

	"github.com/gesta-db/gesta/internal/errs"
)

// settings are given to each connection. The write-ahead log is cut to 64 MiB once it has been copied into the file.
var settings = url.Values{"_txlock": {"immediate"}, "_pragma": {
	"busy_timeout(10000)", "journal_mode(wal)", "journal_size_limit(67108864)", "synchronous(full)",
}}

// Files are those of a folder. Each is opened once, for all that write to it.
type Files struct {
	// Folder is where they lie. It is made when the first file is.
	Folder string

	mu   sync.Mutex
	open map[string]*file
}

// file is one with a single connection for writing: SQLite has one writer at a time.
type file struct {
	*sql.DB
	path  string
	users int
	idle  *time.Timer
	was   os.FileInfo // what the connection has open; only who has the connection looks at it
	// held are subscriptions that write nothing until a channel is closed.
	held sync.Map
}

// hold lets a subscription write nothing until the returned function is called.
func (f *file) hold(sub string) (release func()) {
	over := make(chan struct{})
	f.held.Store(sub, over)
	return func() {
		f.held.CompareAndDelete(sub, over)
		close(over)
	}
}

// await waits while a subscription is held.
func (f *file) await(ctx context.Context, sub string) error {
	over, held := f.held.Load(sub)
	if !held {
		return nil
	}
	select {
	case <-over.(chan struct{}):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// idleAfter is how long nothing is written before the log is emptied.
const idleAfter = 5 * time.Second

func (f *Files) acquire(name string) (*file, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if of := f.open[name]; of != nil {
		of.users++
		return of, nil
	}
	if f.Folder == "" {
		return nil, errs.New(errs.Invalid, "no directory is configured for SQLite files; use the sqlite setting").With("field", "to.sqlite.file")
	}
	if name == "" || name != filepath.Base(name) || name == "." || name == ".." {
		return nil, errs.New(errs.Invalid, "to.sqlite.file is %.80q; it must be a file name without a directory", name).With("field", "to.sqlite.file")
	}
	if err := os.MkdirAll(f.Folder, 0o750); err != nil {
		return nil, errs.New(errs.Unavailable, "cannot create the directory for SQLite files: %w", err)
	}
	of := &file{path: filepath.Join(f.Folder, name), users: 1}
	var err error
	if of.DB, err = sql.Open("sqlite", address(of.path, settings)); err != nil {
		return nil, errs.New(errs.Unavailable, "cannot open %s: %w", of.path, err)
	}
	of.SetMaxOpenConns(1)
	of.idle = time.AfterFunc(idleAfter, of.rest)
	if f.open == nil {
		f.open = map[string]*file{}
	}
	f.open[name] = of
	return of, nil
}

// address names a file whatever characters are in its path. A misspelt column in double quotes is an error, not a text.
func address(path string, options url.Values) string {
	options.Set("_dqs", "0")
	return "file:" + (&url.URL{Path: filepath.ToSlash(path)}).EscapedPath() + "?" + options.Encode()
}

// rest copies the log into the file and empties it. Where somebody reads or writes, the next time will do.
func (f *file) rest() {
	defer errs.Contain(context.Background()) // the file belongs to no single subscription
	_, _ = f.Exec("pragma wal_checkpoint(truncate)")
}

// look ends the connection when somebody has removed or replaced the file that the path names: it would go on writing into the old one, which
// nobody sees any more.
func (f *file) look(ctx context.Context) error {
	c, err := f.Conn(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	now, err := os.Stat(f.path)
	if f.was == nil {
		f.was = now
	}
	if err != nil || !os.SameFile(f.was, now) {
		f.was = nil
		_ = c.Raw(func(any) error { return driver.ErrBadConn })
	}
	return nil
}

func (f *Files) leave(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	of := f.open[name]
	if of.users--; of.users == 0 {
		delete(f.open, name)
		of.idle.Stop()
		_ = of.Close() // everything is committed
	}
}

// Reader opens a file for reading, for a program that has the node inside. It must be closed before the node is.
func (f *Files) Reader(name string) (*sql.DB, error) {
	return sql.Open("sqlite", address(filepath.Join(f.Folder, name), url.Values{"mode": {"ro"}, "_pragma": {"busy_timeout(10000)"}}))
}

// Size is what the files and their logs take on the disk.
func (f *Files) Size() (bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, of := range f.open {
		for _, part := range []string{"", "-wal", "-shm"} {
			if info, err := os.Stat(of.path + part); err == nil {
				bytes += info.Size()
			}
		}
	}
	return bytes
}
