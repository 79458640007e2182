package gateway

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/router"
)

// Options configures a Gateway.
type Options struct {
	// Log routes requests to the shards that store events.
	Log     *router.Router
	Topics  Topics
	Cursors Cursors
	// Reserved reports whether only the entity handler may append to a topic. If nil, no topic is reserved.
	Reserved func(topic []byte) bool
	// Keep returns a topic's retention policy and, if all is set, its status on each shard. If nil, all events are
	// retained.
	Keep func(ctx context.Context, t *Topic, all bool) *gestav1.TopicKeep
	// Forms converts Protobuf events to and from JSON. If nil, events are not converted.
	Forms Forms
	// Histories enables commits that import history (see event.Commit.BringsHistory), or returns the reason why the
	// cluster cannot accept them yet. If nil, they are always accepted.
	Histories func(ctx context.Context) error
	// ClusterReady reports whether this node has caught up with the cluster and can serve calls. The strings are the
	// reasons if it cannot, and warnings otherwise. If nil, the node counts as caught up.
	ClusterReady func() (bool, []string)
	Authorizer   Authorizer // defaults to AllowAll
	// Authenticator authenticates callers. If nil, all callers are anonymous.
	Authenticator authz.Authenticator
	Limits        *limits.Limits
	Clock         clock.Clock // defaults to the system clock
	Listener      *Listener   // optional
	Tracer        Tracer      // nil disables tracing
	Identity      Identity
	Entities      *EntityOptions // nil disables entities
	Checks        []func() Check // additional readiness checks
}

// Identity identifies a node and its cluster.
type Identity struct {
	NodeID    string
	ClusterID string
	Version   string
	Started   time.Time
}

// Gateway authorizes, validates and routes the requests of all protocol servers. It is safe for concurrent use.
type Gateway struct {
	log      *router.Router
	topics   Topics
	cursors  Cursors
	forms    Forms // may be nil
	keep     func(ctx context.Context, t *Topic, all bool) *gestav1.TopicKeep
	reserved func(topic []byte) bool
	// histories holds Options.Histories. It becomes nil permanently once the cluster accepts imported history.
	histories     atomic.Pointer[func(ctx context.Context) error]
	auth          Authorizer
	authenticator authz.Authenticator // if nil, all callers are anonymous
	limits        *limits.Limits
	clock         clock.Clock
	listener      Listener
	tracer        Tracer
	checks        []func() Check
	clusterReady  func() (bool, []string) // may be nil
	identity      Identity
	admin         admin.Servers
	language      func() *filter.Language // initialized on first use

	entities  *entity.Dispatcher // may be nil
	entityLog *entityLog
	placement Placement
	nodes     Nodes
	retries   retryQueue
	ids       idGenerator

	// appendErr is set while appends are rejected, for example for lack of disk space. draining is set once the node
	// starts to shut down.
	appendErr atomic.Pointer[errs.Error]
	draining  atomic.Bool
	disk      atomic.Pointer[Disk]

	names nameLocks
	// orderMu is read-locked from an append's topic lookup until it is in the shard's queue. It is write-locked when a
	// topic deletion starts.
	orderMu sync.RWMutex
	epoch   *appendEpoch // appends since the last topic deletion started; guarded by orderMu

	finish func(*event.Call) // g.onCallDone, cached because a method value allocates
}

// New returns a Gateway with the given options.
func New(o Options) *Gateway {
	g := &Gateway{log: o.Log, topics: o.Topics, cursors: o.Cursors, clusterReady: o.ClusterReady, auth: o.Authorizer, authenticator: o.Authenticator, forms: o.Forms, keep: o.Keep, reserved: o.Reserved, limits: o.Limits, clock: o.Clock, tracer: o.Tracer, checks: o.Checks, identity: o.Identity,
		epoch: newAppendEpoch(nil), language: sync.OnceValue(filter.New)}
	if g.auth == nil {
		g.auth = AllowAll{}
	}
	if g.clock == nil {
		g.clock = clock.System()
	}
	if o.Listener != nil {
		g.listener = *o.Listener
	}
	if g.keep == nil {
		g.keep = func(context.Context, *Topic, bool) *gestav1.TopicKeep { return nil }
	}
	if o.Histories != nil {
		g.histories.Store(&o.Histories)
	}
	g.finish = g.onCallDone
	g.openEntities(o.Entities)
	g.openAdmin()
	return g
}

// Identity returns the identity of this node.
func (g *Gateway) Identity() Identity { return g.identity }

// Limits returns the limits that servers enforce on requests.
func (g *Gateway) Limits() *limits.Limits { return g.limits }

// Refuse makes every append fail with err, before it reaches the log, until Refuse(nil) is called.
func (g *Gateway) Refuse(err *errs.Error) { g.appendErr.Store(err) }

// Drain rejects new appends and reads. Calls in flight continue.
func (g *Gateway) Drain() { g.draining.Store(true) }

// ErrDraining returns the error for a call that arrives while the node is shutting down.
func ErrDraining() *errs.Error {
	return errs.New(errs.Unavailable, "node is shutting down; retry, or use another node").With("reason", "draining")
}

// admit returns an error if the node is not accepting new work.
func (g *Gateway) admit() error {
	if g.draining.Load() {
		return ErrDraining()
	}
	return nil
}

func (g *Gateway) admitAppend() error {
	if err := g.appendErr.Load(); err != nil {
		return err
	}
	return g.admit()
}
