package index

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// store owns the index directory: the Pebble database with the ingested tables, the pool of cursors that read it, and
// the flag that records corruption. It does not know which tables are visible to readers. Except for openDB and
// closeDB, its methods need no lock.
type store struct {
	o  Options
	fs vfs.FS
	db database

	cursors chan *cursor  // idle cursors
	version atomic.Uint64 // increases when the ingested tables change; older cursors are discarded
	corrupt atomic.Bool   // set by markCorrupt; nothing more is ingested or merged
}

// FS returns the index's file system.
func (st *store) FS() vfs.FS { return st.fs }

// openDB opens the database, and creates its directory if necessary.
func (st *store) openDB() (err error) {
	if !st.o.ReadOnly {
		if err := st.fs.MkdirAll(st.o.Dir, 0o755); err != nil {
			return err
		}
	}
	st.db, err = openPebble(st)
	return err
}

// closeDB closes the idle cursors and the database, and releases the block cache and the directory lock.
func (st *store) closeDB() error {
	st.closeCursors()
	return st.db.close()
}

// tableOptions returns the options for all tables. Fixed options keep the output deterministic.
func tableOptions() sstable.WriterOptions {
	o := &pebble.Options{FormatMajorVersion: pebbleFormat}
	for i := range o.Levels {
		o.Levels[i].BlockSize = tableBlockBytes
	}
	o.EnsureDefaults()
	return o.MakeWriterOptions(6, pebbleFormat.MaxTableFormat())
}

// readerOptions returns the options for reading a table file outside the database.
func readerOptions() sstable.ReaderOptions {
	o := &pebble.Options{FormatMajorVersion: pebbleFormat}
	o.EnsureDefaults()
	return o.MakeReaderOptions()
}

// readError classifies a read error. Corruption also makes the next Open discard the index.
func (st *store) readError(err error) error {
	if err == nil {
		return nil
	}
	if !errors.Is(err, errMalformed) && !pebble.IsCorruptionError(err) {
		return fmt.Errorf("read index: %w", err)
	}
	st.markCorrupt(err)
	return errs.New(errs.Corrupt, "index in %s is corrupt; restart the server to rebuild it from the log: %w", st.o.Dir, err).With("file", st.o.Dir)
}

// markCorrupt records, in memory and on disk, that the index can no longer be trusted.
func (st *store) markCorrupt(reason error) {
	if st.corrupt.Swap(true) {
		return
	}
	if !st.o.ReadOnly {
		st.writeDiscardFile()
	}
	if l := st.o.Listener; l != nil && l.OnCorruption != nil {
		l.OnCorruption(st.o.Dir, reason)
	}
}

// writeDiscardFile creates the marker file that makes the next Open discard the index.
func (st *store) writeDiscardFile() {
	if f, err := st.fs.Create(st.fs.PathJoin(st.o.Dir, discardFileName), writeCategory); err == nil {
		// if the marker is lost, the corruption is detected again
		_ = errors.Join(f.Sync(), f.Close(), syncDir(st.fs, st.o.Dir))
	}
}
