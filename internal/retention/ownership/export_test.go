package ownership

import (
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/event"
)

// ReadAsNewLeader returns the number of events that a new leader reads, and of the open records that it finds.
func ReadAsNewLeader(ctx context.Context, o Options) (events, open int, err error) {
	w := &worker{Service: New(o), pending: map[string]bool{}, job: background.NewJob(ctx, "reading")}
	if err := w.readRequests(ctx); err != nil {
		return 0, 0, err
	}
	return w.progress.unsaved, len(w.progress.open), nil
}

// RecordCommit returns a commit that stores an owner's record.
func RecordCommit(owner, eventType string, data any) *event.Commit {
	return newCommit(recordKey("user", owner), eventType, event.Expect{}, data)
}

// LoadRecord returns the stored JSON of an owner's record.
func LoadRecord(ctx context.Context, o Options, owner string) (data json.RawMessage, err error) {
	_, err = New(o).load(ctx, recordKey("user", owner), &data)
	return data, err
}
