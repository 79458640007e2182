package retention

import (
	"context"

	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/event"
)

// timerCopies describes the copies of pending timers that earlier trims of this term have appended.
type timerCopies struct {
	from  uint64 // no copy precedes this offset
	count uint64
}

// limit shortens a trim so that it spares the copies until they are at most half of the events that were written since.
// Otherwise many timers with distant due times would be copied again and again. Expired events in the spared segments
// are deleted by topic instead.
func (t *timerCopies) limit(p *logState, c *trimPlan) {
	if last := p.segments[len(p.segments)-1].LastOffset; t.count == 0 || last+1 >= t.from+2*t.count {
		return
	}
	for c.segments > 0 && p.segments[c.segments-1].LastOffset >= t.from {
		c.segments--
	}
}

// copyTimers copies the pending timers in the first n segments to the end of the log.
func (f *trimmer) copyTimers(ctx context.Context, p *logState, n int) error {
	before := p.segments[n].FirstOffset
	if t := &f.timerCopies; t.count == 0 || before > t.from {
		*t = timerCopies{from: p.segments[len(p.segments)-1].LastOffset + 1}
	}
	written, err := timers.CopyForward(ctx, f.timerLog(), before)
	f.timerCopies.count += written
	return err
}

// timerLog returns the shard as package timers uses it.
func (w *Worker) timerLog() timers.Log { return timers.Log{Replica: w.Shard, Submit: w.Log.Submit} }

// releaseTombstones prepares the removal of events from the topics with a policy, up to the offset that upTo returns
// for each. Only its tombstone keeps the timers of a deleted entity from firing, so they are cancelled first.
func (w *Worker) releaseTombstones(ctx context.Context, upTo func(topic string) uint64) error {
	_, from, err := w.Log.Head(ctx, []byte(event.Timers), nil)
	if err != nil {
		return err
	}
	if some, _, err := w.Log.Streams([]byte(event.Timers), nil, nil, false, 1); len(some) == 0 || err != nil {
		return err
	}
	for topic := range w.Rules {
		end := upTo(topic)
		if from.Offset = w.releasedUpTo[topic]; end <= from.Offset {
			continue
		}
		if err := timers.CancelDeleted(ctx, w.timerLog(), w.Log, topic, from, end); err != nil {
			return err
		}
		w.markReleased(topic, end)
		w.advance()
	}
	return nil
}

// markReleased records that no pending timer depends on a topic's tombstones up to an offset.
func (w *Worker) markReleased(topic string, offset uint64) {
	if w.releasedUpTo == nil {
		w.releasedUpTo = map[string]uint64{}
	}
	w.releasedUpTo[topic] = max(w.releasedUpTo[topic], offset)
}
