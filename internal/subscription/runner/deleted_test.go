package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// funcSink is a Sink that calls a function for each event.
type funcSink func(*subscription.Event) error

func (p funcSink) Deliver(_ context.Context, events []subscription.Event) error {
	for i := range events {
		if err := p(&events[i]); err != nil {
			return err
		}
	}
	return nil
}

func (funcSink) Close() {}

// TestStreamDeletedWhileParked checks that deleting a parked stream unparks it, so that the sink receives the tombstone and
// later events.
func TestStreamDeletedWhileParked(t *testing.T) {
	for _, policy := range []lane.ErrorPolicy{lane.ParkStream, lane.ParkEvent} {
		synctest.Test(t, func(t *testing.T) {
			log, set := subscriptiontest.NewMemLog(), testSettings
			set.OnError = policy
			var got []string
			sink := funcSink(func(e *subscription.Event) error {
				if string(e.View.Type) == "Bad" {
					return &subscription.Failure{Fault: subscription.FaultEvent, Message: "Ann Example is no number"}
				}
				got = append(got, fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision))
				return nil
			})
			log.Add("orders", "a", "Bad", 1)
			log.Add("orders", "b", "Paid", 1)
			w, stop := startWithSettings(t, ordersPipeline(Pipeline{Sink: sink}), set, log)
			defer stop()
			<-time.After(time.Hour)
			if s := w.status(t.Context(), 0); len(s.Held) != 1 || !s.Held[0].Parked() {
				t.Fatalf("%+v", s.Held)
			}
			log.Remove(1)
			if _, err := log.Append(t.Context(), event.NewErasureTombstone("orders", "a", "gone", event.Expect{}, time.Now())); err != nil {
				t.Fatal(err)
			}
			log.Add("orders", "a", "Paid", 1)
			<-time.After(time.Minute)
			synctest.Wait()
			if s := w.status(t.Context(), 0); len(s.Held) != 0 || !slices.Equal(got, []string{"b/1", "a/2", "a/3"}) || s.LastError != "refused" {
				t.Errorf("delivered %v; holds %+v; last error %q", got, s.Held, s.LastError)
			}
		})
	}
}

// TestEventDeletedWhileBuffered checks that an event that is deleted while it is buffered is not delivered.
func TestEventDeletedWhileBuffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := subscriptiontest.NewMemLog()
		var open atomic.Bool
		var got []string
		sink := funcSink(func(e *subscription.Event) error {
			if !open.Load() {
				return &subscription.Failure{Fault: subscription.FaultSink, Message: "sink is unreachable"}
			}
			got = append(got, string(e.View.Key))
			return nil
		})
		group := newTestGroup(t)
		for _, key := range []string{"a", "b", "c"} {
			log.Add("orders", key, "Paid", 1)
		}
		_, stop := start(t, ordersPipeline(Pipeline{Sink: sink}), log)
		defer stop()
		one := testSettings
		one.BatchEvents, one.Mode = 1, lane.Consumers
		_, end := startWithSettings(t, group.source(log), one, log)
		defer end()
		<-time.After(time.Minute)
		log.Remove(2)
		open.Store(true)
		<-time.After(time.Hour)
		synctest.Wait()
		if slices.Sort(got); !slices.Equal(got, []string{"a", "c"}) {
			t.Errorf("the sink got %v", got)
		}
		var taken []string
		for range 4 {
			synctest.Wait()
			for _, a := range group.take(1, time.Minute) {
				taken = append(taken, a.GetEvent().GetKey())
			}
		}
		if slices.Sort(taken); !slices.Equal(taken, []string{"a", "c"}) {
			t.Errorf("the consumer got %v", taken)
		}
	})
}

// emptiedLog is a MemLog in which a stream is empty once its newest event has been removed.
type emptiedLog struct{ *subscriptiontest.MemLog }

func (l emptiedLog) Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error) {
	head, at, err := l.MemLog.Head(ctx, topic, key)
	if l.Removed[head.Offset] {
		head = event.Head{}
	}
	return head, at, err
}

// TestTopicDeletedOnRemoteReplica checks that all events of a deleted topic are dropped from a batch, and that compacted
// events are kept, if the reader does not report topic deletions.
func TestTopicDeletedOnRemoteReplica(t *testing.T) {
	log := emptiedLog{subscriptiontest.NewMemLog()}
	log.Add("deleted", "a", "Paid", 2)
	log.Add("deleted", "b", "Paid", 1)
	log.Add("compacted", "a", "Paid", 2)
	log.Removed = map[uint64]bool{1: true, 2: true, 3: true, 4: true}
	events, err := dropDeleted(t.Context(), log, log.Events, false)
	var got []uint64
	for i := range events {
		got = append(got, events[i].View.Offset)
	}
	if err != nil || !slices.Equal(got, []uint64{4, 5}) {
		t.Errorf("kept offsets %v with error %v, want [4 5]", got, err)
	}
}

// failingCondition is a Condition that always fails, as if a field were missing.
type failingCondition struct{}

func (failingCondition) MatchStrict([]byte, *eventwire.View) (bool, error) {
	return false, errors.New("no such field")
}

// TestTombstonesBypassFilter checks that tombstones bypass the filter for sinks that want them, and are never counted
// as filter errors.
func TestTombstonesBypassFilter(t *testing.T) {
	c := event.NewErasureTombstone("orders", "a", "gone", event.Expect{}, time.Unix(1, 0))
	recorded := eventwire.AppendRecorded(nil, c.Streams[0].Events[0].Bytes, 1, 1, []byte("orders"), []byte("a"), 1)
	var v eventwire.View
	if err := eventwire.ViewRecorded(recorded, &v); err != nil {
		t.Fatal(err)
	}
	for _, wants := range []bool{true, false} {
		is := &condition{all: true, where: failingCondition{}, removals: wants}
		if got, err := is.Match(recorded, &v); got != wants || err != nil || is.filterErrors.Count != 0 {
			t.Errorf("wanted %v: %v, %v, %+v", wants, got, err, is.filterErrors)
		}
	}
}

// reportingLog is a MemLog that implements RemovalReporter.
type reportingLog struct {
	*subscriptiontest.MemLog
	inexact  bool
	removals atomic.Uint64
	rechecks atomic.Int64
	// afterRead, if set, is called after a batch with events has been read and before it is returned.
	afterRead func(event.ReadSpec)
}

func (l *reportingLog) LastRemoval() (uint64, bool) { return l.removals.Load(), !l.inexact }

// erase removes one event and reports the removal. Only the first call has an effect.
func (l *reportingLog) erase(offset uint64) {
	if l.removals.Load() == 0 {
		l.Remove(offset)
		l.removals.Add(1)
	}
}

func (l *reportingLog) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if string(spec.Topic) == event.Erasures {
		l.rechecks.Add(1)
	}
	r, err := l.MemLog.Read(ctx, spec)
	if err != nil || l.afterRead == nil {
		return r, err
	}
	return notifyingReader{r, func() { l.afterRead(spec) }}, nil
}

// notifyingReader calls notify before it returns a batch with events.
type notifyingReader struct {
	event.Reader
	notify func()
}

func (r notifyingReader) Next(ctx context.Context) (event.Batch, error) {
	b, err := r.Reader.Next(ctx)
	if len(b.Events) > 0 {
		r.notify()
	}
	return b, err
}

// TestErasedJustAfterRead checks that an erased event is dropped even if no time has passed since it was read.
func TestErasedJustAfterRead(t *testing.T) {
	for _, during := range []string{"read", "inexact read", "replay", "earlier delivery", "state"} {
		t.Run(during, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := &reportingLog{MemLog: subscriptiontest.NewMemLog(), inexact: during == "inexact read"}
				log.Add("orders", "a", "Paid", 3)
				var got []uint64
				pipeline := Pipeline{Sink: funcSink(func(e *subscription.Event) error {
					if during == "replay" && log.removals.Load() == 0 {
						return &subscription.Failure{Fault: subscription.FaultEvent}
					}
					if during == "earlier delivery" {
						log.erase(2)
					}
					got = append(got, e.View.Offset)
					return nil
				})}
				log.afterRead = func(spec event.ReadSpec) {
					replay := spec.Scope == event.ScopeStream && string(spec.Topic) == "orders"
					if spec.Follow && strings.HasSuffix(during, "read") || replay && during == "replay" {
						log.erase(2)
					}
				}
				if during == "state" {
					pipeline.State = eachState(func(_ context.Context, _, _ string, revision uint64, _ *event.State) (*event.State, error) {
						if revision == 2 {
							log.erase(2)
						}
						return &event.State{}, nil
					})
				}
				set := testSettings
				set.BatchEvents = 1
				_, stop := startWithSettings(t, ordersPipeline(pipeline), set, log)
				<-time.After(time.Minute)
				if stop(); !slices.Equal(got, []uint64{1, 3}) {
					t.Errorf("delivered offsets %v, want [1 3]", got)
				}
			})
		})
	}
}

// TestErasedJustAfterOffer checks that a consumer does not receive an event that was erased after it was offered, and
// that events read after the erasure are not rechecked, however long they wait.
func TestErasedJustAfterOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, group, set := &reportingLog{MemLog: subscriptiontest.NewMemLog()}, newTestGroup(t), testSettings
		set.BatchEvents, set.Mode = 1, lane.Consumers
		log.Add("orders", "a", "Paid", 1)
		_, stop := startWithSettings(t, group.source(log), set, log)
		defer stop()
		consume := func() int {
			synctest.Wait()
			taken := group.take(10, time.Minute)
			for _, a := range taken {
				group.respond(a, nil)
			}
			return len(taken)
		}
		synctest.Wait()
		if log.erase(1); consume() != 0 {
			t.Error("the consumer received the erased event")
		}
		log.Add("orders", "b", "Paid", 1) // completes the read that began before the erasure
		consume()
		log.rechecks.Store(0)
		log.Add("orders", "c", "Paid", 1)
		<-time.After(10 * recheckAfter)
		if n := consume(); n != 1 || log.rechecks.Load() != 0 {
			t.Errorf("received %d events after %d rechecks, want 1 event and no recheck", n, log.rechecks.Load())
		}
	})
}
