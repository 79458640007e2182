package readside

import (
	"context"
	"log/slog"
	"sync/atomic"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
)

// ReadSides manages the read sides of a deployment.
type ReadSides struct {
	enabled  bool
	all      []Definition
	tags     int
	retained int // events that each entity retains after its oldest one; 0 retains all
	log      *slog.Logger
	dialer   chiefofstate.Dialer             // nil means TCP
	gateway  atomic.Pointer[gateway.Gateway] // nil until a server has opened

	mu      longlock.Mutex
	servers int // number of open servers
	stop    context.CancelFunc
	applied chan struct{} // closed when the background goroutine has applied the subscriptions or was stopped
}

// New loads the read side definitions. An error has code errs.Invalid and includes the location of the problem.
func New(s *chiefofstate.Settings, log *slog.Logger) (*ReadSides, error) {
	all, err := Definitions(&s.ReadSides)
	if err == nil && s.ReadSides.Enabled && len(all) == 0 {
		log.Warn("read sides are enabled, but none is defined", "config", s.ReadSides.Config)
	}
	return &ReadSides{enabled: s.ReadSides.Enabled, all: all, tags: s.Tags, retained: s.Compaction.RetainedEvents(), log: log}, err
}

// Registrar is a gRPC server on which the management service can be registered.
type Registrar interface {
	grpc.ServiceRegistrar
	Gateway() *gateway.Gateway
	Caller(ctx context.Context) gateway.Caller
}

// Register registers ReadSideManagerService if read sides are enabled. Call it before the server starts.
func (r *ReadSides) Register(d Registrar) {
	if r.enabled {
		cospb.RegisterReadSideManagerServiceServer(d, &management{server: d, timeout: managementTimeout})
	}
}

// open registers an open server. The first call starts applying the read side subscriptions. The returned
// channel is closed when that has finished.
func (r *ReadSides) open(g *gateway.Gateway) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.servers++; r.servers == 1 {
		r.gateway.Store(g)
		ctx, stop := context.WithCancel(context.Background())
		applied := make(chan struct{})
		r.stop, r.applied = stop, applied
		go func() {
			defer close(applied)
			r.applyWithRetry(ctx, g)
		}()
	}
	return r.applied
}

// close unregisters an open server. The last call stops the background goroutine.
func (r *ReadSides) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.servers--; r.servers == 0 {
		r.stop()
		<-r.applied
	}
}
