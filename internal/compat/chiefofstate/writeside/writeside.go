package writeside

import (
	"context"
	"log/slog"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/decide"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writehandler"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
)

// WriteSide is what clients ask, through one door or several. Its errors are gRPC statuses, as clients know them.
type WriteSide struct {
	settings *chiefofstate.Settings
	handler  writehandler.Handler
	log      *slog.Logger

	mu    sync.Mutex
	gate  *gateway.Gateway
	doors int // that are open
	stop  context.CancelFunc
	tasks sync.WaitGroup // beside the doors
}

// self is who asks for what no client does.
func self() gateway.Caller {
	return gateway.Caller{Name: "chief-of-state", Local: true, Identity: authz.Server()}
}

// New returns the write side of a deployment. The doors are made of it.
func New(s *chiefofstate.Settings, log *slog.Logger) (*WriteSide, error) {
	h, err := writehandler.New(s)
	if err != nil {
		return nil, err
	}
	return &WriteSide{settings: s, handler: h, log: log}, nil
}

// open counts a door in; with the first one the write handler takes its place.
func (w *WriteSide) open(g *gateway.Gateway) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.doors++; w.doors > 1 {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	w.gate, w.stop = g, stop
	w.tasks.Go(func() { w.declare(ctx, g) })
	w.tasks.Go(func() {
		decide.Serve(ctx, w.handler, w.settings, func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error) {
			return g.Attach(ctx, self(), hello, h)
		}, w.log)
	})
}

// close counts a door out that was open; with the last one the write handler leaves.
func (w *WriteSide) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.doors--; w.doors == 0 {
		w.stop()
		w.tasks.Wait()
		_ = w.handler.Close()
	}
}
