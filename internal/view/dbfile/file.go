package dbfile

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const (
	// format is the version of the file's layout and of the way in which events become rows. A file of another format
	// is rebuilt, so a correction of the rows raises it, and needs no repair of existing tables.
	format = 2
	// CheckpointBytes is the size of the write-ahead log from which it is copied into the file.
	CheckpointBytes = 16 << 20
	// cachePages is the size of the cache that queries share. The advice on a node's memory includes it.
	cachePages = (64 << 20) / pages.PageBytes
	// checkpointWait is how long one attempt to truncate the log blocks the writer.
	checkpointWait = 50 * time.Millisecond
	// yieldInterval is how often that attempt checks for waiting runners.
	yieldInterval = 5 * time.Millisecond

	// With synchronous = normal, only checkpoints sync. A power failure can lose commits, but their positions are lost
	// with them. See "Erasure" in ../DESIGN.md for secure_delete, and package pages for page_size and max_page_count.
	settings = `pragma page_size = 4096; pragma journal_mode = wal; pragma synchronous = normal; pragma secure_delete = on;
		pragma max_page_count = 33554431; pragma wal_autocheckpoint = 0; pragma journal_size_limit = 8388608;
		pragma cache_size = -32768`
)

// errForeign means that a file was not written for this cluster in this format.
var errForeign = errors.New("the file belongs to another cluster or version")

// IsUnusable reports whether an error means that the file must be replaced.
func IsUnusable(err error) bool {
	return errors.Is(err, sqlite.ErrCorrupt) || errors.Is(err, errForeign)
}

// File is the open database, with the goroutines that write to it. It is safe for concurrent use.
type File struct {
	// Path is the name of the database. A file that replaces another has a new one.
	Path string
	// Readers is that of the directory.
	Readers *Readers

	info  fs.FileInfo
	pages *pages.Layer
	// raw outlives the connection, because closing any descriptor of a file releases the process's locks on it.
	raw rawFile
	// start runs a goroutine with the context that cancel ends.
	start   func(func(context.Context))
	cancel  context.CancelFunc
	running sync.WaitGroup
	damage  atomic.Pointer[error] // why the file must be replaced

	waitingRunners atomic.Int32 // see WithConnForRunner

	mu   sync.Mutex // the file lock, which guards conn
	conn *Conn
}

// Go runs a goroutine, whose context ends when the file is closed.
func (f *File) Go(run func(context.Context)) { f.start(run) }

// Close stops the file's goroutines, waits for them, and closes the database.
func (f *File) Close() {
	f.cancel()
	f.running.Wait()
	// Idle connections of queries keep the cache of a replaced file for another second, and no erasure reaches it.
	f.pages.ClearCache()
	_ = f.conn.Raw().Close() // the file is either about to be deleted, or recovered when it is opened
	_ = f.raw.Close()        // what matters has been synced
}

// WithConn calls use with the write connection, under the file lock. use must not keep the connection.
func (f *File) WithConn(use func(*Conn) error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return use(f.conn)
}

// WithConnForRunner is like WithConn, for work that a query may be waiting for. Background work that holds the lock ends
// early meanwhile; see HasWaitingRunners.
func (f *File) WithConnForRunner(use func(*Conn) error) error {
	f.AddWaitingRunners(1)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.AddWaitingRunners(-1)
	return use(f.conn)
}

// Inspect calls read under the file lock, for other data that the lock guards.
func (f *File) Inspect(read func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	read()
}

// Transact runs write in a transaction, under the file lock.
func (f *File) Transact(write func(*Conn) error) error {
	return f.WithConn(func(db *Conn) error {
		return db.Transact(func() error { return write(db) }, db.Commit)
	})
}

// AddWaitingRunners counts the callers that wait in WithConnForRunner. Only tests call it directly, because a goroutine
// that really waited for the lock would stop virtual time.
func (f *File) AddWaitingRunners(n int32) { f.waitingRunners.Add(n) }

// HasWaitingRunners reports whether a runner waits for the file lock.
func (f *File) HasWaitingRunners() bool { return f.waitingRunners.Load() > 0 }

// Check returns the reason why the file must be replaced, or nil.
func (f *File) Check() error {
	if err := f.pages.Corruption(); err != nil {
		return fmt.Errorf("%w: %w", sqlite.ErrCorrupt, err)
	}
	if damage := f.damage.Load(); damage != nil {
		return *damage
	}
	// After `rm -r views`, the open connection could still write to the deleted file, but no query could open it.
	if info, err := os.Stat(f.Path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(info, f.info) {
		return errors.New("the file was deleted or replaced")
	}
	return nil
}

// NoteError has the file replaced if an error shows that it is unusable. It ignores other errors, and nil.
func (f *File) NoteError(err error) {
	if IsUnusable(err) {
		f.damage.Store(new(err))
	}
}

// CheckpointAbove runs a checkpoint if there are more than a number of bytes to copy.
func (f *File) CheckpointAbove(bytes int64) {
	if f.pages.UncopiedBytes() > bytes {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.conn.checkpoint()
	}
}

// PinnedLogBytes returns the size of the commits that no checkpoint has copied. Above CheckpointBytes, the cause is a
// reader.
func (f *File) PinnedLogBytes() int64 { return f.pages.UncopiedBytes() }

// LogBytes returns the size of the write-ahead log.
func (f *File) LogBytes() int64 {
	info, err := os.Stat(f.Path + "-wal")
	if err != nil {
		return 0
	}
	return info.Size()
}
