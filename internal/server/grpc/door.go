package grpc

import (
	"context"
	"crypto/tls"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// Options is what a door is made of.
type Options struct {
	Gateway rpc.Starting
	Limits  *limits.Limits
	Memory  *gateway.Memory // of all connections; nil: no limit
	TLS     *tls.Config     // nil: plain text
	Plain   bool            // is taken beside TLS
	// TraceEvery traces the appends of one in so many frames of append streams; 0: of none.
	TraceEvery uint64
	// ArriveWithin is how long a request may take to come whole; 0: 30 s.
	ArriveWithin time.Duration
	// Attach serves an attached handler until its stream ends; nil: none may attach.
	Attach func(who gateway.Caller, frames *Frames) error
	// Consume serves a consumer of a subscription until its stream ends; nil: there are none.
	Consume func(*Consumer) error
}

// Door serves gRPC on one listener.
type Door struct {
	*rpc.Door
	gate   *gateway.Gateway // set before calls come
	attach attachFunc

	consumers func(*Consumer) error

	streams atomic.Int64

	traceEvery uint64        // 0: no frame is traced
	frames     atomic.Uint64 // counted while frames are traced
}

// New returns a door that does not serve yet. Until Open it answers every call with unavailable.
func New(o Options) *Door {
	d := &Door{attach: o.Attach, consumers: o.Consume, traceEvery: o.TraceEvery}
	d.Door = rpc.New(rpc.Options{
		Starting: o.Gateway, Limits: o.Limits, Memory: o.Memory, TLS: o.TLS, Plain: o.Plain, ArriveWithin: o.ArriveWithin, Pool: pool,
		Admit: d.belongs, Check: checkFields, Counted: func(method string) bool { return method == gestav1.Entities_Execute_FullMethodName },
	})
	d.RegisterService(&logService, d)
	d.RegisterService(entitiesService(), entitiesServer{door: d})
	d.RegisterService(d.runtimeService(), d)
	for _, service := range d.adminServices() {
		d.RegisterService(service, d)
	}
	return d
}

// Open lets calls through to the gateway.
func (d *Door) Open(g *gateway.Gateway) {
	d.gate = g
	if !g.Traces() {
		d.traceEvery = 0
	}
	d.Door.Open(g)
}

// Streams returns how many append streams, reads and attached handlers are open.
func (d *Door) Streams() int { return int(d.streams.Load()) }

// belongs refuses a caller that works with another cluster: after a forced recovery there may be two, which number new
// events alike.
func (d *Door) belongs(ctx context.Context) error {
	cluster := metadata.ValueFromIncomingContext(ctx, eventwire.Cluster)
	who := d.gate.Identity()
	if len(cluster) == 0 || cluster[0] == who.ClusterID {
		return nil
	}
	return errs.New(errs.Unavailable, "node %s belongs to cluster %s, but this client is bound to cluster %s; nothing was written. gesta recover creates a new cluster, so configure the client with the addresses of only one", who.NodeID, who.ClusterID, cluster[0]).
		With("reason", eventwire.Cluster)
}

// appendsPerConnection bounds the append streams of a connection: what they have sent and the budget does not let in
// yet waits in their windows.
const appendsPerConnection = 16

// openAppends counts an append stream in, or refuses it. Call leave at its end.
func (d *Door) openAppends(ctx context.Context) (leave func(), err error) {
	c := d.Conn(ctx)
	leave = func() { c.Waiting.Add(-1) }
	if c.Waiting.Add(1) > appendsPerConnection {
		leave()
		return nil, errs.New(errs.Busy, "connection has reached the limit of %d append streams; share a stream between callers", appendsPerConnection)
	}
	return leave, nil
}

// callerOf returns who calls, and the budget of the connection.
func (d *Door) callerOf(ctx context.Context) (gateway.Caller, *gateway.Budget) {
	return d.Caller(ctx), d.Conn(ctx).Requests
}

// unsentOf is the budget of the replies that the caller's connection has not taken yet.
func (d *Door) unsentOf(ctx context.Context) *gateway.Budget { return d.Conn(ctx).Replies }
