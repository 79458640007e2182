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
	"github.com/gesta-db/gesta/internal/compat/bkes/bkespb"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// Topic is the one of Kafka that a node follows.
type Topic struct {
	s     *Settings
	log   *slog.Logger
	waits atomic.Pointer[error] // why it has not been read to its end
	whole chan struct{}         // closed when it has
}

// New returns a topic that is not followed yet.
func New(s *Settings, log *slog.Logger) *Topic {
	return &Topic{s: s, log: log, whole: make(chan struct{})}
}

// Door serves clients of BKES.
type Door struct {
	*rpc.Server
	*Topic
	limits *limits.Limits

	declared bool // by the task alone
	life     context.Context
	end      context.CancelFunc
	tasks    sync.WaitGroup
}

// Door returns the topic's door, which does not serve yet. There is one.
func (t *Topic) Door(o rpc.Options) *Door {
	d := &Door{Server: rpc.New(o), Topic: t, limits: o.Limits}
	d.life, d.end = context.WithCancel(context.Background())
	bkespb.RegisterBkesServer(d, &service{door: d})
	return d
}

// self is who declares the topic: no client does.
func self() gateway.Caller {
	return gateway.Caller{Name: "bkes", Local: true, Identity: authz.Server()}
}

// Open begins to follow the topic.
func (d *Door) Open(g *gateway.Gateway) {
	d.Server.Open(g)
	d.log.Info("loading topic; the port opens when it has caught up", "topic", d.s.Topic)
	d.tasks.Go(func() {
		if d.follow(d.life) == nil {
			close(d.whole)
		}
	})
}

// Serve answers once the topic has been read to its end. Until then connections are refused, which is how callers and probes know.
func (d *Door) Serve(l net.Listener) error {
	at := l.Addr().String()
	if err := l.Close(); err != nil {
		return err
	}
	select {
	case <-d.whole:
	case <-d.life.Done():
		return nil
	}
	l, err := d.listen(at)
	if err != nil || l == nil {
		return err
	}
	d.log.Info("topic loaded; port is open", "topic", d.s.Topic, "addr", at)
	return d.Server.Serve(l)
}

// listen takes the address again. A connection of somebody else may have its port for a moment.
func (d *Door) listen(at string) (net.Listener, error) {
	for {
		l, err := net.Listen("tcp", at)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return l, err
		}
		d.log.Warn("another process bound the port while the topic was loading; stop that process", "addr", at)
		if pause(d.life) != nil {
			return nil, nil
		}
	}
}

// Check says why the port is not open yet.
func (t *Topic) Check() gateway.Check {
	c := gateway.Check{Name: "kafka_topic"}
	select {
	case <-t.whole:
		c.OK = true
	default:
		c.Reason = "Kafka topic " + t.s.Topic + " is not fully loaded"
		if why := t.waits.Load(); why != nil {
			c.Reason += ": " + (*why).Error()
		}
	}
	return c
}

// Close lets calls finish.
func (d *Door) Close(ctx context.Context) error {
	d.end()
	err := d.Server.Close(ctx)
	d.tasks.Wait()
	return err
}
