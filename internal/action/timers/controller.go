package timers

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/router"
)

// Controller derives the workers' Control from the cluster's metadata, and operates the test clock.
type Controller struct {
	Meta   *meta.Meta
	Router *router.Router
	Others peer.Broadcaster
	// TestClock allows advancing the time of timers and commands.
	TestClock bool
	Clock     clock.Clock
}

// Control returns the state that controls the timer workers. Without the test clock, it ignores any stored shift.
func (c *Controller) Control() (Control, <-chan struct{}) {
	state, changed := c.Meta.Timers()
	control := Control{Enabled: c.Meta.CanHaveTimers(), Paused: state.Paused != "", Confirmed: state.Resumed}
	if c.TestClock {
		control.Shift = state.TimerShift
	}
	return control, changed
}

// Now returns the time by which timers fire.
func (c *Controller) Now() time.Time {
	control, _ := c.Control()
	return c.Clock.Now().Add(control.Shift)
}

// CommandShift returns the function that reports how far the test clock is ahead for commands, or nil without the test
// clock.
func (c *Controller) CommandShift() func() time.Duration {
	if !c.TestClock {
		return nil
	}
	return func() time.Duration {
		state, _ := c.Meta.Timers()
		return state.CommandShift
	}
}

// Advance moves the cluster's test clock forward; see TestClock.
func (c *Controller) Advance(ctx context.Context, d time.Duration, undelivered func(context.Context) (string, error)) (time.Time, error) {
	if !c.TestClock {
		return time.Time{}, errs.New(errs.Unsupported, "cannot advance the time: this node has no test clock; use gesta dev, or start a test node with --timers-test-clock")
	}
	if err := c.Meta.Refresh(ctx); err != nil {
		return time.Time{}, err
	}
	tc := TestClock{Control: c.Control, SetShift: c.setShift, Undelivered: undelivered, Clock: c.Clock}
	for _, number := range c.Router.Shards() {
		log, err := c.Router.Shard(number)
		if err != nil {
			return time.Time{}, err
		}
		tc.Shards = append(tc.Shards, log)
	}
	return tc.Advance(ctx, d)
}

// methodRefreshClock is the peer method that waits until a node knows the current shifts of the test clock.
var methodRefreshClock = peer.NewMethod[peer.Empty, peer.Empty]("timers.refresh_clock")

// ServePeers registers the handlers for other nodes' requests.
func (c *Controller) ServePeers(mux *peer.Mux) {
	methodRefreshClock.Handle(mux, func(ctx context.Context, _ peer.Empty) (peer.Empty, error) {
		return peer.Empty{}, c.Meta.Refresh(ctx)
	})
}

// refreshClockTimeout limits the wait for other nodes, which may be down.
const refreshClockTimeout = 5 * time.Second

// setShift raises the shift of the test clock. It shifts commands on all nodes before timers, so that no timer's
// command appears to arrive before its due time.
func (c *Controller) setShift(ctx context.Context, shift time.Duration) error {
	if err := c.Meta.ShiftClock(ctx, shift, 0); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, refreshClockTimeout)
	defer cancel()
	methodRefreshClock.Broadcast(limited, c.Others, peer.Empty{}) // a node that is down catches up when it starts
	return c.Meta.ShiftClock(ctx, shift, shift)
}
