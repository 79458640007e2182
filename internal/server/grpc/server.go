package grpc

import (
	"context"
	"crypto/tls"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// Options configures a Server.
type Options struct {
	Gateway        rpc.Starting
	Limits         *limits.Limits
	Memory         *gateway.Memory // shared by all connections; nil means no limit
	TLS            *tls.Config     // nil means plaintext only
	AllowPlaintext bool            // accept plaintext in addition to TLS
	// TraceSampleInterval traces the calls of one in every TraceSampleInterval frames of call streams. Zero
	// disables this.
	TraceSampleInterval uint64
	// ReceiveTimeout is how long a client may take to send a complete request. It defaults to 30 seconds.
	ReceiveTimeout time.Duration
	// Attach serves an attached handler until its stream ends. If nil, handlers cannot attach.
	Attach func(caller gateway.Caller, frames *Frames) error
	// Consume serves a subscription consumer until its stream ends. If nil, consuming is unsupported.
	Consume func(*Consumer) error
}

// Server serves Gesta's gRPC API on one listener.
type Server struct {
	*rpc.Server
	gw     *gateway.Gateway // set by Open or OpenGated, before any call is served
	attach attachFunc

	consumers func(*Consumer) error

	streams atomic.Int64

	traceSampleInterval uint64        // 0 disables frame tracing
	frames              atomic.Uint64 // frames received; counted only if tracing is enabled
}

// New returns a Server that is not yet serving. Until Open is called, calls fail with unavailable.
func New(o Options) *Server {
	srv := &Server{attach: o.Attach, consumers: o.Consume, traceSampleInterval: o.TraceSampleInterval}
	srv.Server = rpc.New(rpc.Options{
		Starting: o.Gateway, Limits: o.Limits, Memory: o.Memory, TLS: o.TLS, AllowPlaintext: o.AllowPlaintext, ReceiveTimeout: o.ReceiveTimeout, Pool: pool,
		Admit: srv.checkClusterID, Check: checkFields, CountsAgainstBudget: func(method string) bool {
			return method == gestav1.Entities_Execute_FullMethodName || method == gestav1.Entities_Transact_FullMethodName
		},
		SessionMethods: []string{gestav1.Builds_StartBuild_FullMethodName},
	})
	srv.RegisterService(&logService, srv)
	srv.RegisterService(&lookupsService, srv)
	srv.RegisterService(srv.entitiesService(), entitiesServer{server: srv})
	srv.RegisterService(srv.runtimeService(), srv)
	for _, service := range srv.adminServices() {
		srv.RegisterService(service, srv)
	}
	return srv
}

// Open starts passing calls to the gateway.
func (srv *Server) Open(g *gateway.Gateway) {
	if srv.gw == nil { // after OpenGated, calls may be reading it
		srv.gw = g
	}
	if !g.TracingEnabled() {
		srv.traceSampleInterval = 0
	}
	srv.Server.Open(g)
}

// OpenGated is like Open, but only for the calls with admin.Call.WhileGated.
func (srv *Server) OpenGated(g *gateway.Gateway) {
	srv.gw = g
	srv.OpenMethods(g, func(method string) bool {
		c := admin.CallOf(method)
		return c != nil && c.WhileGated
	})
}

// Streams returns the number of open streams, including append streams, reads and attached handlers.
func (srv *Server) Streams() int { return int(srv.streams.Load()) }

// checkClusterID rejects a client that is bound to a different cluster. After a forced recovery, two clusters may exist
// that assign the same numbers to different events.
func (srv *Server) checkClusterID(ctx context.Context) error {
	cluster := metadata.ValueFromIncomingContext(ctx, eventwire.Cluster)
	node := srv.gw.Identity()
	if len(cluster) == 0 || cluster[0] == node.ClusterID {
		return nil
	}
	return errs.New(errs.Unavailable, "node %s belongs to cluster %s, but this client is bound to cluster %s; nothing was written. Configure the client with the addresses of one cluster only (a node belongs to a new cluster after gesta recover)", node.NodeID, node.ClusterID, cluster[0]).
		With("reason", eventwire.Cluster)
}

// maxAppendStreams limits the append streams per connection. Each can hold a flow-control window of data that the
// budget has not yet admitted.
const maxAppendStreams = 16

// admitCallStream counts a callStream against the connection's limit, or rejects it. Call release when the stream
// ends.
func (srv *Server) admitCallStream(ctx context.Context) (release func(), err error) {
	c := srv.Conn(ctx)
	release = func() { c.Waiting.Add(-1) }
	if c.Waiting.Add(1) > maxAppendStreams {
		release()
		return nil, errs.New(errs.Busy, "connection has reached the limit of %d AppendStream, ExecuteStream and LookupStream calls; share one gRPC stream between callers", maxAppendStreams)
	}
	return release, nil
}

// callerOf returns the caller and the request budget of its connection.
func (srv *Server) callerOf(ctx context.Context) (gateway.Caller, *gateway.Budget) {
	return srv.Caller(ctx), srv.Conn(ctx).Requests
}

// replyBudget returns the budget for replies that the caller's connection has not yet read.
func (srv *Server) replyBudget(ctx context.Context) *gateway.Budget { return srv.Conn(ctx).Replies }
