package transport

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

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
	a, err := r.query(ctx, methodHead, &peerv1.ShardQuestion{Topic: topic, Key: key})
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
	a, err := r.query(ctx, methodStreams, &peerv1.ShardQuestion{Topic: topic, Prefix: prefix, After: after, HasAfter: hasAfter, Limit: uint32(limit)})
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
	a, err := r.query(ctx, methodEvents, &peerv1.ShardQuestion{Topic: topic})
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
	a, err := r.query(ctx, methodCounts, &peerv1.ShardQuestion{Topic: topic, FromUnixNanos: uint64(from.UnixNano()), ToUnixNanos: uint64(to.UnixNano()), Buckets: uint32(buckets)})
	if err != nil {
		return nil, err
	}
	if len(a.GetCounts()) != buckets {
		return nil, malformed("event counts")
	}
	return a.GetCounts(), nil
}

// query is like exchange for the methods that share the ShardQuestion and ShardAnswer messages.
func (r *RemoteShard) query(ctx context.Context, method string, q *peerv1.ShardQuestion) (*peerv1.ShardAnswer, error) {
	q.Shard = r.number
	a := new(peerv1.ShardAnswer)
	if err := r.exchange(ctx, method, q, a); err != nil {
		return nil, err
	}
	return a, nil
}

// exchange sends the request q to the node that has the shard and decodes the response into a. Requests are read-only
// and safe to retry, so an unknown outcome is reported as Unavailable.
func (r *RemoteShard) exchange(ctx context.Context, method string, q, a proto.Message) error {
	to, err := r.target()
	if err != nil {
		return err
	}
	body, err := proto.Marshal(q)
	if err != nil {
		return errs.New(errs.Internal, "%s: %w", method, err)
	}
	answer, err := r.t.Call(ctx, to, method, body)
	if errs.CodeOf(err) == errs.UnknownOutcome {
		return errs.New(errs.Unavailable, "%w", err)
	}
	if err != nil {
		return err
	}
	if proto.Unmarshal(answer, a) != nil {
		return malformed("a shard response")
	}
	return nil
}

// headOf is the inverse of streamHead.
func headOf(h *peerv1.StreamHead) event.StreamHead {
	return event.StreamHead{Key: h.GetKey(), Head: event.Head{Revision: h.GetRevision(), Offset: h.GetOffset(), Time: int64(h.GetUnixNanos())}}
}
