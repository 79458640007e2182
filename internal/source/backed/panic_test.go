package backed

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// panicInjector is a Backend, its Writer and their Log. It panics at one entry point until it is fixed.
type panicInjector struct {
	at     string
	fixed  atomic.Bool
	writes atomic.Int32
}

func (b *panicInjector) enter(point string) {
	if b.at == point && !b.fixed.Load() {
		panic("injected bug")
	}
}

func (b *panicInjector) Acquire(context.Context) (Writer, []source.Mark, error) {
	b.enter("take")
	return b, nil, nil
}

func (b *panicInjector) Write([]*event.Commit) error { b.enter("write"); b.writes.Add(1); return nil }
func (b *panicInjector) Expired() bool               { b.enter("over"); return b.at == "close" && !b.fixed.Load() }
func (b *panicInjector) Stalled() <-chan struct{}    { return nil }
func (b *panicInjector) Close()                      { b.enter("close") }

func (b *panicInjector) Submit(calls []*event.Call) {
	for _, c := range calls {
		c.Done(c)
	}
}

func TestPanicStopsTopicUntilResumed(t *testing.T) {
	for at, want := range map[string]errs.Code{
		"open": errs.Unavailable, "take": errs.Unavailable,
		"write": errs.UnknownOutcome, "over": errs.UnknownOutcome, "close": errs.UnknownOutcome, "source": errs.UnknownOutcome,
	} {
		t.Run(at, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { testPanicAt(t, at, want) }) })
	}
}

func testPanicAt(t *testing.T, at string, want errs.Code) {
	b, lim := &panicInjector{at: at}, limits.Default()
	topics := New(Options{
		Resources: func(string) ([]resource.Resource, uint64, <-chan struct{}) {
			spec := json.RawMessage(`{"kafka":{"brokers":["kafka.example:9092"]}}`)
			return []resource.Resource{{Kind: resource.KindTopic, Name: "orders", Versions: []resource.Version{{Spec: spec}}}}, 1, nil
		},
		Backed: func() map[string]uint32 { return map[string]uint32{"orders": 1} },
		Open:   func(Target, *resource.KafkaTopic) (Backend, error) { b.enter("open"); return b, nil },
		Limits: &lim, Logger: slog.New(slog.DiscardHandler),
	})
	go topics.Lead(t.Context(), 1, b)
	synctest.Wait()
	submit := func() <-chan error {
		streams := []event.AppendSpec{{Topic: "orders", Key: "a", Events: []event.Event{{ID: "1", Type: "Paid"}}}}
		c, err := event.New(&event.CommitSpec{Streams: streams}, &lim, nil)
		if err != nil {
			t.Fatal(err)
		}
		done := make(chan error, 1)
		topics.Intercept([]*event.Call{{Commit: c, Done: func(c *event.Call) { done <- c.Err }}})
		synctest.Wait()
		return done
	}
	witness, inFlight := topics.Observer("orders"), submit()
	if at == "source" {
		witness.Stopped(errs.Guard(func() error { panic("injected bug") }))
	}
	if err := <-inFlight; errs.CodeOf(err) != want || !strings.Contains(err.Error(), "injected bug") {
		t.Errorf("the append in flight returned %v, want %s with the cause", err, want)
	}
	if err := <-submit(); errs.CodeOf(err) != errs.Unavailable || errs.AsPanic(witness.WriteErr()) == nil {
		t.Errorf("the next append returned %v, and the status is %v", err, witness.WriteErr())
	}
	before := b.writes.Load()
	b.fixed.Store(true)
	witness.Resume()
	witness.Stopped(nil)
	synctest.Wait()
	if submit(); b.writes.Load() != before+1 || witness.WriteErr() != nil {
		t.Errorf("after resume: %d new writes, status %v", b.writes.Load()-before, witness.WriteErr())
	}
}
