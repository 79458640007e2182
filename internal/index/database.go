package index

import (
	"context"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
)

// database is the part of Pebble that the index uses. It keeps Pebble's types out of Index. Otherwise, every package
// that can reach an Index would compile Pebble's generic types again, which takes seconds.
type database interface {
	newIterator() (iterator, error)
	// ingest moves a table file into the database.
	ingest(file string) error
	// replace is like ingest, but atomically deletes the keys in [start, end) first.
	replace(file string, start, end []byte) error
	// excise deletes the keys in [start, end).
	excise(start, end []byte) error
	// tables calls f for every table, in key order.
	tables(f func(id tableID, firstKey []byte) error) error
	tableBytes() int64
	blockCache() (bytes, hits, misses int64)
	// close closes the database and releases its directory.
	close() error
}

// iterator is the part of pebble.Iterator that the index uses.
type iterator interface {
	SeekGE(key []byte) bool
	SeekLT(key []byte) bool
	Next() bool
	Valid() bool
	Key() []byte
	ValueAndErr() ([]byte, error)
	Error() error
	Close() error
}

// pebbleDB implements database.
type pebbleDB struct {
	store *store
	db    *pebble.DB
	cache *pebble.Cache
	lock  *pebble.Lock
}

// openPebble opens the store's database for ingestion only: it has no write-ahead log and no compactions. It acquires
// the lock first, so that a directory in use is never mistaken for a corrupt one.
func openPebble(st *store) (database, error) {
	lock, err := pebble.LockDirectory(st.o.Dir, st.fs)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errInUse, err)
	}
	p := &pebbleDB{store: st, cache: pebble.NewCache(st.o.BlockCacheBytes), lock: lock}
	o := &pebble.Options{
		FS: st.fs, Cache: p.cache, Lock: lock, FormatMajorVersion: pebbleFormat, DisableWAL: true, ReadOnly: st.o.ReadOnly,
		MemTableSize: memTableBytes, MaxOpenFiles: maxOpenTables,
		DisableAutomaticCompactions: true,
		DisableTableStats:           true, // only compactions need them, and they open every table at startup
		Logger:                      pebbleLog{st},
		EventListener:               &pebble.EventListener{DataCorruption: func(i pebble.DataCorruptionInfo) { st.markCorrupt(i.Details) }},
	}
	o.Experimental.CompactionScheduler = noCompactions{}
	err = st.guardManifestWrite(func() (err error) {
		p.db, err = pebble.Open(st.o.Dir, o)
		return err
	})
	if err != nil {
		p.cache.Unref()
		return nil, errors.Join(err, lock.Close())
	}
	return p, nil
}

func (p *pebbleDB) close() error {
	err := p.store.guardManifestWrite(p.db.Close)
	p.cache.Unref()
	return errors.Join(err, p.lock.Close())
}

func (p *pebbleDB) newIterator() (iterator, error) { return p.db.NewIter(nil) }

func (p *pebbleDB) ingest(file string) error {
	return p.db.Ingest(context.Background(), []string{file})
}

func (p *pebbleDB) replace(file string, start, end []byte) error {
	_, err := p.db.IngestAndExcise(context.Background(), []string{file}, nil, nil, pebble.KeyRange{Start: start, End: end})
	return err
}

func (p *pebbleDB) excise(start, end []byte) error {
	return p.db.Excise(context.Background(), pebble.KeyRange{Start: start, End: end})
}

func (p *pebbleDB) tables(f func(id tableID, firstKey []byte) error) error {
	levels, err := p.db.SSTables()
	if err != nil {
		return err
	}
	for _, level := range levels {
		for i := range level {
			if err := f(tableID{uint64(level[i].FileNum), level[i].Size}, level[i].Smallest.UserKey); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *pebbleDB) tableBytes() int64 { return int64(p.db.Metrics().Total().TablesSize) }

func (p *pebbleDB) blockCache() (bytes, hits, misses int64) {
	m := p.cache.Metrics()
	return m.Size, m.Hits, m.Misses
}
