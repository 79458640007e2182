package statebatch

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

func TestWindow(t *testing.T) {
	const fast, slow, events = time.Millisecond, 100 * time.Millisecond, 1000
	const queued = 2 * maxOverloadLatency
	for _, c := range []struct {
		name               string
		took, timeout      time.Duration
		revision           uint64
		follows, oneEntity bool
		commands           int
		idleStates         int // how many states of a batch are delivered before the commands arrive
		err                error
		want               int
	}{
		{name: "fast handler", took: fast, revision: 1, want: maxWindow},
		{name: "slow handler", took: slow, revision: 1, want: minWindow},
		{name: "longer streams", took: fast, revision: maxWindowEvents / 16, want: 16},
		{name: "the longest streams", took: fast, revision: 1 << 63, want: minWindow},
		{name: "a build yields to commands", took: slow, commands: 50, want: minWindow},
		{name: "a follower outpaces commands", took: slow, revision: 1 << 63, follows: true, commands: 50, want: 200},
		{name: "overload", took: 2 * maxOverloadLatency, follows: true, commands: 50, want: minWindow},
		{name: "short timeout", took: slow, timeout: slow * 3 / 2, follows: true, commands: 50, want: minWindow},
		{name: "crashes", took: fast, timeout: time.Minute, follows: true, commands: 50, err: errs.New(errs.Unavailable, "lost"), want: minWindow},
		{name: "one entity", took: fast, follows: true, oneEntity: true, commands: 1, want: 1},
		{name: "pipelined commands", took: slow, follows: true, oneEntity: true, commands: 50, want: 200},
		{name: "a later burst", took: slow, follows: true, commands: 50, idleStates: 10, want: 200},
		{name: "a later pipelined burst", took: slow, follows: true, oneEntity: true, commands: 50, idleStates: 10, want: 200},
		{name: "a backlog", took: queued, timeout: time.Minute, revision: 5, follows: true, commands: 500, want: 100},
		{name: "a backlog and long streams", took: queued, timeout: time.Minute, revision: 1 << 20, follows: true, commands: 1 << 16, want: minWindow},
		{name: "a backlog near the timeout", took: queued, timeout: queued, revision: 5, follows: true, commands: 500, want: minWindow},
	} {
		synctest.Test(t, func(t *testing.T) {
			var mu sync.Mutex
			var inFlight, peak, delivered int
			b := &Batch{Query: Query{InOrder: true, Follows: c.follows}}
			b.Load = func() Load {
				mu.Lock()
				defer mu.Unlock()
				if delivered < c.idleStates {
					return Load{}
				}
				return Load{c.commands, c.timeout}
			}
			b.Window.Latency = func() time.Duration { return 2 * fast }
			b.Deliver = func(int, Result) error {
				mu.Lock()
				defer mu.Unlock()
				inFlight--
				delivered++
				return nil
			}
			state := func(context.Context, int) (*event.State, error) {
				mu.Lock()
				inFlight++
				peak = max(peak, inFlight)
				mu.Unlock()
				<-time.After(c.took)
				return nil, c.err
			}
			for key := range events {
				if c.oneEntity {
					key = 0
				}
				b.Events = append(b.Events, Event{Key: fmt.Append(nil, key), Revision: c.revision})
			}
			for range 2 { // the first batch adjusts the window
				peak, delivered = 0, 0
				if err := b.Compute(t.Context(), state); err != nil {
					t.Fatal(err)
				}
			}
			if peak != c.want || delivered != events {
				t.Errorf("%s: %d of %d states at once, want %d of %d", c.name, peak, delivered, c.want, events)
			}
		})
	}
}
