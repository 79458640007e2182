package sqlsink

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Progress compares the checkpoints of a live subscription with those of its rebuild.
type Progress struct {
	subscription.Replacement
	// Table is the live table's name as it appears in checkpoint rows.
	Table string
	// Done is set if the switch to the rebuilt table has already happened.
	Done          bool
	live, rebuilt map[string][]byte
}

// Add records a checkpoint row: its subscription, lane, encoded cursor and table.
func (p *Progress) Add(subscription, lane string, cursor []byte, table string) {
	if p.live == nil {
		p.live, p.rebuilt = map[string][]byte{}, map[string][]byte{}
	}
	if subscription == p.Live {
		p.live[lane] = cursor
		return
	}
	p.rebuilt[lane], p.Done = cursor, p.Done || table == p.Table
}

// behind returns the rebuild's largest lag over all lanes, in events.
func (p *Progress) behind() (maxLag uint64, err error) {
	if len(p.rebuilt) == 0 {
		maxLag = 1
	}
	for lane, at := range p.live {
		behind, err := p.Behind(at, p.rebuilt[lane])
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
func catchUp(ctx context.Context, poll func() (*Progress, error)) (*Progress, error) {
	for until := time.Now().Add(replaceTimeout); ; time.Sleep(replaceInterval) {
		p, err := poll()
		if err != nil || p.Done {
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
