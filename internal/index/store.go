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
	o     Options
	fs    vfs.FS
	db    *pebble.DB
	cache *pebble.Cache
	lock  *pebble.Lock

	cursors chan *cursor  // idle cursors
	version atomic.Uint64 // increases when the ingested tables change; older cursors are discarded
	corrupt atomic.Bool   // set by markCorrupt; nothing more is ingested or merged
}

// FS returns the index's file system.
func (st *store) FS() vfs.FS { return st.fs }

// openDB acquires the lock first, so that a directory in use is never mistaken for a corrupt one.
func (st *store) openDB() error {
	if !st.o.ReadOnly {
		if err := st.fs.MkdirAll(st.o.Dir, 0o755); err != nil {
			return err
		}
	}
	lock, err := pebble.LockDirectory(st.o.Dir, st.fs)
	if err != nil {
		return fmt.Errorf("%w: %w", errInUse, err)
	}
	cache := pebble.NewCache(st.o.BlockCacheBytes)
	o := st.pebbleOptions(cache)
	o.Lock = lock
	var db *pebble.DB
	err = st.guardManifestWrite(func() (err error) {
		db, err = pebble.Open(st.o.Dir, o)
		return err
	})
	if err != nil {
		cache.Unref()
		return errors.Join(err, lock.Close())
	}
	st.db, st.cache, st.lock = db, cache, lock
	return nil
}

// closeDB closes the idle cursors and the database, and releases the block cache and the directory lock.
func (st *store) closeDB() error {
	st.closeCursors()
	err := st.guardManifestWrite(st.db.Close)
	st.cache.Unref()
	return errors.Join(err, st.lock.Close())
}

// pebbleOptions configures Pebble for ingestion only: no write-ahead log and no compactions.
func (st *store) pebbleOptions(cache *pebble.Cache) *pebble.Options {
	o := &pebble.Options{
		FS: st.fs, Cache: cache, FormatMajorVersion: format, DisableWAL: true, ReadOnly: st.o.ReadOnly,
		MemTableSize: memoryTable, MaxOpenFiles: openTables,
		DisableAutomaticCompactions: true,
		DisableTableStats:           true, // only compactions need them, and they open every table at startup
		Logger:                      pebbleLog{st},
		EventListener:               &pebble.EventListener{DataCorruption: func(i pebble.DataCorruptionInfo) { st.markCorrupt(i.Details) }},
	}
	o.Experimental.CompactionScheduler = noCompactions{}
	return o
}

// tableOptions returns the options for all tables. Fixed options keep the output deterministic.
func tableOptions() sstable.WriterOptions {
	o := &pebble.Options{FormatMajorVersion: format}
	for i := range o.Levels {
		o.Levels[i].BlockSize = tableBlock
	}
	o.EnsureDefaults()
	return o.MakeWriterOptions(6, format.MaxTableFormat())
}

// readerOptions returns the options for reading a table file outside the database.
func readerOptions() sstable.ReaderOptions {
	o := &pebble.Options{FormatMajorVersion: format}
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
	if l := st.o.Listener; l != nil && l.Damaged != nil {
		l.Damaged(st.o.Dir, reason)
	}
}

// writeDiscardFile creates the marker file that makes the next Open discard the index.
func (st *store) writeDiscardFile() {
	if f, err := st.fs.Create(st.fs.PathJoin(st.o.Dir, discardFile), writeCategory); err == nil {
		// if the marker is lost, the corruption is detected again
		_ = errors.Join(f.Sync(), f.Close(), syncDir(st.fs, st.o.Dir))
	}
}
