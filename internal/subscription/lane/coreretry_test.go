package lane

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
)

var coreSettings = Settings{Concurrency: 4, BatchEvents: 50, BatchBytes: 1 << 20, Attempts: 5, MinRetryDuration: time.Minute, WindowBytes: 1 << 20, WindowEvents: 1000}

// streamA is the stream whose retries the tests in this file control.
var streamA = subscription.HoldKey{Topic: "t", Key: "a"}

// eventsOf returns events of a stream whose offsets equal their revisions.
func eventsOf(key string, revisions ...uint64) (events []subscription.Event) {
	for _, n := range revisions {
		events = append(events, subscription.Event{View: eventwire.View{Topic: []byte("t"), Key: []byte(key), Offset: n, Revision: n}})
	}
	return events
}

// loadedCore returns a core that has loaded a checkpoint, and that delivers one event per call.
func loadedCore(now time.Time, set Settings, at subscription.Checkpoint) *Core {
	set.BatchEvents = 1
	c := NewCore(set)
	c.Next(now)
	c.Loaded(now, at, subscription.Row{})
	return c
}

// TestFailureIsNotAttributedToRecoveredStream checks that the error policy does not apply to the event after one whose retry has
// succeeded before its failure was attributed.
func TestFailureIsNotAttributedToRecoveredStream(t *testing.T) {
	now, set := time.Now(), coreSettings
	set.Attempts, set.MinRetryDuration, set.OnError = 1, time.Millisecond, SkipEvent
	c := loadedCore(now, set, subscription.Checkpoint{})
	c.Read(now, c.progress.epoch, append(eventsOf("b", 1), eventsOf("a", 2, 3)...), position.Position{Offset: 3})
	first := c.Next(now).Deliver
	c.Delivered(now, first[0].ID, nil)
	c.Delivered(now, first[1].ID, &subscription.Failure{Code: "500"})
	now = now.Add(100 * time.Millisecond)
	c.Replayed(now, c.Next(now).Streams[0], eventsOf("a", 2), true)
	c.Delivered(now, c.Next(now).Deliver[0].ID, nil)
	c.Next(now.Add(AttributionTimeout))
	if h := c.progress.Holds[streamA]; c.counts.Skipped > 0 || h.Revision != 3 {
		t.Errorf("an event that has not failed was skipped: %+v", h)
	}
}

// TestStaleReplayReadIsIgnored checks that a replay does not deliver the events that an earlier replay has requested.
func TestStaleReplayReadIsIgnored(t *testing.T) {
	now := time.Now()
	c := loadedCore(now, coreSettings, subscription.Checkpoint{
		Position: position.Position{Offset: 2}, Holds: map[subscription.HoldKey]subscription.Hold{streamA: {Revision: 1, Offset: 1, Attempts: 1, RetryAt: 1}},
	})
	stale := c.Next(now).Streams[0]
	if err := c.Skip(now, streamA, 1); err != nil {
		t.Fatal(err)
	}
	k := c.Next(now)
	c.Written(now, k.Write, nil)
	c.Replayed(now, stale, eventsOf("a", 1, 2), false)
	c.Replayed(now, k.Streams[0], eventsOf("a", 2), false)
	var got []uint64
	for k = c.Next(now); len(k.Deliver) > 0; k = c.Next(now) {
		got = append(got, k.Deliver[0].Events[0].View.Revision)
		c.Delivered(now, k.Deliver[0].ID, nil)
	}
	if !slices.Equal(got, []uint64{2}) {
		t.Errorf("delivered revisions %v, want only 2", got)
	}
}

// TestSkipInDeferredStream checks that the failing event of a deferred stream can be skipped if filtered events precede
// it.
func TestSkipInDeferredStream(t *testing.T) {
	now := time.Now()
	c := loadedCore(now, coreSettings, subscription.Checkpoint{
		Position: position.Position{Offset: 9}, Holds: map[subscription.HoldKey]subscription.Hold{streamA: {Revision: 2, Offset: 1, RetryAt: 1, Newest: 9}},
	})
	c.Replayed(now, c.Next(now).Streams[0], eventsOf("a", 5, 9), false)
	c.Delivered(now, c.Next(now).Deliver[0].ID, &subscription.Failure{Fault: subscription.FaultSink})
	if err := c.Skip(now, streamA, 5); err != nil || c.progress.Holds[streamA].Revision != 6 {
		t.Errorf("Skip returned %v; hold: %+v", err, c.progress.Holds[streamA])
	}
}

// TestSkipDuringRetry checks that a retry that fails after its event was skipped does not block the stream again.
func TestSkipDuringRetry(t *testing.T) {
	now := time.Now()
	c := loadedCore(now, coreSettings, subscription.Checkpoint{
		Position: position.Position{Offset: 2}, Holds: map[subscription.HoldKey]subscription.Hold{streamA: {Revision: 2, Offset: 2, Attempts: 1, RetryAt: 1}},
	})
	c.Replayed(now, c.Next(now).Streams[0], eventsOf("a", 2), false)
	retry := c.Next(now).Deliver[0]
	if err := c.Skip(now, streamA, 2); err != nil {
		t.Fatal(err)
	}
	c.Replayed(now, c.Next(now).Streams[0], nil, false)
	if c.Delivered(now, retry.ID, &subscription.Failure{Fault: subscription.FaultSink}); len(c.progress.Holds) > 0 {
		t.Errorf("the stream would be delivered again: %+v", c.progress.Holds)
	}
}

// TestPartialOutageSuggestsNoSkip checks that the status does not suggest skipping an event that lacks only a handler.
func TestPartialOutageSuggestsNoSkip(t *testing.T) {
	now := time.Now()
	c := loadedCore(now, coreSettings, subscription.Checkpoint{})
	for i, key := range []string{"a", "b"} {
		offset := uint64(i + 1)
		c.Read(now, c.progress.epoch, eventsOf(key, offset), position.Position{Offset: offset})
		c.Delivered(now, c.Next(now).Deliver[0].ID, &subscription.Failure{Fault: subscription.FaultSink, Partial: true, Reason: "no handler"})
	}
	if s := c.Status(now); s.State != subscription.Retrying || strings.Contains(s.Reason, "skip") {
		t.Errorf("%s: %s", s.State, s.Reason)
	}
}

// TestRetryingEndsWithTheFailingEvent checks that a lane leaves the state retrying when its only failing event is parked
// or skipped, although no delivery succeeds afterwards.
func TestRetryingEndsWithTheFailingEvent(t *testing.T) {
	for _, outcome := range []string{"parked", "skipped"} {
		now, set := time.Now(), coreSettings
		set.Attempts, set.MinRetryDuration = 1, time.Millisecond
		c := loadedCore(now, set, subscription.Checkpoint{})
		c.Read(now, c.progress.epoch, append(eventsOf("b", 1), eventsOf("a", 2)...), position.Position{Offset: 2})
		first := c.Next(now).Deliver
		c.Delivered(now, first[0].ID, nil)
		c.Delivered(now, first[1].ID, &subscription.Failure{Code: "500"})
		retry := func(f *subscription.Failure) {
			c.Replayed(now, c.Next(now).Streams[0], eventsOf("a", 2), true)
			c.Delivered(now, c.Next(now).Deliver[0].ID, f)
		}
		now = now.Add(100 * time.Millisecond) // the retry fails before the first failure is attributed
		retry(&subscription.Failure{Code: "500"})
		if s := c.Status(now); s.State != subscription.Retrying {
			t.Fatalf("state of a failing lane is %s", s.State)
		}
		if outcome == "parked" {
			now = now.Add(time.Minute)
			retry(&subscription.Failure{Fault: subscription.FaultEvent})
		} else if err := c.Skip(now, streamA, 2); err != nil {
			t.Fatal(err)
		}
		if s := c.Status(now); s.State != subscription.Running {
			t.Errorf("state after the event was %s is %s: %s", outcome, s.State, s.Reason)
		}
	}
}

// TestReplayWithTooManyNewerEvents checks that a dead letter stays parked if its newer events cannot be applied with it.
func TestReplayWithTooManyNewerEvents(t *testing.T) {
	now, set, parked := time.Now(), coreSettings, streamA.Event(1)
	set.Mode = Upserts
	c := loadedCore(now, set, subscription.Checkpoint{
		Position: position.Position{Offset: 9}, Reached: 9, Holds: map[subscription.HoldKey]subscription.Hold{parked: {Revision: 1, Offset: 1, RetryAt: 1}},
	})
	c.Replayed(now, c.Next(now).Streams[0], eventsOf("a", 1, 2), true)
	if k, h := c.Next(now), c.progress.Holds[parked]; len(k.Deliver) > 0 || !h.Parked() || !strings.Contains(h.Reason, "too many newer events") {
		t.Errorf("%d deliveries; hold: %+v", len(k.Deliver), h)
	}
}

// TestRetryBetweenOutages checks that the first success after an outage causes a retry, so that the event does not wait
// for the next outage.
func TestRetryBetweenOutages(t *testing.T) {
	now, set := time.Now(), coreSettings
	set.RetryInterval = time.Hour
	c := loadedCore(now, set, subscription.Checkpoint{})
	c.Read(now, c.progress.epoch, eventsOf("b", 1), position.Position{Offset: 1})
	c.Delivered(now, c.Next(now).Deliver[0].ID, nil)
	c.Read(now, c.progress.epoch, eventsOf("a", 2), position.Position{Offset: 2})
	c.Delivered(now, c.Next(now).Deliver[0].ID, &subscription.Failure{Code: "500"})
	now = now.Add(5 * time.Second)
	c.Next(now)
	c.Read(now, c.progress.epoch, eventsOf("b", 3), position.Position{Offset: 3})
	c.Delivered(now, c.Next(now).Deliver[0].ID, nil)
	if reads := c.Next(now).Streams; len(reads) != 1 || reads[0].HoldKey != streamA {
		t.Errorf("replays: %+v", reads)
	}
}

// TestRetryLeavesRequestForSample checks that a retry and the request in log order do not use up a concurrency of 2.
func TestRetryLeavesRequestForSample(t *testing.T) {
	for _, turn := range []bool{false, true} {
		now, set := time.Now(), coreSettings
		set.Concurrency = 2
		c := loadedCore(now, set, subscription.Checkpoint{
			Position: position.Position{Offset: 1}, Holds: map[subscription.HoldKey]subscription.Hold{streamA: {Revision: 1, Offset: 1, Attempts: 1, RetryAt: 1}},
		})
		c.Read(now, c.progress.epoch, eventsOf("b", 2), position.Position{Offset: 2})
		c.Replayed(now, c.Next(now).Streams[0], eventsOf("a", 1), false)
		c.Read(now, c.progress.epoch, append(eventsOf("c", 3), eventsOf("d", 4)...), position.Position{Offset: 4})
		c.scheduler.replayTurn, c.health.timeoutsUntil = turn, now.Add(time.Minute)
		if got := offsets(c.Next(now).Deliver[0]); got != " 4=d4" {
			t.Errorf("the last free request has%s", got)
		}
	}
}
