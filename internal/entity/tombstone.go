package entity

import (
	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// tombstoneID returns the ID of the event that deleted an entity, or nil if it is not deleted.
func tombstoneID(l *event.LoadResult) []byte {
	var v eventwire.View
	if !l.Deleted || len(l.Events) == 0 || eventwire.ViewRecorded(l.Events[0], &v) != nil {
		return nil
	}
	return v.ID
}

// hasEventsAfterTombstone reports whether a load found events after the entity's deletion. They are ignored unless the
// kind allows recreation. The current log rejects such events, but older versions accepted them.
func hasEventsAfterTombstone(l *LoadRequest) bool {
	got := &l.Result
	if got.Deleted || got.Revision == 0 {
		return false
	}
	if l.Spec.After == 0 && got.Base > 0 && got.Snapshot == nil {
		return true // only a tombstone lets a load start mid-stream without a snapshot
	}
	var v eventwire.View
	return len(got.Events) > 0 && eventwire.ViewRecorded(got.Events[0], &v) == nil && string(v.Type) == event.Tombstone
}
