package bkes

import (
	"context"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/bkes/bkespb"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// Topic tracks the initial load of the Kafka topic that the node serves.
type Topic struct {
	settings *Settings
	log      *slog.Logger
	loadErr  atomic.Pointer[error] // why the topic has not caught up yet
	loaded   chan struct{}         // closed once it has caught up
}

// New returns a Topic. Loading starts when its server is opened.
func New(s *Settings, log *slog.Logger) *Topic {
	return &Topic{settings: s, log: log, loaded: make(chan struct{})}
}

// Server serves the BKES API.
type Server struct {
	*rpc.Server
	*Topic
	limits *limits.Limits

	applied bool // accessed only by the load goroutine
	ctx     context.Context
	cancel  context.CancelFunc
	tasks   sync.WaitGroup
	port    Port
}

// Port is a listener that is closed until the topic has caught up, which shows clients and probes that the server is
// not ready.
type Port interface {
	Open()
	Addr() net.Addr
}

// NewServer returns the topic's server, which has not been started. Call it only once.
func (t *Topic) NewServer(o rpc.Options, port Port) *Server {
	d := &Server{Server: rpc.New(o), Topic: t, limits: o.Limits, port: port}
	d.ctx, d.cancel = context.WithCancel(context.Background())
	bkespb.RegisterBkesServer(d, &service{server: d})
	return d
}

// internalCaller returns the identity with which the server applies the topic resource.
func internalCaller() gateway.Caller {
	return gateway.Caller{Name: "bkes", Local: true, Identity: authz.Server()}
}

// Open starts loading the topic.
func (d *Server) Open(g *gateway.Gateway) {
	d.Server.Open(g)
	d.log.Info("loading topic; the port opens when it has caught up", "topic", d.settings.Topic)
	d.tasks.Go(func() {
		if d.load(d.ctx) == nil {
			close(d.loaded)
			d.port.Open()
			d.log.Info("topic loaded; port is open", "topic", d.settings.Topic, "addr", d.port.Addr().String())
		}
	})
}

// Check returns the readiness check, which explains why the port is not open yet.
func (t *Topic) Check() gateway.Check {
	c := gateway.Check{Name: "kafka_topic"}
	select {
	case <-t.loaded:
		c.OK = true
	default:
		c.Reason = "Kafka topic " + t.settings.Topic + " is not fully loaded"
		if reason := t.loadErr.Load(); reason != nil {
			c.Reason += ": " + (*reason).Error()
		}
	}
	return c
}

// Close stops loading and waits for in-flight calls.
func (d *Server) Close(ctx context.Context) error {
	d.cancel()
	err := d.Server.Close(ctx)
	d.tasks.Wait()
	return err
}
