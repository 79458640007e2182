package importcmd

import (
	"hash/maphash"

	"github.com/gesta-db/gesta/client"
)

// tombstone is the event type that marks a stream as deleted.
const tombstone = "gesta.deleted"

// deletions tracks the streams that an input file has deleted, so that its later events can recreate them. It stores
// only hashes of keys, because a file may delete millions of streams and few are ever recreated.
type deletions struct {
	seed maphash.Seed
	keys map[uint64]struct{}
}

// newDeletions returns an empty set of deleted streams.
func newDeletions() deletions {
	return deletions{maphash.MakeSeed(), map[uint64]struct{}{}}
}

// observe records the next event of the file, and reports whether it may recreate a deleted stream. known is true if
// the topic already has the event. Any newer deletion then did not come from the file and must be respected.
func (d *deletions) observe(key string, e *client.Event, known bool) bool {
	hash := maphash.String(d.seed, key)
	_, deleted := d.keys[hash]
	switch {
	case e.Type == tombstone:
		d.keys[hash] = struct{}{}
	case deleted && known:
		delete(d.keys, hash)
	}
	return deleted && !known
}
