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

// Options is what a gateway is made of.
type Options struct {
	// Log is where the topics' events are.
	Log     *router.Router
	Topics  Topics
	Cursors Cursors
	// Reserved reports whether only the handler of a topic's entities appends to it; nil: no topic is reserved.
	Reserved func(topic []byte) bool
	// Keep says how much of a topic is kept, and, when it is to say all, how that stands on its shards. Nil: everything is kept, of all topics.
	Keep func(ctx context.Context, t *Topic, all bool) *gestav1.TopicKeep
	// Forms knows which events are Protobuf messages; nil: nobody does.
	Forms Forms
	// Histories lets the cluster take commits that bring a history from elsewhere (event.Commit.BringsHistory), or says why it
	// cannot yet; nil: it does.
	Histories  func(ctx context.Context) error
	Cluster    Cluster    // nil: the server has none
	Authorizer Authorizer // nil: AllowAll
	// Authenticator finds out who callers are; nil: they are nobody in particular.
	Authenticator authz.Authenticator
	Limits        *limits.Limits
	Clock         clock.Clock // nil: the system's
	Listener      *Listener   // nil: nobody listens
	Tracer        Tracer      // nil: calls are not traced
	Identity      Identity
	Entities      *EntityOptions // nil: it runs no entities
	Checks        []func() Check // what else must hold before the node is ready
}

// Identity says which node this is.
type Identity struct {
	NodeID    string
	ClusterID string
	Version   string
	Started   time.Time
}

// Gateway is safe for concurrent use.
type Gateway struct {
	log      *router.Router
	topics   Topics
	cursors  Cursors
	cluster  Cluster // nil: none
	forms    Forms   // nil: none
	keep     func(ctx context.Context, t *Topic, all bool) *gestav1.TopicKeep
	reserved func(topic []byte) bool
	// histories is Options.Histories; nil: the cluster takes them, which it does for ever then.
	histories atomic.Pointer[func(ctx context.Context) error]
	auth      Authorizer
	who       authz.Authenticator // nil: callers are nobody in particular
	limits    *limits.Limits
	clock     clock.Clock
	listener  Listener
	tracer    Tracer
	checks    []func() Check
	identity  Identity
	admin     admin.Servers
	language  func() *filter.Language // made when it is first used

	entities  *entity.Dispatcher // nil: none
	entityLog *entityLog
	placement Placement
	nodes     Nodes
	again     again
	ids       ids

	// refusal is set while appends are refused (no disk space); draining once the node is about to stop.
	refusal  atomic.Pointer[errs.Error]
	draining atomic.Bool
	disk     atomic.Pointer[Disk]

	names nameLocks
	// order is held for reading while appends pass from the look-up of their topics into the shard's queue, and for writing
	// while a topic's deletion begins.
	order sync.RWMutex
	under *flight // the appends since the last deletion began; order is held

	finish func(*event.Call) // g.finished, made once: a method value is an allocation
}

// New gives a gateway over what o holds.
func New(o Options) *Gateway {
	g := &Gateway{log: o.Log, topics: o.Topics, cursors: o.Cursors, cluster: o.Cluster, auth: o.Authorizer, who: o.Authenticator, forms: o.Forms, keep: o.Keep, reserved: o.Reserved, limits: o.Limits, clock: o.Clock, tracer: o.Tracer, checks: o.Checks, identity: o.Identity,
		under: newFlight(nil), language: sync.OnceValue(filter.New)}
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
	g.finish = g.finished
	g.openEntities(o.Entities)
	g.openAdmin()
	return g
}

// Identity says which node this is.
func (g *Gateway) Identity() Identity { return g.identity }

// Limits are the limits the doors hold requests to.
func (g *Gateway) Limits() *limits.Limits { return g.limits }

// Refuse makes every append fail with err until Refuse(nil): nothing of it reaches the log.
func (g *Gateway) Refuse(err *errs.Error) { g.refusal.Store(err) }

// Drain refuses new appends and reads from now on; what is under way goes on.
func (g *Gateway) Drain() { g.draining.Store(true) }

// ErrDraining is what a call gets that comes while the node is stopping.
func ErrDraining() *errs.Error {
	return errs.New(errs.Unavailable, "node is shutting down; retry, or use another node").With("reason", "draining")
}

// admit says whether the node takes on new work.
func (g *Gateway) admit() error {
	if g.draining.Load() {
		return ErrDraining()
	}
	return nil
}

func (g *Gateway) admitAppend() error {
	if err := g.refusal.Load(); err != nil {
		return err
	}
	return g.admit()
}
