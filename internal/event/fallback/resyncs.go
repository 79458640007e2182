package fallback

import (
	"context"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// maxResyncSearch limits the events of a topic that are searched for a resync.
const maxResyncSearch = 20_000

// mayHaveResync reports whether a release that wrote no coverage.Resync may have resynced a table of the topic. It
// returns false only if it has examined the whole topic.
func (k *KeyUpdates) mayHaveResync(ctx context.Context) bool {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(k.removed.Topic), Stale: true}
	examined := 0
	for e, err := range logscan.Events(ctx, k.read, spec) {
		examined++
		if err != nil || examined > maxResyncSearch || examined > shortStreamEvents && k.isLate() {
			return true
		}
		if e.Revision > 1 && !e.Begins && isFromSnapshot(e) && k.isUnlinked(e) {
			return true
		}
	}
	return false
}

// isFromSnapshot reports whether a row event lacks the time of an upstream transaction.
func isFromSnapshot(e *logscan.Event) bool {
	var r eventwire.Recorded
	return isRow(e) && eventwire.AliasRecorded(e.Encoded, &r) == nil && r.Time.IsZero()
}
