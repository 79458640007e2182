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
	// shared has each shard's runner for the tables that are up to date. Store.mu guards it.
	shared map[uint32]*runner
	// lastWait is when a query last waited for a runner, in Unix nanoseconds.
	lastWait atomic.Int64
	damage   atomic.Pointer[error] // why the file must be replaced
	// residue is set while deleted data may remain in the file, and dropped has the last progress of the dropped
	// tables whose data may. Store.mu guards both.
	residue bool
	dropped []retention.ViewProgress
	// upgrading is set until the first attempt to replace the full-text indexes of an earlier release has ended. Store.mu
	// guards it.
	upgrading bool

	mu         sync.Mutex // guards the connection; it is locked before Store.mu
	conn       *sqlite.Conn
	statements map[string]*sqlite.Stmt
	lastID     int64 // the highest table ID; only reconciliation uses it
	// hasStatistics is set once the table sqlite_stat1 exists.
	hasStatistics bool
}

// openFile opens a database, or creates it if create is set.
func (s *Store) openFile(ctx context.Context, path string, create bool) (f *file, err error) {
	conn, err := sqlite.Open(path)
	if err != nil {
		return nil, err
	}
	f = &file{path: path, conn: conn, shared: map[uint32]*runner{}, statements: map[string]*sqlite.Stmt{}}
	identity := fmt.Sprint(format, " ", s.o.Cluster())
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

// createFile creates an empty database. Its name is new, so that the connections of queries to a former file, which may
// still be open, cannot affect it.
func (s *Store) createFile(ctx context.Context) error {
	if err := os.MkdirAll(s.o.Dir, 0o700); err != nil {
		return err
	}
	f, err := s.openFile(ctx, filepath.Join(s.o.Dir, strings.ToLower(rand.Text()[:12])+".db"), true)
	if err != nil {
		s.publish(func() { s.strays = true })
		return err
	}
	s.install(f, nil)
	return nil
}

// openExisting opens the file of an earlier run, if there is a usable one.
func (s *Store) openExisting(ctx context.Context) error {
	entries, _ := os.ReadDir(s.o.Dir) // removeStrays reports the error
	for _, e := range entries {
		if filepath.Ext(e.Name()) != ".db" {
			continue
		}
		path := filepath.Join(s.o.Dir, e.Name())
		f, err := s.openFile(ctx, path, false)
		if err == nil {
			var tables []*table
			if tables, err = s.loadTables(f); err == nil {
				f.residue = true // the earlier run may have ended before a wipe
				f.dropped = []retention.ViewProgress{{}}
				s.install(f, tables)
				break
			}
			f.close()
		}
		s.o.Logger.Warn("cannot use the file of the views; rebuilding them from the log", "file", path, "error", err)
	}
	return s.removeStrays()
}

func (s *Store) loadTables(f *file) (tables []*table, err error) {
	err = f.conn.Query(`select id, definition, progress from "@tables" order by id`, func(row *sqlite.Stmt) error {
		var d definition
		if err := json.Unmarshal(row.Column(1).Bytes(), &d); err != nil {
			return err
		}
		f.lastID = row.Column(0).Int()
		t, err := s.newTable(f.lastID, d)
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
			s.o.Logger.Warn("cannot find the text columns of a view; some joins may be slower", "view", t.def.Name, "error", err)
		}
		if err := f.createIndexes(t.name(), t.indexes(ofRows, nil)); err != nil {
			s.o.Logger.Warn("cannot index the numeric keys of a view; retrying at the next start", "view", t.def.Name, "error", err)
		}
	}
	return tables, nil
}

// install makes f the store's file, and starts its goroutines.
func (s *Store) install(f *file, tables []*table) {
	s.publish(func() {
		s.file = f
		f.upgrading = len(tables) > 0
		s.setTables(tables)
	})
	f.spawn(func(ctx context.Context) { s.wipe(ctx, f) })
	f.spawn(func(ctx context.Context) { s.upgradeSearch(ctx, f, tables) })
	f.spawn(s.probe)
	f.spawn(func(ctx context.Context) { s.maintainStatistics(ctx, f) })
}

// closeFile closes the store's file, if it has one, and ends the queries that read it.
func (s *Store) closeFile(cause error) {
	f := s.file
	if f == nil {
		return
	}
	s.publish(func() {
		s.file, s.strays = nil, true
		s.setTables(nil)
	})
	s.interruptReaders(cause)
	f.close()
}

func (f *file) close() {
	f.cancel()
	f.running.Wait()
	_ = f.conn.Close() // the file is either about to be deleted, or recovered when it is opened
	if f.raw != nil {
		_ = f.raw.Close() // nothing was written
	}
}

// removeStrays deletes the databases in the directory, except the open one.
func (s *Store) removeStrays() error {
	if !s.strays {
		return nil
	}
	entries, err := os.ReadDir(s.o.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	for _, e := range entries {
		path := filepath.Join(s.o.Dir, e.Name())
		if !e.IsDir() && (s.file == nil || !strings.HasPrefix(path, s.file.path)) {
			err = errors.Join(err, os.Remove(path))
		}
	}
	s.publish(func() { s.strays = err != nil })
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

// commitCatalog commits a change that open connections must not miss. Queries open new ones for a new catalog.
func (s *Store) commitCatalog(f *file) (err error) {
	s.publish(func() {
		err = f.commit()
		catalog := *s.Catalog()
		s.catalog.Store(&catalog)
	})
	return err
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
