package writeside

import (
	"context"
	"log/slog"
	"sync"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writehandler"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
)

// WriteSide executes client requests for one or more servers. It returns errors as the gRPC statuses that Chief of
// State clients expect.
type WriteSide struct {
	settings *chiefofstate.Settings
	handler  writehandler.Client
	log      *slog.Logger

	mu      longlock.Mutex
	gateway *gateway.Gateway
	servers int // number of open servers
	stop    context.CancelFunc
	tasks   sync.WaitGroup // background goroutines
}

// internalCaller returns the identity for operations that the server performs on its own behalf.
func internalCaller() gateway.Caller {
	return gateway.Caller{Name: "chief-of-state", Local: true, Identity: authz.Server()}
}

// New returns the write side of a deployment. Use its GRPC and HTTP methods to create servers.
func New(s *chiefofstate.Settings, log *slog.Logger) (*WriteSide, error) {
	h, err := writehandler.NewClient(s)
	if err != nil {
		return nil, err
	}
	return &WriteSide{settings: s, handler: h, log: log}, nil
}

// open registers an open server. The first call attaches the write handler.
func (w *WriteSide) open(g *gateway.Gateway) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.servers++; w.servers > 1 {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	w.gateway, w.stop = g, stop
	w.tasks.Go(func() { w.applyTopics(ctx, g) })
	w.tasks.Go(func() {
		writehandler.Serve(ctx, writehandler.Traced(w.handler, g), w.settings, func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error) {
			return g.Attach(ctx, internalCaller(), hello, h)
		}, w.log)
	})
}

// close unregisters an open server. The last call detaches the write handler.
func (w *WriteSide) close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.servers--; w.servers == 0 {
		w.stop()
		w.tasks.Wait()
		_ = w.handler.Close()
	}
}
