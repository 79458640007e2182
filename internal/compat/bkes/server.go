package bkes

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/retry"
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
}

// NewServer returns the topic's server, which has not been started. Call it only once.
func (t *Topic) NewServer(o rpc.Options) *Server {
	d := &Server{Server: rpc.New(o), Topic: t, limits: o.Limits}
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
		}
	})
}

// Serve accepts connections once the topic has caught up. Until then the port is closed, which signals to clients and
// probes that the server is not ready.
func (d *Server) Serve(l net.Listener) error {
	at := l.Addr().String()
	if err := l.Close(); err != nil {
		return err
	}
	select {
	case <-d.loaded:
	case <-d.ctx.Done():
		return nil
	}
	l, err := d.listen(at)
	if err != nil || l == nil {
		return err
	}
	d.log.Info("topic loaded; port is open", "topic", d.settings.Topic, "addr", at)
	return d.Server.Serve(l)
}

// listen binds the address again. It retries, because another connection may be using the port temporarily.
func (d *Server) listen(at string) (net.Listener, error) {
	for {
		l, err := net.Listen("tcp", at)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return l, err
		}
		d.log.Warn("another process bound the port while the topic was loading; stop that process", "addr", at)
		if retry.Sleep(d.ctx, retryInterval) != nil {
			return nil, nil
		}
	}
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
