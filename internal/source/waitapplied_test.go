package source

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/resource"
)

// state is the set of resources at one version.
type state struct {
	change  uint64
	changed chan struct{}
}

// A source that runs with its previous definition can still ingest events, so waiting for a new definition must wait
// for the old worker to stop.
func TestWaitAppliedWaitsForOldWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var now atomic.Pointer[state]
		now.Store(&state{1, make(chan struct{})})
		older := make(chan struct{})
		s := NewSources(Options{
			Resources: func(string) ([]resource.Resource, uint64, <-chan struct{}) {
				d := now.Load()
				spec := json.RawMessage(`{"topic":"copy","events":{"topic":"orders"}}`)
				return []resource.Resource{{Kind: resource.KindSource, Name: "copy", ID: "copy_1", Shard: 1,
					Versions: []resource.Version{{Change: d.change, Spec: spec}}}}, d.change, d.changed
			},
			Factories: map[string]Factory{"events": func(Environment, *resource.Source) (Connector, error) {
				<-older
				return nil, errors.New("it ends")
			}},
			Logger: slog.New(slog.DiscardHandler),
		})
		ctx, end := context.WithCancel(t.Context())
		go s.Lead(ctx, 1, nil)
		synctest.Wait()
		was := now.Swap(&state{2, make(chan struct{})})
		close(was.changed)
		taken := func() bool {
			timeoutCtx, cancel := context.WithTimeout(ctx, time.Second) // virtual time in the synctest bubble
			defer cancel()
			s.WaitApplied(timeoutCtx)
			return timeoutCtx.Err() == nil
		}
		if taken() {
			t.Error("the old worker is still running")
		}
		close(older)
		if !taken() {
			t.Error("no worker runs with the previous definition")
		}
		end()
	})
}
