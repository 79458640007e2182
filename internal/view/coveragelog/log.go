// Package coveragelog reads the records of package coverage, and explains why the log does not cover what a query asks
// for. Every node has it, also for the past states of entities, so it does not link SQLite.
//
// It stores nothing. A shard's index starts from the newest record of each stream, which decides about the present and
// encloses all earlier spans. The earlier records are read once, when a query first asks for a time in one of the spans.
//
// shard.go follows the records, heartbeats.go the sources' checkpoints, present.go, past.go, imports.go and lostrows.go
// have the checks, and explain.go the messages. importsearch.go recognizes the imported events that no record covers.
package coveragelog

import (
	"sync"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/view/feed"
)

// Log is a node's knowledge of what its shards cover. It is safe for concurrent use.
type Log struct {
	Router *router.Router
	Feed   *feed.Feed
	// Placement returns a shard's metadata, which has its forks.
	Placement func(shard uint32) (meta.Shard, bool)
	Clock     clock.Clock

	shards sync.Map // *Shard by number
}

// Shard returns the coverage of one shard.
func (l *Log) Shard(number uint32) *Shard {
	s, known := l.shards.Load(number)
	if !known {
		s, _ = l.shards.LoadOrStore(number, &Shard{log: l, number: number, updating: make(chan struct{}, 1)})
	}
	return s.(*Shard)
}
