package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// rivals is what is known of others who take a lane's transactional id. The next leader of the shard does; so does a
// copy of the cluster that runs beside it, or a person who pauses the lane, and a transaction that took too long looks
// the same.
type rivals struct {
	fenced bool // the id was taken from us
	times  int  // in a row without a transaction of ours
	wrote  int  // how often somebody else had moved the cursor then
}

const (
	// stepDown is how long a leader may take to notice that it is none any more: its worker ends meanwhile, and takes
	// nothing back.
	stepDown = 2 * time.Second
	// mostTimes is how often in a row the id is taken back for nothing.
	mostTimes = 4
)

// wait lets a worker end whose shard has another leader.
func (r *rivals) wait(ctx context.Context) error {
	if !r.fenced {
		return nil
	}
	select {
	case <-time.After(stepDown):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// judge takes what was found when the id was taken back: that is done once, and then somebody else uses it.
func (r *rivals) judge(id string, stranger bool) error {
	if !r.fenced {
		return nil
	}
	r.fenced = false
	r.times++
	if stranger {
		r.wrote++
	}
	if r.wrote < 2 && r.times < mostTimes {
		return nil
	}
	*r = rivals{}
	return &subscription.Failure{Fault: subscription.FaultStop, Words: fmt.Sprintf("another producer is using transactional ID %s, such as a copy "+
		"of this cluster or a stale process; stop it, then resume the subscription", id)}
}

// passed notes a transaction of ours.
func (r *rivals) passed() { r.times = 0 }
