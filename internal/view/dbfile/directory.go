package dbfile

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const (
	createSchema = `create table "@file" (identity); create table "@tables" (id integer primary key, definition, progress)`
	// tokenizerSuffix is added to the identity of a file with its first full-text index. A release with another tokenizer
	// could neither search nor delete its terms, and replaces the file.
	tokenizerSuffix = " tokenizer " + sqlite.TokenizerVersion
	// MarkTokenizer is the statement that adds the suffix.
	MarkTokenizer = `update "@file" set identity = replace(identity, '` + tokenizerSuffix + `', '') || '` + tokenizerSuffix + `'`
)

// Dir opens, creates and deletes the databases in a directory. Its exported fields must be set before its first use.
type Dir struct {
	// Path is created with the first database.
	Path string
	// Node is this node's ID, and Cluster returns the cluster's.
	Node    string
	Cluster func() string
	Logger  *slog.Logger
	// Readers holds the read transactions on all files, including those that have been replaced.
	Readers *Readers
	// CachePages replaces the size of the cache that queries share, unless it is 0. Only tests set it.
	CachePages int

	// clean is set while the directory is known to contain no files other than the open one.
	clean atomic.Bool
	// corruption describes the last file that was corrupt.
	corruption atomic.Pointer[health.Problem]
}

// IsClean reports whether the directory is known to contain no files other than the open one.
func (d *Dir) IsClean() bool { return d.clean.Load() }

// MarkUnclean records that the open file is about to become a stray one.
func (d *Dir) MarkUnclean() { d.clean.Store(false) }

// open opens a database, or creates it if create is set.
func (d *Dir) open(ctx context.Context, path string, create bool) (f *File, err error) {
	conn, err := sqlite.Open(path)
	if err != nil {
		return nil, err
	}
	f = &File{Path: path, Readers: d.Readers, pages: conn.Pages()}
	db := &Conn{file: f, conn: conn, statements: map[string]*sqlite.Stmt{}}
	f.conn = db
	identity := fmt.Sprint(format, " ", d.Cluster())
	if err = conn.Exec(settings); err == nil && create {
		err = db.Transact(func() error {
			if err := conn.Exec(createSchema); err != nil {
				return err
			}
			return conn.Exec(`insert into "@file" values (?)`, identity)
		}, db.Commit)
	}
	var matches int64
	if err == nil {
		matches, err = db.Integer(`select count(*) from "@file" where identity in (?, ?)`, identity, identity+tokenizerSuffix)
	}
	// A crash before the first commit leaves a database without @file, for which the statement fails.
	if errors.Is(err, sqlite.ErrStatement) || err == nil && matches != 1 {
		err = errForeign
	}
	if err == nil {
		f.info, err = os.Stat(path)
	}
	if err == nil {
		f.raw.File, err = os.OpenFile(path, os.O_RDWR, 0)
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	conn.ShareCache(cmp.Or(d.CachePages, cachePages))
	ctx, f.cancel = context.WithCancel(ctx)
	conn.InterruptOn(ctx.Done())
	conn.SetBusyTimeout(checkpointWait)
	f.start = func(run func(context.Context)) { f.running.Go(func() { run(ctx) }) }
	return f, nil
}

// Create creates an empty database. Its name is new, so that the connections of queries to a former file, which may
// still be open, cannot affect it.
func (d *Dir) Create(ctx context.Context) (*File, error) {
	if err := os.MkdirAll(d.Path, 0o700); err != nil {
		return nil, err
	}
	f, err := d.open(ctx, filepath.Join(d.Path, strings.ToLower(rand.Text()[:12])+".db"), true)
	if err != nil {
		d.clean.Store(false)
	}
	return f, err
}

// OpenExisting returns the first file of an earlier run that it can open and load accepts, or nil if there is none.
func (d *Dir) OpenExisting(ctx context.Context, load func(*File) error) *File {
	entries, _ := os.ReadDir(d.Path) // RemoveStrays reports the error
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".db" {
			continue
		}
		path := filepath.Join(d.Path, e.Name())
		f, err := d.open(ctx, path, false)
		if err == nil {
			err = load(f)
			if err == nil {
				return f
			}
			f.Close()
		}
		d.ReportUnusable(path, err)
	}
	return nil
}

// RemoveStrays deletes the databases in the directory, except the open one, which may be nil.
func (d *Dir) RemoveStrays(open *File) error {
	if d.clean.Load() {
		return nil
	}
	entries, err := os.ReadDir(d.Path)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	for _, e := range entries {
		path := filepath.Join(d.Path, e.Name())
		// NAME.db-wal and NAME.db-shm belong to NAME.db, and have its newest commits.
		isOpen := open != nil && (strings.HasPrefix(path, open.Path) || path == pages.SumsPath(open.Path))
		if !e.IsDir() && !isOpen {
			err = errors.Join(err, os.Remove(path))
		}
	}
	d.clean.Store(err == nil)
	return err
}
