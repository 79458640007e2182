package view

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const (
	// format is the version of the file's layout and of the way in which events become rows. A file of another format
	// is rebuilt.
	format = 1
	// checkpointBytes is the size of the write-ahead log from which it is copied into the file.
	checkpointBytes = 16 << 20

	// With synchronous = normal, only checkpoints sync. A power failure can lose commits, but their positions are lost
	// with them. See wipe.go for secure_delete and max_page_count.
	settings = `pragma page_size = 4096; pragma journal_mode = wal; pragma synchronous = normal; pragma secure_delete = on;
		pragma max_page_count = 33554431; pragma wal_autocheckpoint = 0; pragma journal_size_limit = 8388608;
		pragma cache_size = -32768`
)

// errForeign means that a file was not written for this cluster in this format.
var errForeign = errors.New("the file belongs to another cluster or version")

// isUnusable reports whether an error means that the file must be replaced.
func isUnusable(err error) bool {
	return errors.Is(err, sqlite.ErrCorrupt) || errors.Is(err, errForeign)
}

// file is the open database, with the goroutines that write to it.
type file struct {
	path string
	info fs.FileInfo
	// raw is opened by releaseSpace. It outlives the connection, because closing it releases SQLite's locks.
	raw *os.File
	// spawn runs a goroutine until the file is closed.
	spawn   func(func(context.Context))
	cancel  context.CancelFunc
	running sync.WaitGroup
	damage  atomic.Pointer[error] // why the file must be replaced
	// residue is set while deleted data may remain in the file, and dropped has the last progress of the dropped
	// tables whose data may. tableSet.mu guards both.
	residue bool
	dropped []retention.ViewProgress
	// upgrading is set until the first attempt to replace the full-text indexes of an earlier release has ended. tableSet.mu
	// guards it.
	upgrading bool

	mu         sync.Mutex // guards the connection; it is locked before tableSet.mu
	conn       *sqlite.Conn
	statements map[string]*sqlite.Stmt
	lastID     int64 // the highest table ID; only reconciliation uses it
	// hasStatistics is set once the table sqlite_stat1 exists.
	hasStatistics bool
}

// directory opens, creates and deletes the databases in Options.Dir.
type directory struct {
	o *Options
	// clean is set while the directory is known to contain no files other than the open one.
	clean atomic.Bool
}

// open opens a database, or creates it if create is set.
func (d *directory) open(ctx context.Context, path string, create bool) (f *file, err error) {
	conn, err := sqlite.Open(path)
	if err != nil {
		return nil, err
	}
	f = &file{path: path, conn: conn, statements: map[string]*sqlite.Stmt{}}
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
				f.dropped = []retention.ViewProgress{{}}
				return f, tables
			}
			f.close()
		}
		d.o.Logger.Warn("cannot use the file of the views; rebuilding them from the log", "file", path, "error", err)
	}
	return nil, nil
}

func (f *file) loadTables(o *Options) (tables []*table, err error) {
	err = f.conn.Query(`select id, definition, progress from "@tables" order by id`, func(row *sqlite.Stmt) error {
		var d definition
		if err := json.Unmarshal(row.Column(1).Bytes(), &d); err != nil {
			return err
		}
		f.lastID = row.Column(0).Int()
		t, err := newTable(o, f.lastID, d)
		if err != nil {
			return err
		}
		tables = append(tables, t)
		t.progress.Corrected = false
		t.progress.Int64Text = false
		err = json.Unmarshal(row.Column(2).Bytes(), &t.progress)
		t.inferVersions()
		t.loadInt64Columns()
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, t := range tables { // earlier releases lacked both, and results do not depend on them
		if err := t.loadTextColumns(f); err != nil {
			o.Logger.Warn("cannot find the text columns of a view; some joins may be slower", "view", t.def.Name, "error", err)
		}
		if err := f.createIndexes(t.name(), t.indexes(ofRows, nil)); err != nil {
			o.Logger.Warn("cannot index the numeric keys of a view; retrying at the next start", "view", t.def.Name, "error", err)
		}
	}
	return tables, nil
}

// resume installs the file of an earlier run, if there is a usable one, and deletes all others.
func (r *reconciler) resume(ctx context.Context) {
	f, tables := r.dir.openExisting(ctx)
	if f != nil {
		r.install(f, tables)
	}
	err := r.dir.removeStrays(f)
	r.tables.update(func() { r.tables.outcome.failure = err })
}

// install makes f the open file, and starts the parts that work on it until it is closed.
func (r *reconciler) install(f *file, tables []*table) {
	r.scheduler = &scheduler{
		o: r.o, tables: r.tables, waiters: r.waiters, reconcile: r.wake, spawn: f.spawn, shared: map[uint32]*runner{},
		writer: &writer{tables: r.tables, file: f, writing: r.reporter.writing},
	}
	r.tables.publish(func() {
		f.upgrading = len(tables) > 0
		r.tables.replace(f, tables)
		r.scheduler.startNewTables()
	})
	f.spawn(wiper{logger: r.o.Logger, tables: r.tables, readers: r.readers, file: f}.run)
	f.spawn(analyzer{logger: r.o.Logger, tables: r.tables, readers: r.readers, file: f}.run)
	f.spawn(searchUpgrade{o: r.o, tables: r.tables, file: f, loaded: tables}.run)
	f.spawn(r.prober.run)
}

// closeFile closes the open file, if there is one, and ends the queries that read it.
func (r *reconciler) closeFile(cause error) {
	f := r.tables.file
	if f == nil {
		return
	}
	r.tables.publish(func() {
		r.dir.clean.Store(false)
		r.tables.replace(nil, nil)
	})
	r.readers.interrupt(cause)
	f.close()
	r.scheduler = nil
}

func (f *file) close() {
	f.cancel()
	f.running.Wait()
	_ = f.conn.Close() // the file is either about to be deleted, or recovered when it is opened
	if f.raw != nil {
		_ = f.raw.Close() // nothing was written
	}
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
		if !e.IsDir() && (open == nil || !strings.HasPrefix(path, open.path)) {
			err = errors.Join(err, os.Remove(path))
		}
	}
	d.clean.Store(err == nil)
	return err
}

// check returns the reason why the file must be replaced, or nil.
func (f *file) check() error {
	if damage := f.damage.Load(); damage != nil {
		return *damage
	}
	if info, err := os.Stat(f.path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(info, f.info) {
		return errors.New("the file was deleted or replaced")
	}
	return nil
}

// transact runs write in a transaction, and then calls commit, which must call f.commit. The caller holds f.mu.
func (f *file) transact(write, commit func() error) (err error) {
	defer func() {
		if f.conn.InTransaction() {
			err = errors.Join(err, f.conn.Exec("rollback"))
		}
		if isUnusable(err) {
			f.damage.Store(&err)
		}
	}()
	if err := f.exec("begin"); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	if err := commit(); err != nil {
		return err
	}
	if f.logBytes() > checkpointBytes {
		if err := f.exec("pragma wal_checkpoint(passive)"); isUnusable(err) { // after other errors, the next commit retries
			f.damage.Store(&err)
		}
	}
	return nil
}

func (f *file) commit() error { return f.exec("commit") }

// renewCatalog makes queries open new connections, after a change that open ones would miss. The caller holds the write
// lock.
func (s *tableSet) renewCatalog() {
	catalog := *s.catalog.Load()
	s.catalog.Store(&catalog)
}

// logBytes returns the size of the write-ahead log.
func (f *file) logBytes() int64 {
	info, err := os.Stat(f.path + "-wal")
	if err != nil {
		return 0
	}
	return info.Size()
}

// maxStatements limits the cached statements. A view has one for each combination of missing fields.
const maxStatements = 1024

// query runs a statement, which it prepares only once.
func (f *file) query(sql string, row func(*sqlite.Stmt) error, args ...any) (err error) {
	statement := f.statements[sql]
	if statement == nil {
		if len(f.statements) == maxStatements {
			f.closeStatements()
		}
		if statement, err = f.conn.Prepare(sql); err != nil {
			return err
		}
		f.statements[sql] = statement
	}
	return statement.Query(row, args...)
}

func (f *file) exec(sql string, args ...any) error { return f.query(sql, nil, args...) }

// integer returns the first column of a statement's last row.
func (f *file) integer(sql string, args ...any) (n int64, err error) {
	err = f.query(sql, func(row *sqlite.Stmt) error { n = row.Column(0).Int(); return nil }, args...)
	return n, err
}

func (f *file) closeStatements() {
	for _, statement := range f.statements {
		statement.Close()
	}
	clear(f.statements)
}
