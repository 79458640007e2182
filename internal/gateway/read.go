package gateway

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/router"
)

// readService authorizes reads, compiles their filters and converts their events. It is safe for concurrent use.
type readService struct {
	log           *router.Router
	admission     *admission
	auth          Authorizer
	limits        *limits.Limits
	listener      Listener
	formConverter PayloadConverter        // may be nil
	language      func() *filter.Language // initialized on first use
}

// Read starts reading a stream, a topic or, with ScopeAll, the given shard. If spec requests commits, the last event
// of each is marked. The caller must close the reader.
func (s *readService) Read(ctx context.Context, caller Caller, shard uint32, spec event.ReadSpec) (event.Reader, error) {
	spec.Shard = shard
	r, err := s.read(ctx, caller, spec)
	if err != nil {
		s.reportReadError(err)
		return nil, err
	}
	return s.instrument(r), nil
}

// ReadAs returns Read with a fixed caller and shard.
func (s *readService) ReadAs(caller Caller, shard uint32) logscan.ReadFunc {
	return func(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
		return s.Read(ctx, caller, shard, spec)
	}
}

// read is Read without notifying the listener.
func (s *readService) read(ctx context.Context, caller Caller, spec event.ReadSpec) (event.Reader, error) {
	if err := s.admission.admit(); err != nil {
		return nil, err
	}
	grant, err := s.auth.Grant(caller, authz.Read, spec.Topic)
	if err != nil {
		return nil, err
	}
	open := s.log.Read
	if spec.Commits {
		open = s.readCommitEnds
	}
	r, err := open(ctx, spec)
	if err != nil {
		grant.Release()
		return nil, err
	}
	return &grantedReader{Reader: r, grant: grant, follow: spec.Follow}, nil
}

// reportReadError notifies the listener of a read error, except for io.EOF and cancellation by the client.
func (s *readService) reportReadError(err error) {
	if err == nil || err == io.EOF || errors.Is(err, context.Canceled) || s.listener.ReadFailed == nil {
		return
	}
	s.listener.ReadFailed(err)
}

// Head returns the end of a stream, linearizably. The result is zero if the stream has no events or its topic does not
// exist.
func (s *readService) Head(ctx context.Context, caller Caller, topic, key []byte) (event.Head, position.Position, error) {
	if err := s.admission.admit(); err != nil {
		return event.Head{}, position.Position{}, err
	}
	if err := s.auth.Authorize(caller, authz.Read, topic); err != nil {
		return event.Head{}, position.Position{}, err
	}
	return s.log.Head(ctx, topic, key)
}

// StateAfter returns the snapshot that was stored with an event, or nil if there is none. It does not call a handler.
func (s *readService) StateAfter(ctx context.Context, caller Caller, topic, key []byte, revision uint64) (*event.State, error) {
	if err := s.admission.admit(); err != nil {
		return nil, err
	}
	if err := s.auth.Authorize(caller, authz.Read, topic); err != nil {
		return nil, err
	}
	return s.loadSnapshot(ctx, topic, key, revision)
}

// instrument wraps a reader so that it notifies the listener.
func (s *readService) instrument(r event.Reader) event.Reader {
	if s.listener.ReadStarted != nil {
		s.listener.ReadStarted()
	}
	return &instrumentedReader{Reader: r, reads: s}
}

// instrumentedReader is a reader that reports its batches, errors and end to the listener.
type instrumentedReader struct {
	event.Reader
	reads  *readService
	live   bool // the reader has caught up with the log
	closed bool
}

// Next implements event.Reader.
func (r *instrumentedReader) Next(ctx context.Context) (event.Batch, error) {
	notify := r.reads.listener.ReadBatch
	if notify == nil {
		b, err := r.Reader.Next(ctx)
		r.reads.reportReadError(err)
		return b, err
	}
	start := time.Now()
	b, err := r.Reader.Next(ctx)
	if err != nil {
		r.reads.reportReadError(err)
		return b, err
	}
	notify(time.Since(start), len(b.Events), totalBytes(b.Events), r.live)
	r.live = r.live || b.Live
	return b, nil
}

// totalBytes returns the combined size of encoded events.
func totalBytes(events [][]byte) (n int) {
	for _, e := range events {
		n += len(e)
	}
	return n
}

// Close implements event.Reader.
func (r *instrumentedReader) Close() {
	r.Reader.Close()
	if notify := r.reads.listener.ReadEnded; notify != nil && !r.closed {
		notify()
	}
	r.closed = true
}
