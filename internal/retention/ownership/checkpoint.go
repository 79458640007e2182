package ownership

import (
	"context"
	"encoding/json"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// A record is open while it is pending or a failed repetition. The checkpoint is a position that precedes the newest
// event of every open record. Only a later event can open a record, so a checkpoint stays valid after a restore.

const (
	checkpointKey = "checkpoint"
	// checkpointEvents is the number of events of records between two checkpoints.
	checkpointEvents = 64
)

// progress tracks what a worker needs for its next checkpoint.
type progress struct {
	open    map[string]uint64 // the offset of each open record's newest event, by key
	unsaved int               // the events since the last checkpoint
	saved   uint64            // the offset of the last checkpoint of this term
}

// observe processes an event of a record.
func (p *progress) observe(v *eventwire.View) {
	p.unsaved++
	var r record
	_, _, data := eventwire.ViewPayload(v.Event)
	if string(v.Type) == typePending || json.Unmarshal(data, &r) != nil || r.isFailedRepetition() {
		p.open[string(v.Key)] = v.Offset
	} else {
		delete(p.open, string(v.Key))
	}
}

// loadCheckpoint returns the zero position if there is no checkpoint.
func (s *Service) loadCheckpoint(ctx context.Context) (at position.Position, err error) {
	_, err = s.load(ctx, checkpointKey, &at)
	return at, err
}

// saveCheckpoint stores a checkpoint if one is due. After a failure, the next call retries.
func (w *worker) saveCheckpoint(ctx context.Context, lead router.LeaderHandle) {
	p := w.progress
	if p == nil || p.unsaved < checkpointEvents {
		return
	}
	at := w.position
	for _, offset := range p.open {
		at.Offset = min(at.Offset, offset-1)
	}
	if at.Offset <= p.saved {
		return
	}
	if _, err := lead.Append(ctx, newCommit(checkpointKey, typeCheckpoint, event.Expect{}, at)); err != nil {
		return
	}
	p.saved = at.Offset
	p.unsaved = int(min(uint64(p.unsaved), w.position.Offset-at.Offset)) // an open record may precede many events
}
