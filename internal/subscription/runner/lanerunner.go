package runner

import (
	"context"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/supervisor"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// laneKey identifies a lane by subscription ID, shard and number.
type laneKey struct {
	id    string
	shard uint32
	lane  int
}

// laneRunner is a lane on this node, for one version of its subscription and one pause state. It is safe for concurrent
// use: its fields are immutable or synchronize themselves.
type laneRunner struct {
	*supervisor.Task[worker]
	sub    definition // sub.name is the name at the time of creation; see name
	lane   subscription.Lane
	log    Log
	remote bool // the shard may be led by another node

	currentName atomic.Pointer[string]
	head        atomic.Uint64                  // last known end of the shard
	opening     *health.Progress               // the lane has no worker yet
	delay       atomic.Pointer[health.Problem] // why the lane was stalled or behind at the last health check, or nil
	idleLag     idleLag
	unreadLag   idleLag // the events beyond the window of a stopped worker
}

// key returns the lane's key in Subscriptions.lanes.
func (r *laneRunner) key() laneKey { return laneKey{r.lane.Subscription, r.lane.Shard, r.lane.Number} }

// name returns the subscription's current name. Renaming a subscription does not restart its lanes.
func (r *laneRunner) name() string { return *r.currentName.Load() }

// adopt takes over the name of the subscription's next definition, and reports whether the lane can continue to run
// under that definition. A lane that awaits a rebuild reloads its checkpoint after any change of the resources, because
// the end of a rebuild is such a change.
func (r *laneRunner) adopt(next definition) bool {
	r.currentName.Store(&next.name)
	if w, _ := r.Worker(); w != nil && w.awaitsRebuild.Load() && next.plannedVersion != r.sub.plannedVersion {
		return false
	}
	return next.canKeepWorker(&r.sub)
}

// state returns the lane's worker, if it has one, and the reason why it is not delivering, if one is known. Both are
// empty while the lane is starting.
func (r *laneRunner) state() (w *worker, reason string) {
	w, err := r.Worker()
	switch {
	case r.sub.paused:
		return nil, subscription.Paused
	case errs.AsPanic(err) != nil:
		return nil, fmt.Sprintf("stopped by an internal error (%s); no event was parked or skipped, and the stack is in the "+
			"node's log. Report the bug, then retry with `gesta subscriptions resume %s`", err, r.name())
	case err != nil:
		return w, err.Error()
	}
	return w, ""
}

// execute runs an operator command on the lane's worker and waits until its effect is stored in the checkpoint.
func (r *laneRunner) execute(ctx context.Context, do func(*lane.Core) error) error {
	w, reason := r.state()
	if w == nil {
		return r.errNoWorker(reason)
	}
	return w.execute(ctx, do)
}

// errNoWorker returns the error for a command that needs a worker, given the reason that state returned.
func (r *laneRunner) errNoWorker(reason string) error {
	if reason == "" {
		return supervisor.ErrWorkerStopped
	}
	return errs.New(errs.Unavailable, "subscription %s is not running on shard %d (%s); fix the cause, then retry", r.name(), r.lane.Shard, reason)
}

// flushCheckpoint writes the lane's checkpoint if that is possible quickly. A new definition must not see events that
// the old one filtered out, and a paused lane has no worker that remembers its progress.
func (r *laneRunner) flushCheckpoint(ctx context.Context) {
	w, _ := r.state()
	if w == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*StatusTimeout)
	defer cancel()
	w.status(ctx, math.MaxUint64) // makes the reader report its position
	// On failure, some events may be delivered again.
	_ = w.execute(ctx, (*lane.Core).Flush)
}
