package gateway

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
)

// Read starts reading a stream, a topic or, with ScopeAll, the given shard. The caller must close the reader.
func (g *Gateway) Read(ctx context.Context, caller Caller, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	spec.Shard = shard
	r, err := g.read(ctx, caller, spec)
	if err != nil {
		g.reportReadError(err)
		return nil, err
	}
	return g.instrument(r), nil
}

func (g *Gateway) read(ctx context.Context, caller Caller, spec event.ReadSpec) (event.Reader, error) {
	if err := g.admit(); err != nil {
		return nil, err
	}
	grant, err := g.auth.Grant(caller, authz.Read, spec.Topic)
	if err != nil {
		return nil, err
	}
	r, err := g.log.Read(ctx, spec)
	if err != nil {
		grant.Release()
		return nil, err
	}
	return &grantedReader{Reader: r, grant: grant, follow: spec.Follow}, nil
}

// reportReadError notifies the listener of a read error, except for io.EOF and cancellation by the client.
func (g *Gateway) reportReadError(err error) {
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, context.Canceled) || g.listener.ReadFailed == nil {
		return
	}
	g.listener.ReadFailed(err)
}

// Head returns the end of a stream, linearizably. The result is zero if the stream has no events or its topic does not
// exist.
func (g *Gateway) Head(ctx context.Context, caller Caller, topic, key []byte) (event.Head, position.Position, error) {
	if err := g.admit(); err != nil {
		return event.Head{}, position.Position{}, err
	}
	if err := g.auth.Authorize(caller, authz.Read, topic); err != nil {
		return event.Head{}, position.Position{}, err
	}
	return g.log.Head(ctx, topic, key)
}

// StateAfter returns the snapshot that was stored with an event, or nil if there is none. It does not call a handler.
func (g *Gateway) StateAfter(ctx context.Context, caller Caller, topic, key []byte, revision uint64) (*event.State, error) {
	if err := g.admit(); err != nil {
		return nil, err
	}
	if err := g.auth.Authorize(caller, authz.Read, topic); err != nil {
		return nil, err
	}
	return g.loadSnapshot(ctx, topic, key, revision)
}

// instrument wraps a reader so that it notifies the listener.
func (g *Gateway) instrument(r event.Reader) event.Reader {
	if g.listener.ReadStarted != nil {
		g.listener.ReadStarted()
	}
	return &instrumentedReader{Reader: r, g: g}
}

type instrumentedReader struct {
	event.Reader
	g            *Gateway
	live, closed bool
}

func (r *instrumentedReader) Next(ctx context.Context) (event.Batch, error) {
	notify := r.g.listener.ReadBatch
	if notify == nil {
		b, err := r.Reader.Next(ctx)
		r.g.reportReadError(err)
		return b, err
	}
	start := time.Now()
	b, err := r.Reader.Next(ctx)
	if err != nil {
		r.g.reportReadError(err)
		return b, err
	}
	notify(time.Since(start), len(b.Events), sizeOf(b.Events), r.live)
	r.live = r.live || b.Live
	return b, nil
}

func sizeOf(events [][]byte) (n int) {
	for _, e := range events {
		n += len(e)
	}
	return n
}

func (r *instrumentedReader) Close() {
	r.Reader.Close()
	if notify := r.g.listener.ReadEnded; notify != nil && !r.closed {
		notify()
	}
	r.closed = true
}
