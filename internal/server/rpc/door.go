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
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
)

// Starting says what a node waits for before it has a gateway.
type Starting interface {
	Ready() (bool, []gateway.Check)
}

// Options is what a door is made of. The node gives the first four; the others are the door's own, and may be left out.
type Options struct {
	Starting Starting // asked until Open
	Limits   *limits.Limits
	Memory   *gateway.Memory // of all connections; nil: no limit
	TLS      *tls.Config     // nil: plain text
	Plain    bool            // is taken beside TLS

	// Caller is who has shown nothing, where clients have no way to; nil: nobody in particular.
	Caller *authz.Identity
	// Foreign tells that the header Authorization is between clients and an application behind the door: of it, only a
	// cluster's token is heeded.
	Foreign bool

	// Admit refuses a call before its request is looked at.
	Admit func(ctx context.Context) error
	// Check refuses the request of a unary call of generated code.
	Check func(request any) error
	// Counted says of which unary calls of generated code the request is counted among the connection's bytes in
	// flight; nil: of all.
	Counted func(method string) bool
	// Status makes gRPC's error of one of ours; nil: ToStatus.
	Status func(error) error
	// Pool has the memory of messages that are sent and received as bytes.
	Pool mem.BufferPool
	// ArriveWithin is how long a request may take to come whole; 0: 30 s.
	ArriveWithin time.Duration
	// Feeding is how many streams of a connection there may be on which the client goes on sending; 0: 64. With more,
	// the next two should be small: each stream may have as much on its way.
	Feeding int32
	// Window is how much a client may send on a stream before it is read; 0: 512 KiB.
	Window int32
	// Largest is the largest message that is read, if only to be refused in our words; 0: four times LargestFrame.
	Largest int
}

// Door serves gRPC on one listener. Services are registered on it before it serves.
type Door struct {
	o      Options
	gate   atomic.Pointer[gateway.Gateway] // nil until Open
	server *grpc.Server
	health *health.Server
	codec  Codec
	crowd  *crowd // of requests that come in

	calls  map[string]grpc.StreamHandler // of all services, by full method name, for direct connections
	direct directCalls
	cutOff context.Context // ends when Close waits no longer
	cut    context.CancelFunc

	draining context.Context // ends when Close begins
	drain    context.CancelFunc
	once     sync.Once

	connections atomic.Int64
}

// New returns a door that does not serve yet. Until Open it answers every call with unavailable.
func New(o Options) *Door {
	o.ArriveWithin = cmp.Or(o.ArriveWithin, arriveWithin)
	o.Feeding, o.Window = cmp.Or(o.Feeding, feedingPerConnection), cmp.Or(o.Window, streamWindow)
	if o.Pool == nil {
		o.Pool = usualPool
	}
	if o.Status == nil {
		o.Status = ToStatus
	}
	d := &Door{
		o: o, codec: NewCodec(o.Pool), crowd: newCrowd(), health: health.NewServer(), calls: map[string]grpc.StreamHandler{},
	}
	d.draining, d.drain = context.WithCancel(context.Background())
	d.cutOff, d.cut = context.WithCancel(context.Background())
	d.server = grpc.NewServer(d.options()...)
	healthv1.RegisterHealthServer(d, d.health)
	reflection.Register(d.server)
	d.SetReady(false)
	return d
}

func (d *Door) options() []grpc.ServerOption {
	s := Settings{
		Pool: d.o.Pool, Largest: cmp.Or(d.o.Largest, readAnyway*d.LargestFrame()), Buffer: ioBuffer, Streams: streamsPerConnection,
		PingAfter: pingAfter, PingWait: pingWait, LeastPing: leastPing,
	}
	if d.o.TLS != nil {
		s.Credentials = credentials.NewTLS(d.o.TLS)
	}
	if d.o.TLS != nil && d.o.Plain {
		s.Credentials = Either(s.Credentials)
	}
	return append(s.Options(),
		grpc.InitialWindowSize(d.o.Window),
		grpc.InitialConnWindowSize(connectionWindow),
		grpc.NumStreamWorkers(uint32(runtime.GOMAXPROCS(0))),
		grpc.InTapHandle(d.expect),
		grpc.StreamInterceptor(d.streamed),
	)
}

// LargestFrame is the most bytes of one message: what a connection may have in flight at once.
func (d *Door) LargestFrame() int {
	return int(max(d.o.Limits.InFlightBytes, int64(d.o.Limits.CommitBytes))) + frameSlack
}

// Open lets calls through to the services, and these to the gateway.
func (d *Door) Open(g *gateway.Gateway) { d.gate.Store(g) }

// Gate is the gateway. Services are called only when there is one.
func (d *Door) Gate() *gateway.Gateway { return d.gate.Load() }

// Serve answers on l until Close; it closes l. It returns nil after Close.
func (d *Door) Serve(l net.Listener) error {
	err := d.server.Serve(&listener{Listener: l, door: d})
	if errors.Is(err, grpc.ErrServerStopped) { // it was closed before it began
		return nil
	}
	return err
}

// SetReady is what the health service answers, for the whole server and for each of its services.
func (d *Door) SetReady(ready bool) {
	s := healthv1.HealthCheckResponse_NOT_SERVING
	if ready {
		s = healthv1.HealthCheckResponse_SERVING
	}
	d.health.SetServingStatus("", s)
	for service := range d.server.GetServiceInfo() {
		d.health.SetServingStatus(service, s)
	}
}

// Connections returns how many connections are open.
func (d *Door) Connections() int { return int(d.connections.Load()) }

// Draining ends when Close begins: by it, services end streams that would not end by themselves.
func (d *Door) Draining() context.Context { return d.draining }

// Close drains: no new connections and calls, streams that would not end by themselves end; other calls finish. When
// ctx ends first, what is left is cut off, and Close returns ctx's error.
func (d *Door) Close(ctx context.Context) error {
	d.once.Do(d.health.Shutdown)
	defer d.cut()
	return Stop(ctx, func() {
		go d.drain() // GOAWAY first, so that clients go elsewhere when their streams end
		d.server.GracefulStop()
		<-d.direct.close()
	}, func() {
		d.server.Stop()
		d.cut()
	})
}
