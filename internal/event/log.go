package event

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/position"
)

// Log is the query interface of a shard's log. It is implemented by the local replica and by proxies for remote ones.
type Log interface {
	// Head returns a stream's head and a position that includes it. The result reflects everything proposed before the
	// call.
	Head(ctx context.Context, topic, key []byte) (Head, position.Position, error)
	// Streams lists a topic's streams in byte order of their keys. It includes only keys with the prefix and, if
	// hasAfter is set, after the given key.
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []StreamHead, more bool, err error)
	// TopicEvents returns the current number of events in a topic.
	TopicEvents(topic []byte) (uint64, error)
	// Counts divides the interval [from, to) into equal buckets and counts a topic's events in each.
	Counts(ctx context.Context, topic []byte, from, to time.Time, buckets int) ([]uint64, error)
	// Load loads an entity. It may read the disk.
	Load(ctx context.Context, spec LoadSpec) (LoadResult, error)
	// Lookup fills in the results of each query.
	Lookup(ctx context.Context, lookups []*Lookup) error
}
