package lane

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
)

// suspectedCore returns a core that skips an event after one attempt. The first event of streamA has just failed for an
// unclear reason, and its retry is in flight.
func suspectedCore(now time.Time, mode Mode) (*Core, *Delivery) {
	set := coreSettings
	set.Attempts, set.MinRetryDuration, set.OnError, set.Mode = 1, time.Millisecond, SkipEvent, mode
	c := loadedCore(now, set, subscription.Checkpoint{})
	c.Read(now, c.progress.epoch, append(eventsOf("b", 1), eventsOf("a", 2, 3)...), position.Position{Offset: 3})
	first := c.Next(now).Deliver
	c.Delivered(now, first[0].ID, nil)
	c.Delivered(now, first[1].ID, &subscription.Failure{Code: "500"})
	now = now.Add(100 * time.Millisecond)
	c.Replayed(now, c.Next(now).Streams[0], eventsOf("a", 2, 3), false)
	return c, c.Next(now).Deliver[0]
}

// TestOutageIsNotAttributedToRecoveredEvent checks that the failure of one event is not attributed to the next one, which
// has only met a partial outage.
func TestOutageIsNotAttributedToRecoveredEvent(t *testing.T) {
	now := time.Now()
	c, retry := suspectedCore(now, Events)
	now = now.Add(200 * time.Millisecond)
	c.Delivered(now, retry.ID, nil)
	c.Delivered(now, c.Next(now).Deliver[0].ID, &subscription.Failure{Fault: subscription.FaultSink, Partial: true})
	if c.Next(now.Add(AttributionTimeout)); c.counts.Skipped > 0 {
		t.Errorf("an event was skipped because of an outage: %+v", c.progress.Holds)
	}
}

// TestCommandInFlightIsNotSkipped checks that the error policy does not apply while a retry can still be accepted.
func TestCommandInFlightIsNotSkipped(t *testing.T) {
	now := time.Now()
	c, _ := suspectedCore(now, Commands)
	now = now.Add(200 * time.Millisecond)
	c.Read(now, c.progress.epoch, eventsOf("b", 4), position.Position{Offset: 4})
	if c.Delivered(now, c.Next(now).Deliver[0].ID, nil); c.counts.Skipped > 0 {
		t.Errorf("an event was skipped during its retry: %+v", c.progress.Holds)
	}
}
