package source

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/event"
)

// CheckpointUpdates returns the read of the events that update a source's checkpoint.
func CheckpointUpdates(sourceID string) event.ReadSpec {
	return event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Cursors), Key: []byte(checkpointKey(sourceID))}
}

// MayChangeSnapshots reports whether such events may change the result of HasPendingSnapshot.
func MayChangeSnapshots(updates [][]byte) bool {
	return slices.ContainsFunc(updates, func(update []byte) bool { return bytes.Contains(update, []byte(`"tables"`)) })
}

// HasPendingSnapshot reports whether a database source has yet to complete a snapshot of the table that it captures into
// a topic of its own. It reads the members that the checkpoints of all database connectors share.
func HasPendingSnapshot(ctx context.Context, log streamReader, sourceID, topic string) (bool, error) {
	stored, err := LoadCheckpoint(ctx, log, sourceID)
	if err != nil || len(stored) == 0 {
		return false, err
	}
	var checkpoint struct {
		Tables map[string]struct {
			Target        string `json:"to"`
			NeedsSnapshot bool   `json:"unread"`
		} `json:"tables"`
	}
	if err := json.Unmarshal(stored, &checkpoint); err != nil {
		return false, fmt.Errorf("cannot decode the checkpoint of source %s: %w", sourceID, err)
	}
	for _, t := range checkpoint.Tables {
		if t.NeedsSnapshot && t.Target == topic+"/" {
			return true, nil
		}
	}
	return false, nil
}
