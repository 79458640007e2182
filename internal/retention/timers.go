package retention

import (
	"context"

	"github.com/gesta-db/gesta/internal/action/timers"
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
	written, err := timers.CopyForward(ctx, timers.Log{Replica: f.Shard, Submit: f.Log.Submit}, before)
	f.timerCopies.count += written
	return err
}
