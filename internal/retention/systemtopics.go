package retention

import (
	"bytes"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/shard"
)

// System topics are always compacted, regardless of any policy. A cursor stream keeps its last full snapshot and the
// changes since then. Table definitions are all kept, because they describe older row events. Every other system stream
// keeps only its newest event, except that the outbox has a policy of its own; see outbox.go.

// claimsPolicy is the policy of claims in a shard that compacts some topic. Other shards keep all claims: they grow no
// faster than their events, and removing one makes the index rebuild its tag tables. The policy must differ from
// systemPolicy, so that the segments that were scanned under that one are scanned again.
var claimsPolicy = Policy{Newest: true, After: minAge}

// keepsAllClaims reports whether a topic has the claims of a shard that compacts none.
func keepsAllClaims(topic string, r *Policy) bool { return topic == event.Unique && r == &systemPolicy }

// systemPolicy is the policy of the system topics. systemMode is a sentinel that defers the choice to systemStreams.
var (
	systemPolicy = Policy{Newest: true}
	systemMode   shard.CompactionMode
)

// systemStreams holds the compaction modes of system streams.
type systemStreams struct{ cursor, newest shard.CompactionMode }

func newSystemStreams() systemStreams {
	return systemStreams{shard.CompactionMode{States: event.SnapshotSelector{All: true}}, shard.CompactionMode{Newest: true}}
}

// modeFor returns the compaction mode of a system stream, or nil to keep its events. A cursor's key has two parts.
func (o *systemStreams) modeFor(topic, key []byte) *shard.CompactionMode {
	hasPrefix := func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) }
	if string(topic) == event.Tables && !hasPrefix(coverage.RemovalsKey) && !hasPrefix(coverage.ResyncsPrefix) {
		return nil
	}
	if string(topic) == event.Cursors && bytes.IndexByte(key, '/') > 0 {
		return &o.cursor
	}
	return &o.newest
}
