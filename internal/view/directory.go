package view

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// directory opens, creates and deletes the databases in Options.Dir.
type directory struct {
	o *Options
	// clean is set while the directory is known to contain no files other than the open one.
	clean atomic.Bool
	// corruption describes the last file that was corrupt.
	corruption atomic.Pointer[health.Problem]
}

// open opens a database, or creates it if create is set.
func (d *directory) open(ctx context.Context, path string, create bool) (f *file, err error) {
	conn, err := sqlite.Open(path)
	if err != nil {
		return nil, err
	}
	f = &file{path: path, conn: conn, pages: conn.Pages(), statements: map[string]*sqlite.Stmt{}}
	identity := fmt.Sprint(format, " ", d.o.Cluster())
	if err = conn.Exec(settings); err == nil && create {
		err = f.transact(func() error {
			if err := conn.Exec(`create table "@file" (identity); create table "@tables" (id integer primary key, definition, progress)`); err != nil {
				return err
			}
			return conn.Exec(`insert into "@file" values (?)`, identity)
		}, f.commit)
	}
	var matches int64
	if err == nil {
		matches, err = f.integer(`select count(*) from "@file" where identity in (?, ?)`, identity, identity+tokenizerSuffix)
	}
	if errors.Is(err, sqlite.ErrStatement) || err == nil && matches != 1 {
		err = errForeign
	}
	if err == nil {
		matches, err = f.integer("select count(*) from sqlite_schema where name = 'sqlite_stat1'")
		f.hasStatistics = matches > 0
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
	ctx, f.cancel = context.WithCancel(ctx)
	conn.InterruptOn(ctx.Done())
	conn.SetBusyTimeout(checkpointWait)
	f.spawn = func(run func(context.Context)) { f.running.Go(func() { run(ctx) }) }
	return f, nil
}

// create creates an empty database. Its name is new, so that the connections of queries to a former file, which may
// still be open, cannot affect it.
func (d *directory) create(ctx context.Context) (*file, error) {
	if err := os.MkdirAll(d.o.Dir, 0o700); err != nil {
		return nil, err
	}
	f, err := d.open(ctx, filepath.Join(d.o.Dir, strings.ToLower(rand.Text()[:12])+".db"), true)
	if err != nil {
		d.clean.Store(false)
	}
	return f, err
}

// openExisting returns the file of an earlier run and its tables, or nil if there is no usable one.
func (d *directory) openExisting(ctx context.Context) (*file, []*table) {
	entries, _ := os.ReadDir(d.o.Dir) // removeStrays reports the error
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".db" {
			continue
		}
		path := filepath.Join(d.o.Dir, e.Name())
		f, err := d.open(ctx, path, false)
		if err == nil {
			var tables []*table
			if tables, err = f.loadTables(d.o); err == nil {
				f.residue = true // the earlier run may have ended before a wipe
				f.loadWipe(tables)
				return f, tables
			}
			f.close()
		}
		d.reportUnusable(path, err)
	}
	return nil, nil
}

// removeStrays deletes the databases in the directory, except the open one, which may be nil.
func (d *directory) removeStrays(open *file) error {
	if d.clean.Load() {
		return nil
	}
	entries, err := os.ReadDir(d.o.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	for _, e := range entries {
		path := filepath.Join(d.o.Dir, e.Name())
		isOpen := open != nil && (strings.HasPrefix(path, open.path) || path == pages.SumsPath(open.path))
		if !e.IsDir() && !isOpen {
			err = errors.Join(err, os.Remove(path))
		}
	}
	d.clean.Store(err == nil)
	return err
}

const (
	// tokenizerSuffix is added to the identity of a file with its first full-text index. A release with another tokenizer
	// could neither search nor delete its terms, and replaces the file.
	tokenizerSuffix = " tokenizer " + sqlite.TokenizerVersion
	markTokenizer   = `update "@file" set identity = replace(identity, '` + tokenizerSuffix + `', '') || '` + tokenizerSuffix + `'`
)
