package source

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// lostSlot is a Connector, its Feed and their Log. It reports a gap until it is accepted, and then creates a slot.
// Each commit takes a second.
type lostSlot struct {
	panicInjector
	creation time.Duration
	err      error // the result of the creation
	batches  uint64
}

func (l *lostSlot) Open(_ context.Context, at Checkpoint) (Feed, error) {
	if len(at) == 0 {
		return nil, &GapError{Message: "the slot is gone"}
	}
	return l, nil
}

func (l *lostSlot) Next(ctx context.Context) (Batch, error) {
	l.batches++
	var created <-chan time.Time
	switch l.batches {
	case 1:
		return Batch{Number: 1, ForceCheckpoint: true, Patch: []byte(`{"slot":"s","at":null,"resume":null}`)}, nil
	case 2:
		created = time.After(l.creation)
	}
	select {
	case <-created:
		return Batch{Number: 2, ForceCheckpoint: true, Patch: []byte(`{"at":"0/1"}`)}, l.err
	case <-ctx.Done():
		return Batch{}, ctx.Err()
	}
}

func (l *lostSlot) Submit(calls []*event.Call) {
	time.AfterFunc(time.Second, func() { l.panicInjector.Submit(calls) })
}

func (l *lostSlot) serve(t *testing.T) *Server {
	store := &singleSourceStore{version: 1, changed: make(chan struct{})}
	lim := limits.Default()
	m := NewSources(Options{
		Resources: func(kind string) ([]resource.Resource, uint64, <-chan struct{}) {
			all, version, changed := store.Resources(kind)
			all[0].Versions[0].Spec = json.RawMessage(`{"topic":"copy","postgres":{"outbox":"public.outbox"}}`)
			return all, version, changed
		},
		Topics: l, Limits: &lim, Logger: slog.New(slog.DiscardHandler),
		Factories: map[string]Factory{
			"postgres": func(Environment, *resource.Source) (Connector, error) { return l, nil },
		},
	})
	go m.Lead(t.Context(), 1, l)
	<-time.After(time.Second)
	return NewServer(m, store, func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil })
}

func TestAcceptHistoryWaitsForStartPosition(t *testing.T) {
	for name, c := range map[string]struct {
		slot    *lostSlot
		reason  string
		commits int32
	}{
		"created":   {&lostSlot{creation: 4 * time.Second}, "", 3},
		"failed":    {&lostSlot{creation: 4 * time.Second, err: errors.New("no free slot")}, "no free slot", 2},
		"timed out": {&lostSlot{creation: time.Hour}, reasonNoPosition, 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := c.slot.serve(t)
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
				defer cancel()
				_, err := s.ResumeSource(ctx, &gestav1.ResumeSourceRequest{Name: "copy", AcceptHistory: true})
				if err != nil || ctx.Err() != nil {
					t.Fatalf("resume: %v; context: %v", err, ctx.Err())
				}
				reason := s.local.Status("copy")[0].GetReason()
				if commits := c.slot.commits.Load(); commits != c.commits || reason != c.reason {
					t.Errorf("got %d commits and reason %q, want %d and %q", commits, reason, c.commits, c.reason)
				}
			})
		})
	}
}
