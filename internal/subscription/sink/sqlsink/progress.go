package sqlsink

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// progress compares the checkpoints of a live subscription with those of its rebuild.
type progress struct {
	*subscription.Replacement
	rows map[subscription.Lane]*Checkpoint
	// started is set if the rebuild has a checkpoint, and done if the switch has already happened.
	started, done bool
}

// progress reads the checkpoints. If lock is set, they cannot change until the transaction ends. Otherwise, the call
// does not block the rebuild.
func (s *Sink[S]) progress(ctx context.Context, c S, r *subscription.Replacement, lock bool) (p progress, err error) {
	where := fmt.Sprintf(" where subscription = %s or subscription = %s and lane < %d order by subscription, shard, lane",
		s.syntax.Text(r.Rebuilt), s.syntax.Text(r.Live), r.Lanes)
	if lock && !s.syntax.Embedded {
		where += " for update"
	} else if lock {
		if err := c.Begin(ctx); err != nil {
			return p, err
		}
	}
	p.Replacement = r
	if p.rows, err = s.cursors.read(ctx, c, where); err != nil {
		return p, err
	}
	for lane, row := range p.rows {
		if lane.Subscription == r.Rebuilt {
			p.started, p.done = true, p.done || row.label == s.label(s.plan.Live)
		}
	}
	return p, nil
}

// behind returns the rebuild's largest lag over all lanes, in events.
func (p progress) behind() (maxLag uint64, err error) {
	if !p.started {
		maxLag = 1
	}
	for lane, live := range p.rows {
		if lane.Subscription != p.Live {
			continue
		}
		lane.Subscription = p.Rebuilt
		behind, err := p.Behind(live.Cursor, cmp.Or(p.rows[lane], &Checkpoint{}).Cursor)
		if err != nil {
			return 0, err
		}
		maxLag = max(maxLag, behind)
	}
	return maxLag, nil
}

const (
	// replaceTimeout is how long the live table may be blocked while the rebuild catches up.
	replaceTimeout  = 5 * time.Second
	replaceInterval = 20 * time.Millisecond
)

// catchUp polls the progress until the rebuild has caught up or the switch has happened. It returns ErrBehind after
// replaceTimeout.
func catchUp(ctx context.Context, poll func() (progress, error)) (progress, error) {
	for until := time.Now().Add(replaceTimeout); ; time.Sleep(replaceInterval) {
		p, err := poll()
		if err != nil || p.done {
			return p, err
		}
		switch behind, err := p.behind(); {
		case err != nil || behind == 0:
			return p, err
		case time.Now().After(until) || ctx.Err() != nil:
			return p, subscription.ErrBehind
		}
	}
}
