package gateway

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/router"
)

// Options configures a Gateway.
type Options struct {
	// Log routes requests to the shards that store events.
	Log     *router.Router
	Topics  Topics
	Cursors Cursors
	// IsReserved reports whether only the entity handler may append to a topic. If nil, no topic is reserved.
	IsReserved func(topic []byte) bool
	// Audit provides the audit policy, and records administrative calls. If nil, nothing is recorded.
	Audit *audit.Log
	// Retention returns a topic's retention policy and, if all is set, its status on each shard. If nil, all events are
	// retained.
	Retention func(ctx context.Context, t *Topic, all bool) *gestav1.TopicKeep
	// Converter converts Protobuf events to and from JSON. If nil, events are not converted.
	Converter PayloadConverter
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
	// ClusterName is the cluster's display name. It may be empty.
	ClusterName string
	// CORSAnyOrigin is set if pages from any origin may call the node's HTTP API.
	CORSAnyOrigin bool
}

// Gateway authorizes, validates and routes the requests of all protocol servers. It is safe for concurrent use.
//
// The embedded components serve appends, reads, entities and queries. Gateway's own methods serve the admin API, readiness,
// authentication and tracing.
type Gateway struct {
	admission
	topicManager
	appender
	readService
	entityRouter
	entityService
	queryService

	auth          Authorizer
	authenticator authz.Authenticator // if nil, all callers are anonymous
	limits        *limits.Limits
	tracer        Tracer // may be nil
	identity      Identity
	admin         admin.Servers
	listener      *Listener

	clusterReady func() (bool, []string) // may be nil
	checks       []func() Check
	disk         atomic.Pointer[Disk] // result of the latest disk space check
}

// New returns a Gateway with the given options.
func New(o Options) *Gateway {
	o.setDefaults()
	g := &Gateway{
		auth: o.Authorizer, authenticator: o.Authenticator, limits: o.Limits, tracer: o.Tracer, identity: o.Identity,
		clusterReady: o.ClusterReady, checks: o.Checks, listener: o.Listener,
	}
	g.topicManager = topicManager{
		catalog: o.Topics, log: o.Log, admission: &g.admission, listener: *o.Listener, epoch: newAppendEpoch(nil),
	}
	g.appender = appender{
		log: o.Log, topics: &g.topicManager, admission: &g.admission, auth: o.Authorizer, clock: o.Clock,
		listener: *o.Listener, converter: o.Converter, tracer: o.Tracer, isReserved: o.IsReserved,
		canRecreate: g.entityRouter.allowsRecreate, finish: g.appender.onCallDone, audit: o.Audit,
	}
	g.readService = readService{
		log: o.Log, admission: &g.admission, auth: o.Authorizer, limits: o.Limits, listener: *o.Listener,
		formConverter: o.Converter, language: sync.OnceValue(filter.New),
	}
	g.queryService = queryService{admission: &g.admission, auth: o.Authorizer, listener: o.Listener}
	g.entityRouter = entityRouter{admission: &g.admission, clock: o.Clock, listener: *o.Listener}
	if o.Entities != nil {
		log := &entityLog{Router: o.Log, admission: &g.admission, topics: &g.topicManager, appender: &g.appender}
		g.entityRouter.open(o.Entities, o.Limits, log)
		g.appender.constraintsOf = o.Entities.Constraints
	}
	g.entityService = entityService{
		dispatcher: g.entityRouter.dispatcher, router: &g.entityRouter, appender: &g.appender, log: o.Log,
		admission: &g.admission, auth: o.Authorizer, limits: o.Limits, clock: o.Clock, identity: o.Identity,
	}
	if o.Entities != nil {
		g.checkPast = o.Entities.CheckPast
		g.enableActions = o.Entities.EnableActions
	}
	g.registerAdminServers(&o)
	return g
}

// setDefaults fills in the optional fields that the components do not check for nil.
func (o *Options) setDefaults() {
	if o.Authorizer == nil {
		o.Authorizer = AllowAll{}
	}
	if o.Clock == nil {
		o.Clock = clock.System()
	}
	if o.Listener == nil {
		o.Listener = &Listener{}
	}
	if o.Retention == nil {
		o.Retention = func(context.Context, *Topic, bool) *gestav1.TopicKeep { return nil }
	}
}

// Identity returns the identity of this node.
func (g *Gateway) Identity() Identity { return g.identity }

// Limits returns the limits that servers enforce on requests.
func (g *Gateway) Limits() *limits.Limits { return g.limits }
