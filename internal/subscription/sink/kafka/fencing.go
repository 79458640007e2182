package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/subscription"
)

// fencing tracks how often other producers have taken a lane's transactional ID. The shard's next leader does so, as
// does a concurrently running copy of the cluster or an operator who pauses the lane. A transaction timeout looks the
// same.
type fencing struct {
	fenced        bool // the ID was taken from this sink
	times         int  // consecutive fencings without a successful transaction
	foreignWrites int  // fencings after which another writer had moved the checkpoint
}

const (
	// stepDownDelay is how long a deposed leader may take to notice. Its worker stops within this time and does not
	// reacquire the ID.
	stepDownDelay = 2 * time.Second
	// maxFencings is how many consecutive fencings stop the lane.
	maxFencings = 4
)

// wait delays reacquiring the ID after a fencing, so that the worker of a deposed leader can stop first.
func (r *fencing) wait(ctx context.Context) error {
	if !r.fenced {
		return nil
	}
	return retry.Sleep(ctx, stepDownDelay)
}

// check evaluates the checkpoint that was found after reacquiring the ID. It tolerates one write by another producer,
// and returns a FaultStop failure after the second.
func (r *fencing) check(id string, foreign bool) error {
	if !r.fenced {
		return nil
	}
	r.fenced = false
	r.times++
	if foreign {
		r.foreignWrites++
	}
	if r.foreignWrites < 2 && r.times < maxFencings {
		return nil
	}
	*r = fencing{}
	return &subscription.Failure{Fault: subscription.FaultStop, Message: fmt.Sprintf("another producer is using transactional ID %s, such as a copy "+
		"of this cluster or a stale process; stop it, then resume the subscription", id)}
}

// committed records a successful transaction.
func (r *fencing) committed() { r.times = 0 }
