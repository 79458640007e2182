package readside

import (
	"context"
	"log/slog"
	"sync"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
)

// ReadSides are those of a deployment.
type ReadSides struct {
	enabled bool
	all     []Definition
	tags    int
	behind  int // newer events that entities keep behind their oldest one; 0: they keep all
	log     *slog.Logger

	mu    sync.Mutex
	doors int // that are open
	stop  context.CancelFunc
	tasks sync.WaitGroup
}

// New reads the definitions. The error is invalid, and says where it stands.
func New(s *chiefofstate.Settings, log *slog.Logger) (*ReadSides, error) {
	all, err := Definitions(&s.ReadSides)
	if err == nil && s.ReadSides.Enabled && len(all) == 0 {
		log.Warn("read sides are enabled, but none is defined", "config", s.ReadSides.Config)
	}
	return &ReadSides{enabled: s.ReadSides.Enabled, all: all, tags: s.Tags, behind: s.Compaction.Behind(), log: log}, err
}

// Server is a gRPC door of a node.
type Server interface {
	grpc.ServiceRegistrar
	Gate() *gateway.Gateway
	Caller(ctx context.Context) gateway.Caller
}

// Register has a door manage read sides, if these are enabled. It does not serve yet.
func (r *ReadSides) Register(d Server) {
	if r.enabled {
		cospb.RegisterReadSideManagerServiceServer(d, &management{door: d, within: answerIn})
	}
}

// open counts a door in; with the first one the read sides are declared.
func (r *ReadSides) open(g *gateway.Gateway) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.doors++; r.doors == 1 {
		ctx, stop := context.WithCancel(context.Background())
		r.stop = stop
		r.tasks.Go(func() { r.keepDeclaring(ctx, g) })
	}
}

// close counts a door out that was open.
func (r *ReadSides) close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.doors--; r.doors == 0 {
		r.stop()
		r.tasks.Wait()
	}
}
