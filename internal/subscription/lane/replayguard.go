package lane

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Applying newer events again (see reapply.go) does not work for statements, or for rows that other streams write too.
// In a guarded mode, the worker therefore searches the log for an applied event that a dead letter could overwrite, and
// the lane refuses the replay if there is one. Dead letters are replayed one at a time, in log order, and nothing else
// is delivered meanwhile, so that the result of the search stays true.
//
// The replay of a parked stream can take long, so other streams continue meanwhile. Every newer event in the log
// therefore counts as applied.

// AppliedSince describes the events that the sink may have applied after a dead letter.
type AppliedSince struct {
	After position.Position // the position of the dead letter
	UpTo  uint64
	holds map[subscription.HoldKey]subscription.Hold
}

// Contains reports whether an event up to UpTo is one of them. Skipped events are included.
func (a *AppliedSince) Contains(v *eventwire.View) bool {
	stream := subscription.HoldKey{Topic: string(v.Topic), Key: string(v.Key)}
	if h, held := a.holds[stream]; held && h.Revision <= v.Revision || v.Offset <= a.After.Offset {
		return false
	}
	for p, h := range a.holds {
		if p == stream.Event(v.Revision) || h.FirstOffset != 0 && h.FirstOffset <= v.Offset && v.Offset <= h.Offset {
			return false
		}
	}
	return true
}

// guardedReplay returns the replay that all other deliveries wait for, or nil.
func (q *retries) guardedReplay() *replay {
	for i := 0; q.mode.guarded && i < len(q.replays); i++ {
		if r := q.replays[i]; r.key.EventRevision != 0 {
			return r
		}
	}
	return nil
}

// Superseded parks a dead letter again, because it could overwrite the event at the given offset. Call it after
// Replayed.
func (c *Core) Superseded(now time.Time, req StreamRead, offset uint64) {
	if r := c.retries.replayOf(req.HoldKey); req.Epoch == c.progress.epoch && r == req.replay && len(r.queue) > 0 {
		d := &Delivery{items: r.queue, replay: r}
		if c.now = now; !d.isLate() {
			c.retries.pointAtFailure(d)
		}
		c.deadLetters.parkFailedReplay(d, &subscription.Failure{
			Reason: fmt.Sprintf("not replayed, because it could overwrite what the newer event at offset %d writes; rebuild the table, or skip it", offset),
		})
	}
}
