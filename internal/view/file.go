package view

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

const (
	// format is the version of the file's layout and of the way in which events become rows. A file of another format
	// is rebuilt.
	format = 1
	// checkpointBytes is the size of the write-ahead log from which it is copied into the file.
	checkpointBytes = 16 << 20

	// With synchronous = normal, only checkpoints sync. A power failure can lose commits, but their positions are lost
	// with them. See wipe.go for secure_delete, and package pages for page_size and max_page_count.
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
	path  string
	info  fs.FileInfo
	pages *pages.Layer
	// raw outlives the connection, because closing it releases SQLite's locks.
	raw rawFile
	// spawn runs a goroutine until the file is closed.
	spawn   func(func(context.Context))
	cancel  context.CancelFunc
	running sync.WaitGroup
	damage  atomic.Pointer[error] // why the file must be replaced
	// residue is set while deleted data may remain in the file, and dropped has the last progress of the dropped
	// tables whose data may. tableSet.mu guards both.
	residue bool
	dropped []retention.ViewProgress
	// discarded lists the hidden tables that remain to be dropped. They receive no deletions, so no wipe completes
	// meanwhile. tableSet.mu guards it.
	discarded []*hiddenTable
	// erasureWaits is set while the receipt of an erasure waits for a wipe.
	erasureWaits atomic.Bool
	// savedWipe is the record of the last wipe. Once the file is installed, only the wiper uses it.
	savedWipe []wipedLane
	lastID    atomic.Int64 // the highest ID in @tables

	waitingRunners atomic.Int32 // see lockForRunner

	mu         sync.Mutex // guards the connection; it is locked before tableSet.mu
	conn       *sqlite.Conn
	statements map[string]*sqlite.Stmt
	// hasStatistics is set once the table sqlite_stat1 exists.
	hasStatistics bool
}

func (f *file) close() {
	f.cancel()
	f.running.Wait()
	_ = f.conn.Close() // the file is either about to be deleted, or recovered when it is opened
	_ = f.raw.Close()  // what matters has been synced
}

// lockForRunner locks f.mu. Background work that holds the lock ends early meanwhile.
func (f *file) lockForRunner() {
	f.waitingRunners.Add(1)
	defer f.waitingRunners.Add(-1)
	f.mu.Lock()
}

func (f *file) hasWaitingRunners() bool { return f.waitingRunners.Load() > 0 }

// check returns the reason why the file must be replaced, or nil.
func (f *file) check() error {
	if err := f.pages.Corruption(); err != nil {
		return fmt.Errorf("%w: %w", sqlite.ErrCorrupt, err)
	}
	if damage := f.damage.Load(); damage != nil {
		return *damage
	}
	if info, err := os.Stat(f.path); errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(info, f.info) {
		return errors.New("the file was deleted or replaced")
	}
	return nil
}

// checkpointAbove runs a checkpoint if there are more than a number of bytes to copy.
func (f *file) checkpointAbove(bytes int64) {
	if f.pages.UncopiedBytes() > bytes {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.checkpoint()
	}
}

// pinnedLogBytes returns the size of the commits that no checkpoint has copied. Above checkpointBytes, the cause is a
// reader.
func (f *file) pinnedLogBytes() int64 { return f.pages.UncopiedBytes() }

// logBytes returns the size of the write-ahead log.
func (f *file) logBytes() int64 {
	info, err := os.Stat(f.path + "-wal")
	if err != nil {
		return 0
	}
	return info.Size()
}

// truncateLog waits up to checkpointWait for readers, and empties the write-ahead log. Unless that is urgent, it gives up
// when a runner needs the writer. The caller holds f.mu.
func (f *file) truncateLog(urgent bool) (err error) {
	f.conn.SetBusyTimeout(yieldInterval)
	defer f.conn.SetBusyTimeout(checkpointWait)
	for range checkpointWait / yieldInterval {
		err = f.conn.TruncateLog()
		if !errors.Is(err, sqlite.ErrBusy) || (!urgent && f.hasWaitingRunners()) {
			break
		}
	}
	return err
}
