package source

import "github.com/gesta-db/gesta/internal/event"

// CheckpointUpdates returns the read of the events that update a source's checkpoint.
func CheckpointUpdates(sourceID string) event.ReadSpec {
	return event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Cursors), Key: []byte(checkpointKey(sourceID))}
}
