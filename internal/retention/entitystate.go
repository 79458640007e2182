package retention

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event"
)

// warnOfState warns that an entity's state may contain the data of an erased event.
func warnOfState(e *gestav1.Erasure) {
	addWarnings(e, notice.New(notice.StateNotErased,
		"the state of entity %s/%s, its later snapshots and views with with_state may still contain data of the erased "+
			"event; if they do, erase the whole stream", e.GetTopic(), e.GetKey()))
}

// hasSnapshot reports whether an erasure is of an individual event, and its stream has a snapshot. An entity's event
// can be erased only before a snapshot, so this recognizes an entity whether or not a handler is attached.
func (w *Worker) hasSnapshot(e *event.Erasure) bool {
	if e.Event == "" || e.Key == "" {
		return false
	}
	_, snapshot, err := w.Shard.NewestSnapshot([]byte(e.Topic), []byte(e.Key), event.SnapshotSelector{All: true})
	return snapshot != nil || err != nil // a snapshot that cannot be read must not fail the topic's receipts
}
