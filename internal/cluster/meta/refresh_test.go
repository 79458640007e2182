package meta

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/replica"
)

// Refresh must fail on a node that learns the commit index but does not reach it in time. Otherwise the node would
// report missing data as nonexistent.
func TestRefreshFailsOnLaggingNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &testGroup{metas: map[uint64]*Meta{}}
		m := g.start(t, 1, crashfs.New(1), nil) // without peers, it gets only the response below
		defer m.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
		defer cancel()
		refreshed := make(chan error, 1)
		go func() { refreshed <- m.Refresh(ctx) }()
		for {
			m.post(func(in *inbox) {
				in.calls = append(in.calls, func(*replica.Replica) { m.Confirmed(m.confirmRound, 1_000_000) })
			})
			select {
			case err := <-refreshed:
				wantCode(t, err, errs.Unavailable)
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	})
}
