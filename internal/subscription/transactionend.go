package subscription

import (
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// The last part of a split transaction is marked in its events, but a lane may not see any of them: the part can be
// empty or filtered out, and a resync abandons the transaction. The source's checkpoint is a reliable record. Each
// commit of a source begins with an update of that checkpoint, whose member "part" describes the part in the commit, or
// is null in the commit that ends the transaction.

// sourceCheckpoint locates the checkpoint of the source that writes a split transaction.
type sourceCheckpoint struct {
	searched bool
	// key is the key of the checkpoint's stream. It is nil if no CDC source wrote the events, which then only carry a
	// copy of the metadata.
	key []byte
	// revision is the last revision that is known not to end the transaction.
	revision uint64
}

// partOf returns the number of the part that a checkpoint event announces, or 0. changes is set if the event starts,
// continues or ends a split transaction.
func partOf(e *Event) (number int, changes bool) {
	var patch struct{ Part json.RawMessage }
	if string(e.View.Type) != cursorMoved || json.Unmarshal(e.data(), &patch) != nil || patch.Part == nil {
		return 0, false
	}
	var part struct{ Number int }
	err := json.Unmarshal(patch.Part, &part)
	return part.Number, err == nil
}

// findEnd sets t.last if the source's checkpoint shows that the transaction has ended. in is any position in the log.
func (t *splitTransaction) findEnd(ctx context.Context, log Log, in position.Position) error {
	if !t.searched {
		if err := t.findCheckpoint(ctx, log, in); err != nil {
			return err
		}
	}
	if t.key == nil {
		return nil
	}
	spec := event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(event.Cursors), Key: t.key, Stale: true,
		From: event.Point{Kind: event.Number, Number: t.revision + 1},
	}
	return readBatches(ctx, log, spec, func(b *event.Batch) (bool, error) {
		events, _, err := copyEvents(b.Events, nil)
		for i := range events {
			if number, changes := partOf(&events[i]); changes && number <= 1 {
				t.last = events[i].View.Offset
				return false, nil
			}
			t.revision = events[i].View.Revision
		}
		return true, err
	})
}

// findCheckpoint looks for the checkpoint update in the commit of the transaction's first part.
func (t *splitTransaction) findCheckpoint(ctx context.Context, log Log, in position.Position) error {
	in.Offset = t.first
	spec := event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Cursors), Stale: true, Backwards: true, Limit: 1,
		From: event.Point{Kind: event.AtPosition, Position: in},
	}
	err := readBatches(ctx, log, spec, func(b *event.Batch) (bool, error) {
		events, _, err := copyEvents(b.Events, nil)
		if len(events) == 0 {
			return true, err
		}
		e := &events[0]
		if number, _ := partOf(e); number > 0 && e.View.Recorded == t.recorded {
			t.key, t.revision = e.View.Key, e.View.Revision
		}
		return false, nil
	})
	t.searched = err == nil
	return err
}
