package rpc

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/health"
	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/reflection"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Starting reports the readiness of a node that has no gateway yet.
type Starting interface {
	Ready() (bool, []gateway.Check)
}

// Options configures a Server. The node supplies the first five fields. The rest are optional and specific to the
// protocol.
type Options struct {
	Starting       Starting // consulted until Open
	Limits         *limits.Limits
	Memory         *gateway.Memory // shared by all connections; nil means no limit
	TLS            *tls.Config     // nil means plaintext only
	AllowPlaintext bool            // accept plaintext in addition to TLS

	// Caller is the identity of callers that present no credentials, for protocols whose clients cannot. If nil, such
	// callers are anonymous.
	Caller *authz.Identity
	// IgnoreForeignAuth indicates that the Authorization header is meant for an application behind the server. The
	// header is then ignored unless it holds a token issued by the cluster.
	IgnoreForeignAuth bool

	// Admit can reject a call before its request is read.
	Admit func(ctx context.Context) error
	// Check validates the request of a unary call that generated code handles.
	Check func(request any) error
	// CountsAgainstBudget reports whether the request of such a call counts against the connection's in-flight budget.
	// If nil, all requests count.
	CountsAgainstBudget func(method string) bool
	// Status converts an error to a gRPC status error. It defaults to ToStatus.
	Status func(error) error
	// Pool provides the buffers of messages that are sent and received as raw bytes.
	Pool mem.BufferPool
	// ReceiveTimeout is how long a client may take to send a complete request. It defaults to 30 seconds.
	ReceiveTimeout time.Duration
	// MaxStreams limits the streaming calls per connection. It defaults to 2,048. If you raise it, lower Window.
	MaxStreams int32
	// SessionMethods lists the server-streaming methods that may exceed MaxStreams a little, as client-streaming ones may.
	SessionMethods []string
	// MaxClientStreams limits how many calls may be client-streaming. It defaults to 64. If you raise it, lower the
	// next two fields, because each stream can buffer that much.
	MaxClientStreams int32
	// Window is how many bytes a client may send on a stream before the server reads them. It defaults to 512 KiB.
	Window int32
	// MaxRecvSize is the size of the largest message that is read, even if only to be rejected with a descriptive
	// error. It defaults to four times MaxFrameSize.
	MaxRecvSize int
}

// Server serves gRPC on one listener. Register all services before calling Serve.
type Server struct {
	opts Options
	gw   atomic.Pointer[gateway.Gateway] // nil until Open or OpenMethods
	// only selects the methods that are served between OpenMethods and Open. It is nil at other times.
	only       atomic.Pointer[func(method string) bool]
	grpcServer *grpc.Server
	health     *health.Server
	codec      Codec
	limiter    *receiveLimiter // limits partially received requests

	calls   map[string]grpc.StreamHandler // handlers by full method name, for in-process calls
	direct  directCalls
	aborted context.Context // canceled when Close stops waiting
	abort   context.CancelFunc

	draining context.Context // canceled when Close starts
	drain    context.CancelFunc
	once     sync.Once

	connections atomic.Int64
}

// New returns a Server that is not yet serving. Until Open is called, calls fail with unavailable.
func New(o Options) *Server {
	o.ReceiveTimeout = cmp.Or(o.ReceiveTimeout, defaultReceiveTimeout)
	o.MaxClientStreams, o.Window = cmp.Or(o.MaxClientStreams, defaultMaxClientStreams), cmp.Or(o.Window, streamWindow)
	o.MaxStreams = cmp.Or(o.MaxStreams, defaultMaxStreams)
	if o.Pool == nil {
		o.Pool = defaultPool
	}
	if o.Status == nil {
		o.Status = ToStatus
	}
	srv := &Server{
		opts: o, codec: NewCodec(o.Pool), limiter: newReceiveLimiter(), health: health.NewServer(), calls: map[string]grpc.StreamHandler{},
	}
	srv.draining, srv.drain = context.WithCancel(context.Background())
	srv.aborted, srv.abort = context.WithCancel(context.Background())
	srv.grpcServer = grpc.NewServer(srv.options()...)
	healthv1.RegisterHealthServer(srv, srv.health)
	reflection.Register(srv.grpcServer)
	srv.SetReady(false)
	return srv
}

func (srv *Server) options() []grpc.ServerOption {
	s := Settings{
		Pool: srv.opts.Pool, MaxRecvSize: srv.MaxRecvSize(), Buffer: ioBuffer,
		Streams:       uint32(srv.opts.MaxStreams) + sessionReserve + unaryReserve,
		KeepaliveTime: keepaliveTime, KeepaliveTimeout: keepaliveTimeout, MinPingInterval: minPingInterval,
	}
	if srv.opts.TLS != nil {
		s.Credentials = credentials.NewTLS(srv.opts.TLS)
	}
	if srv.opts.TLS != nil && srv.opts.AllowPlaintext {
		s.Credentials = AllowPlaintext(s.Credentials)
	}
	return append(s.Options(),
		grpc.InitialWindowSize(srv.opts.Window),
		grpc.InitialConnWindowSize(connectionWindow),
		grpc.NumStreamWorkers(uint32(runtime.GOMAXPROCS(0))),
		grpc.InTapHandle(srv.startReceiveTimer),
		grpc.StreamInterceptor(srv.interceptStream),
	)
}

// MaxFrameSize returns the maximum size of one message, which follows from the per-connection in-flight limit.
func (srv *Server) MaxFrameSize() int {
	return int(max(srv.opts.Limits.InFlightBytes, int64(srv.opts.Limits.CommitBytes))) + frameSlack
}

// MaxRecvSize returns the size above which a message ends its call without being read.
func (srv *Server) MaxRecvSize() int {
	return cmp.Or(srv.opts.MaxRecvSize, oversizeFactor*srv.MaxFrameSize())
}

// Open sets the gateway and starts passing calls to the services.
func (srv *Server) Open(g *gateway.Gateway) {
	srv.gw.Store(g)
	srv.only.Store(nil)
}

// OpenMethods is like Open for the methods that only accepts. The others remain unavailable until Open is called.
func (srv *Server) OpenMethods(g *gateway.Gateway, only func(method string) bool) {
	srv.only.Store(&only)
	srv.gw.Store(g)
}

// isOpen reports whether calls of a method are passed to its service.
func (srv *Server) isOpen(method string) bool {
	if srv.Gateway() == nil {
		return false
	}
	only := srv.only.Load()
	return only == nil || (*only)(method)
}

// Gateway returns the gateway. It is never nil while a service is handling a call.
func (srv *Server) Gateway() *gateway.Gateway { return srv.gw.Load() }

// Serve accepts connections on l until Close is called, and then closes l and returns nil.
func (srv *Server) Serve(l net.Listener) error {
	err := srv.grpcServer.Serve(&listener{Listener: l, server: srv})
	if errors.Is(err, grpc.ErrServerStopped) { // Close was called before Serve
		return nil
	}
	return err
}

// SetReady sets the status that the health service reports for the server and each of its services.
func (srv *Server) SetReady(ready bool) {
	s := healthv1.HealthCheckResponse_NOT_SERVING
	if ready {
		s = healthv1.HealthCheckResponse_SERVING
	}
	srv.health.SetServingStatus("", s)
	for service := range srv.grpcServer.GetServiceInfo() {
		srv.health.SetServingStatus(service, s)
	}
}

// Connections returns the number of open connections.
func (srv *Server) Connections() int { return int(srv.connections.Load()) }

// Draining returns a context that is canceled when Close starts. Services use it to end unbounded streams.
func (srv *Server) Draining() context.Context { return srv.draining }

// Close drains the server. It rejects new connections and calls, ends unbounded streams, and lets other calls finish.
// If ctx ends first, Close aborts the remaining calls and returns ctx's error.
func (srv *Server) Close(ctx context.Context) error {
	srv.once.Do(srv.health.Shutdown)
	defer srv.abort()
	return Stop(ctx, func() {
		go srv.drain() // send GOAWAY first, so that clients reconnect elsewhere when their streams end
		srv.grpcServer.GracefulStop()
		<-srv.direct.close()
	}, func() {
		srv.grpcServer.Stop()
		srv.abort()
	})
}
