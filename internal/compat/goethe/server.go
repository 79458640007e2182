package goethe

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

const (
	// maxStreams limits concurrent streams per connection. A program may open one for each of many consumers.
	maxStreams = 2 * maxUnackedStreams
	// maxMessageBytes is Goethe's message size limit.
	maxMessageBytes = 4 * limits.MiB
)

// Server serves the Goethe API.
type Server struct {
	*rpc.Server
	// OpenPort, if set, is called once the server can serve.
	OpenPort func()

	limits      *limits.Limits
	metrics     *Metrics
	shared      []string     // names of the consumers whose instances share their events; * stands for all
	checkpoints *checkpoints // set by Open
	unacked     unackedStreams
	waiting     atomic.Int64 // number of consumers waiting for an event

	stop  context.CancelFunc
	tasks sync.WaitGroup
}

// New returns a server that has not been started. It records its metrics in m. The instances of each consumer in shared
// divide its events among them.
func New(o rpc.Options, m *Metrics, shared ...string) *Server {
	o.Status = statusOf
	o.MaxStreams, o.MaxClientStreams = maxStreams, maxStreams
	o.Window, o.MaxRecvSize = 64*limits.KiB, max(maxMessageBytes, o.Limits.EventBytes+8*limits.KiB)
	d := &Server{limits: o.Limits, metrics: m, shared: shared, Server: rpc.New(o)}
	goethepb.RegisterGoetheServer(d, &service{server: d})
	return d
}

// Open starts accepting calls.
func (d *Server) Open(g *gateway.Gateway) {
	ctx, stop := context.WithCancel(context.Background())
	d.checkpoints, d.stop = newCheckpoints(g), stop
	d.tasks.Go(func() { d.checkpoints.run(ctx) })
	d.metrics.open(g)
	d.Server.Open(g)
	if d.OpenPort != nil {
		d.openPortWhenJoined(ctx, g)
	}
}

// openPortWhenJoined calls OpenPort once the node has caught up with its cluster. A single node does not wait.
func (d *Server) openPortWhenJoined(ctx context.Context, g *gateway.Gateway) {
	hasJoined := func() bool {
		_, checks := g.Ready()
		return slices.ContainsFunc(checks, func(c gateway.Check) bool { return c.Name == "cluster" && c.OK })
	}
	if hasJoined() {
		d.OpenPort()
		return
	}
	d.tasks.Go(func() {
		for !hasJoined() {
			if retry.Sleep(ctx, retryInterval) != nil {
				return
			}
		}
		d.OpenPort()
	})
}

// Close waits for in-flight calls and saves all checkpoints.
func (d *Server) Close(ctx context.Context) error {
	err := d.Server.Close(ctx)
	if d.stop == nil {
		return err
	}
	d.stop()
	d.tasks.Wait()
	return errors.Join(err, d.checkpoints.saveAll(ctx))
}

type service struct {
	goethepb.UnimplementedGoetheServer
	server *Server
}

// Consume streams a topic's events to a consumer.
func (s *service) Consume(stream goethepb.Goethe_ConsumeServer) error {
	call := s.server.metrics.call("Consume", "bidi_stream")
	err := statusOf(s.server.consume(&countedStream{stream, call}))
	call.end(err)
	return err
}

// Produce appends an event to a topic.
func (s *service) Produce(ctx context.Context, e *goethepb.Event) (*goethepb.Event, error) {
	call := s.server.metrics.call("Produce", "unary")
	call.received()
	stored, err := s.server.produce(ctx, e)
	err = statusOf(err)
	if err == nil {
		call.sent()
	}
	call.end(err)
	return stored, err
}

const (
	// produceTimeout applies if the client sets no deadline.
	produceTimeout = time.Minute
	// eventType is the type of all events produced through this API.
	eventType = "GoetheEvent"
)

func newID() string { return rand.Text() }

// produce appends an event. It retries while the node is busy, because Goethe clients do not.
func (d *Server) produce(ctx context.Context, e *goethepb.Event) (*goethepb.Event, error) {
	topic := e.GetTopic().GetId()
	if topic == "" {
		return nil, errs.New(errs.Invalid, "topic id must not be empty")
	}
	if len(e.GetPayload()) == 0 {
		return nil, errs.New(errs.Invalid, "event content must not be empty")
	}
	name, key := streamOf(topic)
	commit, err := event.New(&event.CommitSpec{Traceparent: rpc.Traceparent(ctx), Streams: []event.AppendSpec{{
		Topic: name, Key: key, Events: []event.Event{{Type: eventType, Data: e.GetPayload()}},
	}}}, d.limits, newID)
	if err != nil {
		return nil, err
	}
	if _, hasDeadline := ctx.Deadline(); !hasDeadline {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, produceTimeout)
		defer cancel()
	}
	began := time.Now()
	var stored event.Outcome
	err = withRetry(ctx, func() error {
		stored, _, err = d.Gateway().Append(ctx, d.Caller(ctx), commit)
		return err
	})
	d.metrics.observeAppend(topic, time.Since(began), err)
	if err != nil {
		return nil, err
	}
	return &goethepb.Event{Id: idOf(stored.Position.Offset), Topic: e.GetTopic(), Payload: e.GetPayload()}, nil
}
