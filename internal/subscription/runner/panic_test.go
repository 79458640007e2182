package runner

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// panicInjector is a TxSink, a Sink and a Condition that panics at one entry point until it is fixed.
type panicInjector struct {
	*subscriptiontest.MemTable
	at             string
	fixed          atomic.Bool
	panics, stacks atomic.Int32
	delivered      atomic.Int32
}

// enter panics at the chosen entry point, or returns a recovered panic as an expression or a schema check would.
func (b *panicInjector) enter(point string) error {
	if b.fixed.Load() || strings.TrimSuffix(b.at, " error") != point {
		return nil
	}
	b.panics.Add(1)
	if b.at == point {
		panic("injected bug")
	}
	return errs.Guard(func() error { panic("injected bug") })
}

func (b *panicInjector) Load(ctx context.Context, l subscription.Lane) (subscription.Row, error) {
	if err := b.enter("load"); err != nil {
		return subscription.Row{}, err
	}
	return b.MemTable.Load(ctx, l)
}

func (b *panicInjector) Commit(ctx context.Context, l subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	if err := b.enter("commit"); err != nil {
		return subscription.EventFailure(err)
	}
	b.delivered.Add(int32(len(events)))
	return b.MemTable.Commit(ctx, l, known, next, events)
}

func (b *panicInjector) Pause(ctx context.Context, l subscription.Lane, paused bool) error {
	_ = b.enter("pause")
	return b.MemTable.Pause(ctx, l, paused)
}

func (b *panicInjector) Deliver(_ context.Context, events []subscription.Event) error {
	if err := b.enter("deliver"); err != nil {
		return subscription.EventFailure(err)
	}
	b.delivered.Add(int32(len(events)))
	return nil
}

func (b *panicInjector) MatchStrict([]byte, *eventwire.View) (bool, error) {
	return true, b.enter("where")
}

func (b *panicInjector) Read(ctx context.Context, batch *statebatch.Batch) error {
	return batch.Compute(ctx, func(context.Context, int) (*event.State, error) { return &event.State{}, b.enter("state") })
}

func (b *panicInjector) Versions(string) []uint32 { return []uint32{0} }

func (b *panicInjector) Close() { _ = b.enter("close") }

// Write counts the stacks in the log.
func (b *panicInjector) Write(line []byte) (int, error) {
	b.stacks.Add(int32(strings.Count(string(line), "stack=")))
	return len(line), nil
}

// lead runs the subscription "broken" on b, next to a healthy subscription.
func (b *panicInjector) lead(t *testing.T, d *fakeResources, log *subscriptiontest.MemLog, healthy subscription.Sink) *Subscriptions {
	m := NewSubscriptions(Options{
		Resources: d.list, Logger: slog.New(slog.NewTextHandler(b, nil)),
		Factories: map[string]subscription.Factory{
			"postgres": func(*resource.Subscription) (subscription.OpenedSink, error) {
				return subscription.OpenedSink{TxSink: b}, b.enter("open")
			},
			"http": func(s *resource.Subscription) (subscription.OpenedSink, error) {
				if s.Where == "" {
					return subscription.OpenedSink{Sink: healthy}, nil
				}
				return subscription.OpenedSink{Sink: b}, nil
			},
		},
		Compile:    func(string) (Condition, error) { return b, b.enter("compile") },
		States:     b,
		ShardState: func(uint32) (uint64, bool) { return 0, false },
	})
	go m.Lead(t.Context(), 1, log)
	return m
}

const (
	panickingTableSpec = `{"topic":"orders","where":"true","with_state":true,"on_error":"skip",` +
		`"to":{"postgres":{"url":"postgres://db/shop","table":"orders"}}}`
	panickingWebhookSpec = `{"topic":"orders","where":"true","on_error":"skip","to":{"http":{"url":"http://mail.example"}}}`
)

func TestPanicStopsOnlyItsSubscription(t *testing.T) {
	points := map[string]string{
		"open": panickingTableSpec, "load": panickingTableSpec, "commit": panickingTableSpec, "state": panickingTableSpec,
		"compile": panickingWebhookSpec, "where": panickingWebhookSpec, "deliver": panickingWebhookSpec,
	}
	for point, spec := range points {
		for _, at := range []string{point, point + " error"} {
			t.Run(at, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { testPanicAt(t, at, spec) }) })
		}
	}
}

func testPanicAt(t *testing.T, at, spec string) {
	const events = 6
	d, log, healthy := &fakeResources{}, subscriptiontest.NewMemLog(), &subscriptiontest.RejectingSink{}
	b := &panicInjector{MemTable: &subscriptiontest.MemTable{Counts: map[string]int{}}, at: at}
	d.set(subscriptionResource("broken", 1, false, spec), subscriptionResource("mails", 1, false, subscriptiontest.WebhookSpec))
	for i := range events {
		log.Add("orders", fmt.Sprint(i), "Paid", 1)
	}
	m := b.lead(t, d, log, healthy)
	<-time.After(time.Minute)
	panics := b.panics.Load()
	<-time.After(time.Hour)
	if again := b.panics.Load(); panics == 0 || again != panics {
		t.Errorf("%d panics after a minute and %d after an hour; want no retry", panics, again)
	}
	lanes, err := m.Lanes(t.Context(), "broken")
	if err != nil || len(lanes) != 1 {
		t.Fatalf("%+v, %v", lanes, err)
	}
	s := lanes[0]
	if s.State != subscription.Stopped || !strings.Contains(s.Reason, "injected bug") || !strings.Contains(s.Reason, "resume broken") {
		t.Errorf("state %s, reason %q", s.State, s.Reason)
	}
	if s.Position.Offset != 0 || len(s.Held) > 0 || b.stacks.Load() != 1 || healthy.Total() != events {
		t.Errorf("%+v; %d stacks logged; the healthy subscription has %d events", s, b.stacks.Load(), healthy.Total())
	}
	b.fixed.Store(true)
	if err := m.Resume(t.Context(), "broken", nil); err != nil {
		t.Fatal(err)
	}
	<-time.After(time.Minute)
	if lanes, _ = m.Lanes(t.Context(), "broken"); lanes[0].State != subscription.Running || b.delivered.Load() != events {
		t.Errorf("after resume: %d events delivered, %+v", b.delivered.Load(), lanes[0])
	}
}

func TestPanicInAdministrativeCall(t *testing.T) {
	for _, at := range []string{"pause", "close"} {
		synctest.Test(t, func(t *testing.T) {
			d, b := &fakeResources{}, &panicInjector{MemTable: &subscriptiontest.MemTable{Counts: map[string]int{}}, at: at}
			d.set(subscriptionResource("broken", 1, false, panickingTableSpec))
			m := b.lead(t, d, subscriptiontest.NewMemLog(), nil)
			synctest.Wait()
			if err := m.Pause(t.Context(), "broken", nil); errs.AsPanic(err) == nil {
				t.Errorf("%s: Pause returned %v", at, err)
			}
			d.set()
			if synctest.Wait(); len(m.localLanes("", nil)) > 0 || b.stacks.Load() != 1 {
				t.Errorf("%s: %d lanes after deletion, %d stacks logged", at, len(m.localLanes("", nil)), b.stacks.Load())
			}
		})
	}
}

// An operator can move a stopped subscription past the event that causes the panic.
func TestRestartAfterPanic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, log, b := &fakeResources{}, subscriptiontest.NewMemLog(), &panicInjector{at: "deliver"}
		d.set(subscriptionResource("broken", 1, false, panickingWebhookSpec))
		log.Add("orders", "a", "Paid", 1)
		m := b.lead(t, d, log, nil)
		<-time.After(time.Minute)
		if _, err := m.Restart(t.Context(), "broken", nil, RestartOptions{From: event.Point{Kind: event.AtTime, Time: time.Now()}}); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Minute)
		if lanes, _ := m.Lanes(t.Context(), "broken"); lanes[0].State != subscription.Running || b.panics.Load() != 1 {
			t.Errorf("%d panics, %+v", b.panics.Load(), lanes[0])
		}
	})
}
