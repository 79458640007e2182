package source

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// panicInjector is a Connector, its Feed and their Log. It panics at one entry point until it is fixed.
type panicInjector struct {
	Log
	Topics
	at                      string
	fixed                   atomic.Bool
	panics, stacks, commits atomic.Int32
	open                    atomic.Int32 // feeds that were not closed
	sent                    atomic.Bool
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

func (b *panicInjector) Open(ctx context.Context, _ Checkpoint) (Feed, error) {
	if err := b.enter("open"); err != nil {
		return nil, err
	}
	b.open.Add(1)
	b.sent.Store(false)
	go func() {
		defer errs.Contain(ctx)
		_ = b.enter("goroutine")
	}()
	return b, nil
}

func (b *panicInjector) Next(ctx context.Context) (Batch, error) {
	if err := b.enter("next"); err != nil {
		return Batch{}, err
	}
	if b.sent.Swap(true) {
		<-ctx.Done()
		return Batch{}, ctx.Err()
	}
	return Batch{Number: 1, Patch: json.RawMessage(`{"at":1}`), Events: []Event{{Topic: "copy", Key: "a", Type: "Paid"}}}, nil
}

func (b *panicInjector) Remove(context.Context, Checkpoint) error { return b.enter("remove") }
func (b *panicInjector) Drain(context.Context) (uint64, error)    { return 1, b.enter("drain") }
func (b *panicInjector) Confirm(uint64)                           { _ = b.enter("confirm") }
func (b *panicInjector) Status() FeedStatus                       { _ = b.enter("status"); return FeedStatus{} }
func (b *panicInjector) Close()                                   { b.open.Add(-1); _ = b.enter("close") }

func (b *panicInjector) Ensure(context.Context, string, uint32, bool) error { return nil }

func (b *panicInjector) Load(context.Context, event.LoadSpec) (event.LoadResult, error) {
	return event.LoadResult{}, nil
}

func (b *panicInjector) Submit(calls []*event.Call) {
	for _, c := range calls {
		if c.Err = b.enter("schema"); c.Err == nil {
			b.commits.Add(1)
		}
		c.Done(c)
	}
}

// Write counts the stacks in the log.
func (b *panicInjector) Write(line []byte) (int, error) {
	b.stacks.Add(int32(strings.Count(string(line), "stack=")))
	return len(line), nil
}

func (b *panicInjector) lead(ctx context.Context, paused bool) *Sources {
	lim := limits.Default()
	m := NewSources(Options{
		Resources: func(string) ([]resource.Resource, uint64, <-chan struct{}) {
			spec := json.RawMessage(`{"topic":"copy","events":{"topic":"orders"}}`)
			return []resource.Resource{{Kind: resource.KindSource, Name: "copy", ID: "copy_1", Shard: 1, Paused: paused,
				Versions: []resource.Version{{Change: 1, Spec: spec}}}}, 1, nil
		},
		Factories: map[string]Factory{"events": func(Environment, *resource.Source) (Connector, error) { return b, b.enter("factory") }},
		Topics:    b, Limits: &lim, Logger: slog.New(slog.NewTextHandler(b, nil)),
	})
	go m.Lead(ctx, 1, b)
	synctest.Wait()
	return m
}

func TestPanicStopsSourceUntilResumed(t *testing.T) {
	for _, at := range []string{
		"factory", "factory error", "open", "open error", "next", "next error", "goroutine", "confirm", "status", "drain",
		"schema error",
	} {
		t.Run(at, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { testPanicAt(t, at) }) })
	}
}

func testPanicAt(t *testing.T, at string) {
	b := &panicInjector{at: at}
	m := b.lead(t.Context(), false)
	m.Status("")
	if _, err := m.Drain(t.Context(), "copy"); errs.AsPanic(err) == nil {
		t.Errorf("Drain returned %v", err)
	}
	<-time.After(time.Hour)
	s := m.Status("copy")[0]
	if reason := s.GetReason(); s.GetState() != Stopped || !strings.Contains(reason, "injected bug") || !strings.Contains(reason, "resume copy") {
		t.Errorf("status: %v", s)
	}
	if b.panics.Load() != 1 || b.stacks.Load() != 1 || b.open.Load() != 0 {
		t.Errorf("%d panics, %d stacks logged, %d open feeds", b.panics.Load(), b.stacks.Load(), b.open.Load())
	}
	before := b.commits.Load()
	b.fixed.Store(true)
	if _, err := m.Resume(t.Context(), "copy", ""); err != nil {
		t.Fatal(err)
	}
	if synctest.Wait(); m.Status("copy")[0].GetState() != Running || b.commits.Load() != before+1 {
		t.Errorf("after resume: %v", m.Status("copy")[0])
	}
}

func TestPanicWhileSourceIsRemoved(t *testing.T) {
	for _, at := range []string{"factory", "remove"} {
		synctest.Test(t, func(t *testing.T) {
			b := &panicInjector{at: at}
			if _, err := b.lead(t.Context(), true).Remove(t.Context(), "copy"); errs.AsPanic(err) == nil || b.stacks.Load() != 1 {
				t.Errorf("%s: %v; %d stacks logged", at, err, b.stacks.Load())
			}
		})
	}
}

func TestPanicWhileSourceCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &panicInjector{at: "close"}
		ctx, cancel := context.WithCancel(t.Context())
		m := b.lead(ctx, false)
		cancel()
		if synctest.Wait(); len(m.Status("")) > 0 || b.stacks.Load() != 1 {
			t.Errorf("%v; %d stacks logged", m.Status(""), b.stacks.Load())
		}
	})
}
