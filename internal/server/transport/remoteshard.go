package transport

import (
	"context"
	"time"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// remoteTimeout limits requests from methods that take no context.
const remoteTimeout = 5 * time.Second

// RemoteShard implements event.Log for a shard whose replica is on another node. In addition to a local shard's errors,
// its methods return NoLeader if no node is known to have the shard, and Unavailable if that node is unreachable.
type RemoteShard struct {
	t      *Transport
	number uint32
	at     func() (incarnation uint64, ok bool)
}

// RemoteShard returns a proxy for a shard on another node. Each request calls at, which must be fast, to find the
// leader or another replica.
func (t *Transport) RemoteShard(number uint32, at func() (incarnation uint64, ok bool)) event.Log {
	return &RemoteShard{t: t, number: number, at: at}
}

// target returns the incarnation to which the next request is sent.
func (r *RemoteShard) target() (uint64, error) {
	to, ok := r.at()
	if !ok {
		return 0, errs.New(errs.NoLeader, "shard %d has no known leader; retry", r.number)
	}
	return to, nil
}

// Head returns the end of a stream, linearizably.
func (r *RemoteShard) Head(ctx context.Context, topic, key []byte) (h event.Head, at position.Position, err error) {
	a, err := methodHead.Send(ctx, r.send, &peerv1.ShardQuestion{Shard: r.number, Topic: topic, Key: key})
	if err != nil {
		return h, at, err
	}
	if len(a.GetHeads()) != 1 {
		return h, at, malformed("a stream head")
	}
	return headOf(a.GetHeads()[0]).Head, positionOf(a.GetPlace()), nil
}

// Streams lists a topic's streams. Responses are limited in size, so more may be true with fewer than limit results.
func (r *RemoteShard) Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), remoteTimeout)
	defer cancel()
	a, err := methodStreams.Send(ctx, r.send, &peerv1.ShardQuestion{Shard: r.number, Topic: topic, Prefix: prefix, After: after, HasAfter: hasAfter, Limit: uint32(limit)})
	if err != nil {
		return nil, false, err
	}
	streams = make([]event.StreamHead, len(a.GetHeads()))
	for i, h := range a.GetHeads() {
		streams[i] = headOf(h)
	}
	return streams, a.GetMore(), nil
}

// TopicEvents returns the current number of events in a topic.
func (r *RemoteShard) TopicEvents(topic []byte) (uint64, error) {
	ctx, cancel := context.WithTimeout(context.Background(), remoteTimeout)
	defer cancel()
	a, err := methodEvents.Send(ctx, r.send, &peerv1.ShardQuestion{Shard: r.number, Topic: topic})
	if err != nil {
		return 0, err
	}
	if len(a.GetCounts()) != 1 {
		return 0, malformed("a topic's event count")
	}
	return a.GetCounts()[0], nil
}

// Counts returns the number of events recorded in each of the equal buckets of a time range.
func (r *RemoteShard) Counts(ctx context.Context, topic []byte, from, to time.Time, buckets int) ([]uint64, error) {
	a, err := methodCounts.Send(ctx, r.send, &peerv1.ShardQuestion{Shard: r.number, Topic: topic, FromUnixNanos: uint64(from.UnixNano()), ToUnixNanos: uint64(to.UnixNano()), Buckets: uint32(buckets)})
	if err != nil {
		return nil, err
	}
	if len(a.GetCounts()) != buckets {
		return nil, malformed("event counts")
	}
	return a.GetCounts(), nil
}

// send sends a request to the node that has the shard. Requests are read-only and safe to retry, so an unknown outcome
// is reported as Unavailable.
func (r *RemoteShard) send(ctx context.Context, method string, body []byte) ([]byte, error) {
	to, err := r.target()
	if err != nil {
		return nil, err
	}
	response, err := r.t.Call(ctx, to, method, body)
	if errs.CodeOf(err) == errs.UnknownOutcome {
		return nil, errs.New(errs.Unavailable, "%w", err)
	}
	return response, err
}

// headOf is the inverse of streamHead.
func headOf(h *peerv1.StreamHead) event.StreamHead {
	return event.StreamHead{Key: h.GetKey(), Head: event.Head{Revision: h.GetRevision(), Offset: h.GetOffset(), Time: int64(h.GetUnixNanos())}}
}
