package sqlsink

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Progress compares the cursors of a live table with those of the one that is rebuilt for it.
type Progress struct {
	subscription.Replacement
	// Table is the live one's name, as cursors have it.
	Table string
	// Done: the rebuilt table has taken its place before.
	Done          bool
	live, rebuilt map[string][]byte
}

// Add takes a cursor: whose it is, its lane, and the table that it stands for.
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

// Behind is how many events the lane has to go that is behind most.
func (p *Progress) Behind() (most uint64, err error) {
	if len(p.rebuilt) == 0 {
		most = 1
	}
	for lane, at := range p.live {
		behind, err := subscription.Behind(at, p.rebuilt[lane])
		if err != nil {
			return 0, err
		}
		most = max(most, behind)
	}
	return most, nil
}

const (
	// ReplaceTimeout is how long a live table is held up while the last events arrive in the rebuilt one.
	ReplaceTimeout  = 5 * time.Second
	replaceInterval = 20 * time.Millisecond
)

// CatchUp asks for the progress until nothing is behind, or the rebuilt table has taken its place.
func CatchUp(ctx context.Context, look func() (*Progress, error)) (*Progress, error) {
	for until := time.Now().Add(ReplaceTimeout); ; time.Sleep(replaceInterval) {
		p, err := look()
		if err != nil || p.Done {
			return p, err
		}
		switch behind, err := p.Behind(); {
		case err != nil || behind == 0:
			return p, err
		case time.Now().After(until) || ctx.Err() != nil:
			return p, subscription.ErrBehind
		}
	}
}
