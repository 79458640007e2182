package meta

import (
	"context"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/vfs/crashfs"
)

// A node that has heard how far the group is, and does not get there in time, may not say that it knows all: what is missing here would
// be denied.
func TestRefreshFailsWhereTheNodeStaysBehind(t *testing.T) {
	t.Parallel()
	g := &trio{metas: map[uint64]*Meta{}}
	m := g.start(t, 1, crashfs.New(1), nil) // alone it gets no answer but the one below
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
}
