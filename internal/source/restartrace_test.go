package source

import (
	"context"
	"encoding/json"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// singleSourceStore is a Store that holds the source "copy".
type singleSourceStore struct {
	mu      sync.Mutex
	version uint64
	paused  bool
	changed chan struct{}
}

func (s *singleSourceStore) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	close(s.changed)
	s.changed = make(chan struct{})
}

func (s *singleSourceStore) Refresh(context.Context) error { return nil }

func (s *singleSourceStore) Pause(_ context.Context, _, _ string, on bool) error {
	s.update(func() { s.paused = on })
	return nil
}

func (s *singleSourceStore) Resource(kind, name string) (resource.Resource, bool) {
	all, _, _ := s.Resources(kind)
	return all[0], kind == resource.KindSource && name == "copy"
}

func (s *singleSourceStore) Resources(string) ([]resource.Resource, uint64, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	spec := json.RawMessage(`{"topic":"copy","events":{"topic":"orders"}}`)
	return []resource.Resource{{Kind: resource.KindSource, Name: "copy", ID: "copy_1", Shard: 1, Paused: s.paused,
		Versions: []resource.Version{{Change: s.version, Spec: spec}}}}, s.version, s.changed
}

// slowConnector takes a while to open its feed.
type slowConnector struct{ *panicInjector }

func (c slowConnector) Open(ctx context.Context, at Checkpoint) (Feed, error) {
	<-time.After(100 * time.Millisecond)
	return c.panicInjector.Open(ctx, at)
}

// slowNode runs a source that is slow to start. It begins to run the shard a while after it has become its leader.
func slowNode(t *testing.T) (*Server, *singleSourceStore) {
	store, b, lim := &singleSourceStore{version: 1, changed: make(chan struct{})}, &panicInjector{}, limits.Default()
	m := NewSources(Options{
		Resources: store.Resources, Topics: b, Limits: &lim, Logger: slog.New(slog.DiscardHandler),
		IsLeader: func(uint32) bool { return true },
		Factories: map[string]Factory{"events": func(Environment, *resource.Source) (Connector, error) {
			<-time.After(100 * time.Millisecond)
			return slowConnector{b}, nil
		}},
	})
	done := make(chan struct{})
	time.AfterFunc(50*time.Millisecond, func() { defer close(done); m.Lead(t.Context(), 1, b) })
	t.Cleanup(func() { <-done })
	return NewServer(m, store, func(context.Context, string, []byte) []peer.Result[peer.Raw] { return nil }), store
}

// TestCallsWhileSourceRestarts makes each management call at various times around each cause of a source's start.
func TestCallsWhileSourceRestarts(t *testing.T) {
	calls := map[string]func(context.Context, *Server) error{
		"drain": func(ctx context.Context, s *Server) error {
			_, err := s.PauseSource(ctx, &gestav1.PauseSourceRequest{Name: "copy", Drain: true})
			return err
		},
		"resume": func(ctx context.Context, s *Server) error {
			_, err := s.ResumeSource(ctx, &gestav1.ResumeSourceRequest{Name: "copy", AcceptHistory: true})
			return err
		},
		"resync": func(ctx context.Context, s *Server) error {
			_, err := s.ResyncSource(ctx, &gestav1.ResyncSourceRequest{Name: "copy"})
			return err
		},
		"remove": func(ctx context.Context, s *Server) error { return s.Remove(ctx, "copy") },
	}
	causes := map[string]func(*singleSourceStore){
		"node start":     func(*singleSourceStore) {},
		"new definition": func(s *singleSourceStore) { <-time.After(time.Minute); s.update(func() { s.version++ }) },
		"resume": func(s *singleSourceStore) {
			s.update(func() { s.paused = true })
			<-time.After(time.Minute)
			s.update(func() { s.paused = false })
		},
	}
	for cause, change := range causes {
		for name, call := range calls {
			t.Run(cause+"/"+name, func(t *testing.T) {
				for delay := time.Duration(0); delay <= 300*time.Millisecond; delay += 25 * time.Millisecond {
					synctest.Test(t, func(t *testing.T) {
						s, store := slowNode(t)
						change(store)
						<-time.After(delay)
						if err := call(t.Context(), s); err != nil {
							t.Errorf("%v after the change: %v", delay, err)
						}
					})
				}
			})
		}
	}
}
