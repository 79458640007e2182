package timers

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

const (
	// eventsPerInterval is the number of events whose scan costs about as much as the read of one interval's tag.
	eventsPerInterval = 4
	// maxCandidates is the number of timers that share a lookup, and thus a read barrier.
	maxCandidates = 256
)

// errListingStopped ends a listing at its caller's request.
var errListingStopped = errors.New("the listing was stopped")

// Pending calls visit for each pending timer of a shard that matches and is due before a time in Unix nanoseconds, in no
// particular order, until visit returns false. The caller may retain the timers. A timer can be reported twice if
// retention copies it meanwhile. The timers of deleted senders are omitted, because they never fire.
func Pending(ctx context.Context, log Reader, before int64, matches, visit func(*Timer) bool) error {
	l := &listing{log: log, before: before, matches: matches, visit: visit}
	if err := l.run(ctx); !errors.Is(err, errListingStopped) {
		return err
	}
	return nil
}

// listing is one call of Pending.
type listing struct {
	log            Reader
	before         int64
	matches, visit func(*Timer) bool
	candidates     []*Timer // they match, and may have ended
}

func (l *listing) run(ctx context.Context) error {
	cp, at, err := readCheckpoint(ctx, l.log)
	if err != nil {
		return err
	}
	if err := l.readCheckpointed(ctx, cp); err != nil {
		return err
	}
	if err := l.flush(ctx); err != nil { // first, so that the next read finds the copies of timers that seem to have ended
		return err
	}
	isNewer := func(t *Timer) bool { return t.Offset > cp.Offset }
	if _, _, err := l.collect(ctx, readAfter(ctx, l.log, setEvents(), at, cp.Offset), isNewer); err != nil {
		return err
	}
	return l.flush(ctx)
}

// readCheckpointed collects the timers that a checkpoint covers. A scan is cheaper for few timers, and the tags for few
// intervals. It scans until that has cost as much as the tags would, and finds the remaining timers by their tags.
func (l *listing) readCheckpointed(ctx context.Context, cp checkpoint) error {
	end := min(l.before-1, cp.Latest)
	if cp.Due > end {
		return nil
	}
	first, last := cp.Due/interval, end/interval
	isCovered := func(t *Timer) bool { return t.Offset <= cp.Offset && t.Due >= cp.Due }
	scan := setEvents()
	scan.Limit = uint64(last-first+1) * eventsPerInterval
	events, scanned, err := l.collect(ctx, logscan.Batches(ctx, l.log.Read, scan), isCovered)
	if err != nil || events < scan.Limit || scanned >= cp.Offset {
		return err
	}
	remains := func(t *Timer) bool { return t.Offset > scanned && isCovered(t) }
	for i := first; i <= last; i++ {
		spec := dueBetween(i*interval, i*interval+1)
		spec.Stale = true // the scan was a barrier
		spec.ReportEnd = true
		_, reached, err := l.collect(ctx, logscan.Batches(ctx, l.log.Read, spec), remains)
		if err != nil {
			return err
		}
		if reached < cp.Offset {
			return errs.New(errs.Unavailable, "the shard's replica changed while its timers were listed; retry")
		}
	}
	return nil
}

// collect adds the matching timers of a read to the candidates. It returns the number of events, and the last offset
// that the read has covered.
func (l *listing) collect(
	ctx context.Context, batches iter.Seq2[event.Batch, error], keep func(*Timer) bool,
) (events, reached uint64, _ error) {
	for b, err := range batches {
		if err := cmp.Or(err, ctx.Err()); err != nil {
			return 0, 0, err
		}
		events += uint64(len(b.Events))
		reached = b.Position.Offset
		for _, recorded := range b.Events {
			t, err := Decode(bytes.Clone(recorded))
			if err != nil {
				return 0, 0, err
			}
			if t != nil && t.Due < l.before && keep(t) && l.matches(t) {
				l.candidates = append(l.candidates, t)
			}
		}
		if len(l.candidates) < maxCandidates {
			continue
		}
		if err := l.flush(ctx); err != nil {
			return 0, 0, err
		}
	}
	return events, reached, nil
}

// flush visits the candidates that can still fire.
func (l *listing) flush(ctx context.Context) error {
	pending, err := stillPending(ctx, l.log, l.candidates)
	if err != nil {
		return err
	}
	l.candidates = nil
	live, err := Live(ctx, l.log, pending)
	for _, t := range live {
		if !l.visit(t) {
			return errListingStopped
		}
	}
	return err
}
