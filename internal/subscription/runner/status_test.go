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
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
	"github.com/gesta-db/gesta/test/testkit"
)

// evenRevisions is a Condition that matches even revisions and fails on events of type Broken.
type evenRevisions struct{}

func (evenRevisions) Answer(_ []byte, v *eventwire.View) (bool, error) {
	if string(v.Type) == "Broken" {
		return false, errors.New("no such key: total")
	}
	return v.Revision%2 == 0, nil
}

// observe runs subscriptions on an in-memory log, with the given sink for each sink type.
func observe(t *testing.T, d *fakeResources, log *subscriptiontest.MemLog, receivers map[string]subscription.Receiver) (*Subscriptions, func()) {
	factories := map[string]subscription.Factory{}
	for name, r := range receivers {
		factories[name] = func(*resource.Subscription) (subscription.Receiver, error) { return r, nil }
	}
	m := NewSubscriptions(Options{
		Declared: d.list, Logger: slog.New(slog.DiscardHandler), Factories: factories,
		Compile: func(string) (Condition, error) { return evenRevisions{}, nil },
		Mine:    func(string) bool { return true },
		Shard: func(uint32) (uint64, bool) {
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

func one(t *testing.T, m *Subscriptions) lane.Status {
	t.Helper()
	lanes, err := m.Lanes(t.Context(), "")
	if err != nil || len(lanes) != 1 {
		t.Fatalf("%+v %v", lanes, err)
	}
	return lanes[0]
}

const file = `{"topic":"orders","to":{"sqlite":{"file":"x.db","table":"t"}}}`

const table = `{"topic":"orders","to":{"postgres":{"url":"postgres://x/y","table":"t"}}}`

// TestLagWhilePaused checks that the lag of a paused subscription grows, and is known to a leader that has never run
// it.
func TestLagWhilePaused(t *testing.T) {
	for name, spec := range map[string]string{"http": subscriptiontest.Mails, "postgres": table, "sqlite": file} {
		t.Run(name, func(t *testing.T) {
			testkit.Bubble(t, func(t *testing.T) {
				d, log := &fakeResources{}, subscriptiontest.NewMemLog()
				receivers := map[string]subscription.Receiver{"http": {Sink: &subscriptiontest.MemHook{}}, "postgres": {TxSink: subscriptiontest.NewMemTable()}, "sqlite": {TxSink: subscriptiontest.NewMemTable()}}
				d.set(hook("mails", 1, false, spec))
				m, stop := observe(t, d, log, receivers)
				log.Add("orders", "a", "Paid", 10)
				synctest.Wait()
				d.set(hook("mails", 1, true, spec))
				synctest.Wait()
				at := one(t, m).Position
				log.Add("others", "a", "Paid", 3)
				<-time.After(time.Hour)
				if s := one(t, m); s.State != subscription.Paused || !s.Oldest.IsZero() {
					t.Errorf("nothing waits: %+v", s)
				}
				due := time.Now()
				log.Add("orders", "a", "Paid", 5)
				<-time.After(time.Hour)
				held := func(m *Subscriptions) {
					t.Helper()
					if s := one(t, m); at.Offset < 10 || s.Position != at || s.Lag() != 5 || !s.Oldest.Equal(due) {
						t.Errorf("at %v, due since %v: %+v", at, due, s)
					}
				}
				held(m)
				stop()
				m, _ = observe(t, d, log, receivers)
				held(m)
			})
		})
	}
}

// fragileTable is a TxSink whose connection can fail.
type fragileTable struct {
	subscriptiontest.MemTable
	unreachable atomic.Bool
}

func (f *fragileTable) Load(ctx context.Context, lane subscription.Lane) (subscription.Row, error) {
	if f.unreachable.Load() {
		return subscription.Row{}, &subscription.Failure{Fault: subscription.FaultSink, Message: "connection refused"}
	}
	return f.MemTable.Load(ctx, lane)
}

func (f *fragileTable) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	if f.unreachable.Load() {
		return subscription.ErrUnknown
	}
	return f.MemTable.Commit(ctx, lane, known, next, events)
}

// TestLagDuringOutage checks that the lag is known while the sink that stores the checkpoint is down, even to a new
// leader.
func TestLagDuringOutage(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log, broken := &fakeResources{}, subscriptiontest.NewMemLog(), &fragileTable{MemTable: subscriptiontest.MemTable{Counts: map[string]int{}}}
		d.set(hook("mails", 1, false, table))
		receivers := map[string]subscription.Receiver{"postgres": {TxSink: broken}}
		m, stop := observe(t, d, log, receivers)
		log.Add("orders", "a", "Paid", 100)
		<-time.After(time.Minute)
		broken.unreachable.Store(true)
		due := time.Now()
		log.Add("orders", "a", "Paid", 1)
		for range 2 {
			<-time.After(time.Hour)
			s := one(t, m)
			unreachable := s.State == subscription.Retrying && strings.Contains(s.Reason, "connection refused")
			if !unreachable || s.Lag() == 0 || s.Lag() > 3 || !s.Oldest.Equal(due) {
				t.Errorf("%+v, lag %d, due since %v", s, s.Lag(), due)
			}
			stop()
			m, stop = observe(t, d, log, receivers)
		}
	})
}

// TestRefusedFromTheStart checks that a sink that has accepted nothing yet is not mistaken for one that has lost its
// checkpoint.
func TestRefusedFromTheStart(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log, full := &fakeResources{}, subscriptiontest.NewMemLog(), subscriptiontest.NewMemTable()
		full.Refuse = func(*subscription.Event) error {
			return &subscription.Failure{Fault: subscription.FaultSink, Code: "53100"}
		}
		d.set(hook("mails", 1, false, table))
		receivers := map[string]subscription.Receiver{"postgres": {TxSink: full}}
		_, stop := observe(t, d, log, receivers)
		log.Add("orders", "a", "Paid", 10)
		<-time.After(time.Minute)
		stop()
		full.Refuse = nil
		m, _ := observe(t, d, log, receivers)
		<-time.After(time.Minute)
		if s := one(t, m); s.State != subscription.Running || full.Len() != 10 {
			t.Errorf("%d events, %+v", full.Len(), s)
		}
	})
}

// silent is a Sink that never responds.
type silent struct{}

func (silent) Deliver(ctx context.Context, _ []subscription.Event) error {
	<-ctx.Done()
	return ctx.Err()
}

func (silent) Close() {}

// TestUnresponsiveSink checks that the status reports a sink that has not responded for a long time.
func TestUnresponsiveSink(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(hook("mails", 1, false, subscriptiontest.Mails))
		m, _ := observe(t, d, log, map[string]subscription.Receiver{"http": {Sink: silent{}}})
		log.Add("orders", "a", "Paid", 1)
		began := time.Now().UTC().Format(time.RFC3339)
		<-time.After(5 * time.Second)
		if s := one(t, m); s.State != subscription.Running || s.Reason != "" {
			t.Errorf("%+v", s)
		}
		<-time.After(15 * time.Second)
		if s := one(t, m); s.Reason != "waiting for the sink to respond since "+began {
			t.Errorf("%+v", s)
		}
	})
}

// TestSkipIsNamed checks that the status contains a skip command that can be pasted into a shell.
func TestSkipIsNamed(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(hook("mails", 1, false, subscriptiontest.Mails))
		m, _ := observe(t, d, log, map[string]subscription.Receiver{"http": {Sink: &subscriptiontest.PickySink{Refuses: "Ann's"}}})
		log.Add("orders", "Ann's", "Paid", 1)
		<-time.After(20 * time.Second)
		if s := one(t, m); !strings.Contains(s.Reason, "`gesta subscriptions skip mails 'orders/Ann'\\''s' 1`") {
			t.Errorf("%+v", s)
		}
	})
}

// TestUndelivered checks that the age of parked events counts, although the position has passed them.
func TestUndelivered(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.PickySink{Refuses: "bad"}
		d.set(hook("mails", 1, false, subscriptiontest.Mails))
		m, _ := observe(t, d, log, map[string]subscription.Receiver{"http": {Sink: sink}})
		began := time.Now()
		log.Add("orders", "bad", "Paid", 1)
		for range 10 {
			log.Add("orders", "good", "Paid", 1)
			<-time.After(20 * time.Second)
		}
		s := one(t, m)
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
		testkit.Bubble(t, func(t *testing.T) {
			d, log, sink := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.MemHook{}
			spec := `{"topic":"orders","where":"data.total > 1","lanes":%d,"to":{"http":{"url":"http://m.example"}}}`
			d.set(hook("mails", 1, false, fmt.Sprintf(spec, lanes)))
			m, _ := observe(t, d, log, map[string]subscription.Receiver{"http": {Sink: sink}})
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
	testkit.Bubble(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(hook("mails", 1, false, `{"topic":"orders"}`))
		m, _ := observe(t, d, log, nil)
		log.Add("orders", "a", "Paid", 1)
		<-time.After(time.Minute)
		if s := one(t, m); s.Reason != "no consumer is connected" {
			t.Errorf("%+v", s)
		}
		ctx, leave := context.WithCancel(t.Context())
		c := m.groups.NewConsumer(ctx, "mails_1", time.Minute)
		taken := c.Take(2)
		<-time.After(30 * time.Second)
		if s := one(t, m); len(taken) != 1 || s.Reason != "" {
			t.Errorf("%d events, %+v", len(taken), s)
		}
		for range 4 {
			<-time.After(20 * time.Second)
			if _, err := m.groups.Extend(ctx, "mails_1", []string{taken[0].GetAttempt()}, time.Minute); err != nil {
				t.Fatal(err)
			}
		}
		if s := one(t, m); !strings.Contains(s.Reason, "1 events are unacknowledged, the oldest since 2000-01-01T00:01:00Z") {
			t.Errorf("%+v", s)
		}
		leave()
		c.Leave(false)
		<-time.After(time.Minute)
		if s := one(t, m); s.Reason != "no consumer is connected" {
			t.Errorf("%+v", s)
		}
	})
}

// TestSummaries checks that counters never decrease when a subscription is reapplied, and that the number of names is
// limited.
func TestSummaries(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set()
		m, _ := observe(t, d, log, map[string]subscription.Receiver{"http": {Sink: &subscriptiontest.MemHook{}}})
		for change := range uint64(3) {
			d.set(hook("c", change+1, false, subscriptiontest.Mails), hook("a", change+1, false, subscriptiontest.Mails), hook("b", change+1, change == 2, subscriptiontest.Mails))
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
	testkit.Bubble(t, func(t *testing.T) {
		table := &fragileTable{MemTable: subscriptiontest.MemTable{Counts: map[string]int{}}}
		table.unreachable.Store(true)
		w, stop := start(t, ordersOf(Source{TxSink: table}), subscriptiontest.NewMemLog())
		defer stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		done := false
		err := w.execute(ctx, func(c *lane.Core) error { done = true; c.Restart(time.Now(), position.Position{}); return nil })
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

// TestCursorOnAFullDisk checks that the status explains why the checkpoint cannot be written, and that it is written as
// soon as there is space.

func TestCursorOnAFullDisk(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		log, sink := &fullLog{MemLog: subscriptiontest.NewMemLog()}, &subscriptiontest.PickySink{}
		log.Add("orders", "a", "Paid", 10)
		log.full.Store(true)
		w, stop := start(t, ordersOf(Source{Sink: sink}), log)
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

// TestLagCountsEventsOfUsers checks that internal events do not count as lag.
func TestLagCountsEventsOfUsers(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(hook("mails", 1, true, file))
		m, _ := observe(t, d, log, map[string]subscription.Receiver{"sqlite": {TxSink: subscriptiontest.NewMemTable()}})
		log.Add("orders", "a", "Paid", 1)
		log.Add(event.Cursors, "others_1/0", "cursor.moved", 10)
		if s := one(t, m); s.Lag() != 1 {
			t.Errorf("one event waits: lag %d", s.Lag())
		}
	})
}

// TestStopReasonHasRemedy checks that the stop reason contains the sink's own remedy and no contradictory one.
func TestStopReasonHasRemedy(t *testing.T) {
	const gone = "the table is gone; restart the subscription, or resume it to go on with the next event"
	for policy, want := range map[string]string{"": gone, `,"on_error":"stop"`: "(attempts: 5): refused" + lane.ThenResume} {
		testkit.Bubble(t, func(t *testing.T) {
			d, log := &fakeResources{}, subscriptiontest.NewMemLog()
			d.set(hook("mails", 1, false, strings.TrimSuffix(subscriptiontest.Mails, "}")+policy+"}"))
			m, _ := observe(t, d, log, map[string]subscription.Receiver{"http": {Sink: funcSink(func(e *subscription.Event) error {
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
			if s := one(t, m); s.State != subscription.Stopped || !strings.HasSuffix(s.Reason, want) {
				t.Errorf("it is %s: %s; want %s", s.State, s.Reason, want)
			}
		})
	}
}

// TestFailingEventOnIdleTopic checks that the status explains why an event is not parked if the topic became idle
// during its retries.
func TestFailingEventOnIdleTopic(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		d, log := &fakeResources{}, subscriptiontest.NewMemLog()
		d.set(hook("mails", 1, false, subscriptiontest.Mails))
		m := lead(t, d, log, &subscriptiontest.PickySink{Refuses: "bad"})
		log.Add("orders", "bad", "Paid", 1)
		log.Add("orders", "good", "Paid", 1)
		for range 20 {
			<-time.After(time.Minute)
			s := one(t, m)
			if s.State != subscription.Retrying || !strings.Contains(s.Reason, "not parked") || !strings.Contains(s.Reason, "gesta subscriptions skip mails orders/bad 1") {
				t.Fatalf("%s: %s", s.State, s.Reason)
			}
		}
	})
}
