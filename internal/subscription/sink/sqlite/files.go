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

	_ "modernc.org/sqlite" // registers the "sqlite" driver

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// busyTimeout is the pragma that sets how long a connection waits for a lock.
const busyTimeout = "busy_timeout(10000)"

// settings applies to each connection. The write-ahead log is truncated to 64 MiB after it has been checkpointed.
var settings = url.Values{"_txlock": {"immediate"}, "_pragma": {
	busyTimeout, "journal_mode(wal)", "journal_size_limit(67108864)", "synchronous(full)",
}}

// Files manages the SQLite files in a directory. Each file is opened once and shared by all its writers.
type Files struct {
	// Dir is the directory. It is created together with the first file.
	Dir string

	open sqlsink.Pools[*file]
}

// file is an open database with a single connection, because SQLite allows one writer at a time.
type file struct {
	*sql.DB
	name, path string
	idle       *time.Timer
	purger     *purger
	opened     os.FileInfo // the file that the connection has open; guarded by holding the connection
	// held maps each blocked subscription to a channel that is closed when it may write again.
	held sync.Map
}

// hold blocks a subscription's writes until the returned function is called.
func (f *file) hold(sub string) (release func()) {
	released := make(chan struct{})
	f.held.Store(sub, released)
	return func() {
		f.held.CompareAndDelete(sub, released)
		close(released)
	}
}

// await waits while a subscription is blocked by hold.
func (f *file) await(ctx context.Context, sub string) error {
	released, held := f.held.Load(sub)
	if !held {
		return nil
	}
	select {
	case <-released.(chan struct{}):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// idleTimeout is the time without writes after which the write-ahead log is truncated.
const idleTimeout = 5 * time.Second

func (f *Files) acquire(name string) (*file, error) {
	return f.open.Acquire(name, func() (*file, error) { return f.openFile(name) })
}

func (f *Files) openFile(name string) (*file, error) {
	if f.Dir == "" {
		return nil, errs.New(errs.Invalid, "no directory is configured for SQLite files; set one with the node's sqlite setting").With("field", "to.sqlite.file")
	}
	if name == "" || name != filepath.Base(name) || name == "." || name == ".." {
		return nil, errs.New(errs.Invalid, "to.sqlite.file is %.80q; it must be a file name without a directory", name).With("field", "to.sqlite.file")
	}
	if err := os.MkdirAll(f.Dir, 0o750); err != nil {
		return nil, errs.New(errs.Unavailable, "cannot create the directory for SQLite files: %w", err)
	}
	of := &file{name: name, path: filepath.Join(f.Dir, name)}
	var err error
	if of.DB, err = sql.Open("sqlite", dataSourceName(of.path, settings)); err != nil {
		return nil, errs.New(errs.Unavailable, "cannot open %s: %w", of.path, err)
	}
	of.SetMaxOpenConns(1)
	of.idle = time.AfterFunc(idleTimeout, of.truncateWAL)
	of.purger = startPurger(of)
	return of, nil
}

// dataSourceName returns the URI for a path that may contain any character. It disables double-quoted strings, so that
// a misspelled column name is an error.
func dataSourceName(path string, options url.Values) string {
	options.Set("_dqs", "0")
	return "file:" + (&url.URL{Path: filepath.ToSlash(path)}).EscapedPath() + "?" + options.Encode()
}

// truncateWAL checkpoints and truncates the write-ahead log. If the file is busy, a later call does so.
func (f *file) truncateWAL() {
	defer errs.Contain(context.Background()) // the file belongs to no single subscription
	_, _ = f.Exec("pragma wal_checkpoint(truncate)")
}

// reopenIfReplaced discards the connection if the file has been deleted or replaced. It would otherwise keep writing to
// the unlinked file.
func (f *file) reopenIfReplaced(ctx context.Context) error {
	c, err := f.Conn(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	now, err := os.Stat(f.path)
	if f.opened == nil {
		f.opened = now
	}
	if err != nil || !os.SameFile(f.opened, now) {
		f.opened = nil
		_ = c.Raw(func(any) error { return driver.ErrBadConn })
	}
	return nil
}

// connect waits for the file's connection.
func (f *file) connect(ctx context.Context) (*sql.Conn, error) {
	if err := f.reopenIfReplaced(ctx); err != nil {
		return nil, err
	}
	return f.Conn(ctx)
}

func (f *Files) release(of *file) {
	if f.open.Release(of.name) {
		of.idle.Stop()
		of.purger.stop()
		_ = of.Close() // everything is committed
	}
}

// Reader opens a file read-only, for a program that embeds the node. Close it before closing the node.
func (f *Files) Reader(name string) (*sql.DB, error) {
	return sql.Open("sqlite", dataSourceName(filepath.Join(f.Dir, name), url.Values{"mode": {"ro"}, "_pragma": {busyTimeout}}))
}

// Size returns the disk usage of the open files, including their write-ahead logs.
func (f *Files) Size() int64 {
	return f.open.Sum(func(of *file) (bytes int64) {
		for _, part := range []string{"", "-wal", "-shm"} {
			if info, err := os.Stat(of.path + part); err == nil {
				bytes += info.Size()
			}
		}
		return bytes
	})
}
