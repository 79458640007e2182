package source

import (
	"context"
	"encoding/json"
	"fmt"
)

// HasPendingSnapshot reports whether a database source has yet to complete a snapshot of the table that it captures into
// a topic of its own. It reads the members that the checkpoints of all database connectors share.
func HasPendingSnapshot(ctx context.Context, log streamReader, source, topic string) (bool, error) {
	stored, err := LoadCheckpoint(ctx, log, source)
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
		return false, fmt.Errorf("cannot decode the checkpoint of source %s: %w", source, err)
	}
	for _, t := range checkpoint.Tables {
		if t.NeedsSnapshot && t.Target == topic+"/" {
			return true, nil
		}
	}
	return false, nil
}
