package runner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// evenRevisions is a Condition that matches even revisions and fails on events of type Broken.
type evenRevisions struct{}

func (evenRevisions) MatchStrict(_ []byte, v *eventwire.View) (bool, error) {
	if string(v.Type) == "Broken" {
		return false, errors.New("no such key: total")
	}
	return v.Revision%2 == 0, nil
}

// startWithSinks runs subscriptions on an in-memory log, with the given sink for each sink type.
func startWithSinks(t *testing.T, d *fakeResources, log *subscriptiontest.MemLog, sinks map[string]subscription.OpenedSink) (*Subscriptions, func()) {
	factories := map[string]subscription.Factory{}
	for name, r := range sinks {
		factories[name] = func(*resource.Subscription) (subscription.OpenedSink, error) { return r, nil }
	}
	m := NewSubscriptions(Options{
		Resources: d.list, Logger: slog.New(slog.DiscardHandler), Factories: factories,
		Compile:     func(string) (Condition, error) { return evenRevisions{}, nil },
		IsLocalNode: func(string) bool { return true },
		ShardState: func(uint32) (uint64, bool) {
			_, end, _ := log.Head(context.Background(), nil, nil)
			return end.Offset, false
		},
	})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		go m.Follow(ctx, func() map[uint32]Log { return map[uint32]Log{1: log} })
		m.Lead(ctx, 1, log)
	}()
	stop := func() { cancel(); <-done; synctest.Wait() }
	t.Cleanup(stop)
	synctest.Wait()
	return m, stop
}

func singleLaneStatus(t *testing.T, m *Subscriptions) lane.Status {
	t.Helper()
	lanes, err := m.Lanes(t.Context(), "")
	if err != nil || len(lanes) != 1 {
		t.Fatalf("%+v %v", lanes, err)
	}
	return lanes[0]
}

const sqliteSpec = `{"topic":"orders","to":{"sqlite":{"file":"x.db","table":"t"}}}`

const postgresSpec = `{"topic":"orders","to":{"postgres":{"url":"postgres://x/y","table":"t"}}}`

// TestLagWhilePaused checks that the lag of a paused subscription grows, and is known to a leader that has never run
// it.
func TestLagWhilePaused(t *testing.T) {
	for name, spec := range map[string]string{"http": subscriptiontest.WebhookSpec, "postgres": postgresSpec, "sqlite": sqliteSpec} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d, log := &fakeResources{}, subscriptiontest.NewMemLog()
				sinks := map[string]subscription.OpenedSink{"http": {Sink: &subscriptiontest.MemSink{}}, "postgres": {TxSink: subscriptiontest.NewMemTable()}, "sqlite": {TxSink: subscriptiontest.NewMemTable()}}
				d.set(subscriptionResource("mails", 1, false, spec))
				m, stop := startWithSinks(t, d, log, sinks)
				log.Add("orders", "a", "Paid", 10)
				synctest.Wait()
				d.set(subscriptionResource("mails", 1, true, spec))
				synctest.Wait()
				at := singleLaneStatus(t, m).Position
				log.Add("others", "a", "Paid", 3)
				<-time.After(time.Hour)
				if s := singleLaneStatus(t, m); s.State != subscription.Paused || !s.Oldest.IsZero() {
					t.Errorf("nothing waits: %+v", s)
				}
				due := time.Now()
				log.Add("orders", "a", "Paid", 5)
				<-time.After(time.Hour)
				held := func(m *Subscriptions) {
					t.Helper()
					if s := singleLaneStatus(t, m); at.Offset < 10 || s.Position != at || s.Lag() != 5 || !s.Oldest.Equal(due) {
						t.Errorf("at %v, due since %v: %+v", at, due, s)
					}
				}
				held(m)
				stop()
				m, _ = startWithSinks(t, d, log, sinks)
				held(m)
			})
		})
	}
}

// unreachableTable is a TxSink whose connection can fail.
type unreachableTable struct {
	subscriptiontest.MemTable
	unreachable atomic.Bool
}

func (f *unreachableTable) Load(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	if f.unreachable.Load() {
		return subscription.Row{}, &subscription.Failure{Fault: subscription.FaultSink, Message: "connection refused"}
	}
	return f.MemTable.Load(ctx, lane)
}

func (f *unreachableTable) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	if f.unreachable.Load() {
		return subscription.ErrOutcomeUnknown
	}
	return f.MemTable.Commit(ctx, lane, known, next, events)
}

// TestLagDuringOutage checks that the lag is known while the sink that stores the checkpoint is down, even to a new
// leader.
func TestLagDuringOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, broken := &fakeResources{}, subscriptiontest.NewMemLog(), &unreachableTable{MemTable: subscriptiontest.MemTable{Counts: map[string]int{}}}
		d.set(subscriptionResource("mails", 1, false, postgresSpec))
		sinks := map[string]subscription.OpenedSink{"postgres": {TxSink: broken}}
		m, stop := startWithSinks(t, d, log, sinks)
		log.Add("orders", "a", "Paid", 100)
		<-time.After(time.Minute)
		broken.unreachable.Store(true)
		due := time.Now()
		log.Add("orders", "a", "Paid", 1)
		for range 2 {
			<-time.After(time.Hour)
			s := singleLaneStatus(t, m)
			unreachable := s.State == subscription.Retrying && strings.Contains(s.Reason, "connection refused")
			if !unreachable || s.Lag() == 0 || s.Lag() > 3 || !s.Oldest.Equal(due) {
				t.Errorf("%+v, lag %d, due since %v", s, s.Lag(), due)
			}
			stop()
			m, stop = startWithSinks(t, d, log, sinks)
		}
	})
}

// TestSinkFailingBeforeFirstCommit checks that a sink that has accepted nothing yet is not mistaken for one that has lost its
// checkpoint.
func TestSinkFailingBeforeFirstCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, full := &fakeResources{}, subscriptiontest.NewMemLog(), subscriptiontest.NewMemTable()
		full.Reject = func(*subscription.Event) error {
			return &subscription.Failure{Fault: subscription.FaultSink, Code: "53100"}
		}
		d.set(subscriptionResource("mails", 1, false, postgresSpec))
		sinks := map[string]subscription.OpenedSink{"postgres": {TxSink: full}}
		_, stop := startWithSinks(t, d, log, sinks)
		log.Add("orders", "a", "Paid", 10)
		<-time.After(time.Minute)
		stop()
		full.Reject = nil
		m, _ := startWithSinks(t, d, log, sinks)
		<-time.After(time.Minute)
		if s := singleLaneStatus(t, m); s.State != subscription.Running || full.Len() != 10 {
			t.Errorf("%d events, %+v", full.Len(), s)
		}
	})
}

// unresponsiveSink is a Sink that never responds.
type unresponsiveSink struct{}

func (unresponsiveSink) Deliver(ctx context.Context, _ []subscription.Event) error {
	<-ctx.Done()
	return ctx.Err()
}

func (unresponsiveSink) Close() {}

// TestUnresponsiveSink checks that the status reports a sink that has not responded for a long time.
func TestUnresponsiveSink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"http": {Sink: unresponsiveSink{}}})
		log.Add("orders", "a", "Paid", 1)
		began := time.Now().UTC().Format(time.RFC3339)
		<-time.After(5 * time.Second)
		if s := singleLaneStatus(t, m); s.State != subscription.Running || s.Reason != "" {
			t.Errorf("%+v", s)
		}
		<-time.After(15 * time.Second)
		if s := singleLaneStatus(t, m); s.Reason != "waiting for the sink to respond since "+began {
			t.Errorf("%+v", s)
		}
	})
}

// TestStatusIncludesSkipCommand checks that the status contains a skip command that can be pasted into a shell.
func TestStatusIncludesSkipCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"http": {Sink: &subscriptiontest.RejectingSink{RejectKey: "Ann's"}}})
		log.Add("orders", "Ann's", "Paid", 1)
		<-time.After(20 * time.Second)
		if s := singleLaneStatus(t, m); !strings.Contains(s.Reason, "`gesta subscriptions skip mails 'orders/Ann'\\''s' 1`") {
			t.Errorf("%+v", s)
		}
	})
}

// TestUndelivered checks that the age of parked events counts, although the position has passed them.
func TestUndelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{RejectKey: "bad"}
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"http": {Sink: sink}})
		began := time.Now()
		log.Add("orders", "bad", "Paid", 1)
		for range 10 {
			log.Add("orders", "good", "Paid", 1)
			<-time.After(20 * time.Second)
		}
		s := singleLaneStatus(t, m)
		if len(s.Held) != 1 || !s.Held[0].Parked() || !s.Oldest.IsZero() || !s.Undelivered().Equal(began) {
			t.Errorf("%+v", s)
		}
		if sums := m.Summaries(t.Context(), 1); len(sums) != 2 || sums[1].Parked != 1 || !sums[1].Undelivered.Equal(began) {
			t.Errorf("%+v", sums[len(sums)-1])
		}
	})
}

// TestFilterErrors checks that each event on which the filter fails is counted once, however often it is read.
func TestFilterErrors(t *testing.T) {
	for _, lanes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.MemSink{}
			spec := `{"topic":"orders","where":"data.total > 1","lanes":%d,"to":{"http":{"url":"http://m.example"}}}`
			d.set(subscriptionResource("mails", 1, false, fmt.Sprintf(spec, lanes)))
			m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"http": {Sink: sink}})
			for i := range 6 {
				log.Add("orders", fmt.Sprint("k", i), "Paid", 2)
				log.Add("orders", fmt.Sprint("k", i), "Broken", 1)
				if _, err := m.Lanes(t.Context(), ""); err != nil {
					t.Fatal(err)
				}
			}
			synctest.Wait()
			all, err := m.Lanes(t.Context(), "mails")
			if err != nil || len(all) != lanes {
				t.Fatalf("%+v %v", all, err)
			}
			count, last := uint64(0), ""
			for _, s := range all {
				if count += s.FilterErrors.Count; s.FilterErrors.Count > 0 && !slices.Equal(s.FilterErrors.Types, []string{"Broken"}) {
					t.Errorf("%+v", s.FilterErrors)
				}
				last += sensitive.Reveal(s.FilterErrors.Last) + "\n"
			}
			if count != 6 || !strings.Contains(last, "revision 3 of orders/k5: no such key: total\n") {
				t.Errorf("%d filter errors, last: %s", count, last)
			}
			if s := m.Summaries(t.Context(), 1)[1]; s.FilterErrors != 6 || s.Delivered != 6 {
				t.Errorf("%+v", s)
			}
		})
	}
}

// TestNoConsumer checks that the status reports missing consumers and slow acknowledgments.
func TestNoConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, false, `{"topic":"orders"}`))
		m, _ := startWithSinks(t, d, log, nil)
		log.Add("orders", "a", "Paid", 1)
		<-time.After(time.Minute)
		if s := singleLaneStatus(t, m); s.Reason != "no consumer is connected" {
			t.Errorf("%+v", s)
		}
		ctx, release := context.WithCancel(t.Context())
		c := m.groups.NewConsumer(ctx, "mails_1", time.Minute)
		taken := c.Take(2)
		<-time.After(30 * time.Second)
		if s := singleLaneStatus(t, m); len(taken) != 1 || s.Reason != "" {
			t.Errorf("%d events, %+v", len(taken), s)
		}
		for range 4 {
			<-time.After(20 * time.Second)
			if _, err := m.groups.Extend(ctx, "mails_1", []string{taken[0].GetAttempt()}, time.Minute); err != nil {
				t.Fatal(err)
			}
		}
		if s := singleLaneStatus(t, m); !strings.Contains(s.Reason, "1 events are unacknowledged, the oldest since 2000-01-01T00:01:00Z") {
			t.Errorf("%+v", s)
		}
		release()
		c.Leave(false)
		<-time.After(time.Minute)
		if s := singleLaneStatus(t, m); s.Reason != "no consumer is connected" {
			t.Errorf("%+v", s)
		}
	})
}

// TestSummaries checks that counters never decrease when a subscription is reapplied, and that the number of names is
// limited.
func TestSummaries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set()
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"http": {Sink: &subscriptiontest.MemSink{}}})
		for change := range uint64(3) {
			d.set(subscriptionResource("c", change+1, false, subscriptiontest.WebhookSpec), subscriptionResource("a", change+1, false, subscriptiontest.WebhookSpec), subscriptionResource("b", change+1, change == 2, subscriptiontest.WebhookSpec))
			synctest.Wait()
			log.Add("orders", "a", "Paid", 10)
			<-time.After(time.Minute)
		}
		var got []string
		for _, s := range m.Summaries(t.Context(), 1) {
			got = append(got, fmt.Sprintf("%s %d %v", s.Subscription, s.Delivered, s.States))
		}
		if want := []string{"(other) 50 map[paused:1 running:1]", "a 30 map[running:1]"}; !slices.Equal(got, want) {
			t.Errorf("%q", got)
		}
	})
}

// TestAbandonedCommand checks that a command that could not start before its caller gave up is not executed later.
func TestAbandonedCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := &unreachableTable{MemTable: subscriptiontest.MemTable{Counts: map[string]int{}}}
		table.unreachable.Store(true)
		w, stop := start(t, ordersPipeline(Pipeline{TxSink: table}), subscriptiontest.NewMemLog())
		defer stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		done := false
		err := w.execute(ctx, func(c *lane.Core) error { done = true; return c.Move(time.Now(), lane.Move{}) })
		table.unreachable.Store(false)
		<-time.After(time.Hour)
		if errs.CodeOf(err) != errs.Unavailable || done {
			t.Errorf("executed: %v; the caller got %v", done, err)
		}
	})
}

// fullLog rejects writes while its disk is full.
type fullLog struct {
	*subscriptiontest.MemLog
	full atomic.Bool
}

func (l *fullLog) Append(ctx context.Context, c *event.Commit) (event.Outcome, error) {
	if l.full.Load() {
		return event.Outcome{}, errs.New(errs.NoSpace, "the disk is full")
	}
	return l.MemLog.Append(ctx, c)
}

// TestCheckpointOnFullDisk checks that the status explains why the checkpoint cannot be written, and that it is written as
// soon as there is space.

func TestCheckpointOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, sink := &fullLog{MemLog: subscriptiontest.NewMemLog()}, &subscriptiontest.RejectingSink{}
		log.Add("orders", "a", "Paid", 10)
		log.full.Store(true)
		w, stop := start(t, ordersPipeline(Pipeline{Sink: sink}), log)
		defer stop()
		<-time.After(5 * time.Minute)
		if s := w.status(t.Context(), 10); s.State != subscription.Retrying || !strings.Contains(s.Reason, "the disk is full") {
			t.Errorf("%s: %q", s.State, s.Reason)
		}
		log.full.Store(false)
		<-time.After(time.Minute)
		if s := w.status(t.Context(), 10); s.State != subscription.Running || log.Writes != 1 {
			t.Errorf("%s: %q after %d writes", s.State, s.Reason, log.Writes)
		}
	})
}

// TestLagExcludesInternalEvents checks that internal events do not count as lag.
func TestLagExcludesInternalEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, true, sqliteSpec))
		m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"sqlite": {TxSink: subscriptiontest.NewMemTable()}})
		log.Add("orders", "a", "Paid", 1)
		log.Add(event.Cursors, "others_1/0", "cursor.moved", 10)
		if s := singleLaneStatus(t, m); s.Lag() != 1 {
			t.Errorf("one event waits: lag %d", s.Lag())
		}
	})
}

// TestStopReasonHasRemedy checks that the stop reason contains the sink's own remedy and no contradictory one.
func TestStopReasonHasRemedy(t *testing.T) {
	const gone = "the table is gone; restart the subscription, or resume it to go on with the next event"
	for policy, want := range map[string]string{"": gone, `,"on_error":"stop"`: "(attempts: 5): refused" + lane.ResumeHint} {
		synctest.Test(t, func(t *testing.T) {
			d, log := &fakeResources{}, subscriptiontest.NewMemLog()
			d.set(subscriptionResource("mails", 1, false, strings.TrimSuffix(subscriptiontest.WebhookSpec, "}")+policy+"}"))
			m, _ := startWithSinks(t, d, log, map[string]subscription.OpenedSink{"http": {Sink: funcSink(func(e *subscription.Event) error {
				switch {
				case policy == "":
					return &subscription.Failure{Fault: subscription.FaultStop, Message: gone}
				case string(e.View.Key) == "bad":
					return &subscription.Failure{Fault: subscription.FaultEvent, Message: "no number"}
				}
				return nil
			})}})
			log.Add("orders", "bad", "Paid", 1)
			<-time.After(time.Hour)
			s := singleLaneStatus(t, m)
			if want := policy != ""; s.NamesCommand != want {
				t.Errorf("NamesCommand is %t for %q, want %t", s.NamesCommand, s.Reason, want)
			}
			if s.State != subscription.Stopped || !strings.HasSuffix(s.Reason, want) {
				t.Errorf("it is %s: %s; want %s", s.State, s.Reason, want)
			}
		})
	}
}

// TestFailingEventOnIdleTopic checks that the status explains why an event is not parked if the topic became idle
// during its retries.
func TestFailingEventOnIdleTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
		m := startSubscriptions(t, d, log, &subscriptiontest.RejectingSink{RejectKey: "bad"})
		log.Add("orders", "bad", "Paid", 1)
		log.Add("orders", "good", "Paid", 1)
		for range 20 {
			<-time.After(time.Minute)
			s := singleLaneStatus(t, m)
			if s.State != subscription.Retrying || !strings.Contains(s.Reason, "not parked") || !strings.Contains(s.Reason, "gesta subscriptions skip mails orders/bad 1") {
				t.Fatalf("%s: %s", s.State, s.Reason)
			}
		}
	})
}
