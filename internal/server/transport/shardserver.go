package transport

import (
	"context"
	"time"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

// Peer methods that query a shard.
var (
	methodHead    = peer.NewMethod[*peerv1.ShardQuestion, *peerv1.ShardAnswer]("shard.head")
	methodStreams = peer.NewMethod[*peerv1.ShardQuestion, *peerv1.ShardAnswer]("shard.streams")
	methodEvents  = peer.NewMethod[*peerv1.ShardQuestion, *peerv1.ShardAnswer]("shard.events")
	methodCounts  = peer.NewMethod[*peerv1.ShardQuestion, *peerv1.ShardAnswer]("shard.counts")
)

// ServeShards registers the handlers for the requests of a RemoteShard. The find function returns this node's replica
// of a shard, or an error if it has none.
func ServeShards(mux *peer.Mux, find func(shard uint32) (event.Log, error)) {
	methodHead.Handle(mux, onShard(find, serveHead))
	methodStreams.Handle(mux, onShard(find, serveStreams))
	methodEvents.Handle(mux, onShard(find, serveEvents))
	methodCounts.Handle(mux, onShard(find, serveCounts))
	methodLoad.Handle(mux, onShard(find, serveLoad))
	methodLookup.Handle(mux, onShard(find, serveLookup))
}

// onShard returns a handler that calls serve with the shard that the request names.
func onShard[Q interface{ GetShard() uint32 }, R any](
	find func(shard uint32) (event.Log, error), serve func(context.Context, event.Log, Q) (R, error),
) func(context.Context, Q) (R, error) {
	return func(ctx context.Context, q Q) (none R, _ error) {
		s, err := find(q.GetShard())
		if err != nil {
			return none, err
		}
		return serve(ctx, s, q)
	}
}

// serveHead is the server side of RemoteShard.Head.
func serveHead(ctx context.Context, s event.Log, q *peerv1.ShardQuestion) (*peerv1.ShardAnswer, error) {
	h, at, err := s.Head(ctx, q.GetTopic(), q.GetKey())
	if err != nil {
		return nil, err
	}
	return &peerv1.ShardAnswer{Heads: []*peerv1.StreamHead{streamHead(event.StreamHead{Head: h})}, Place: positionMessage(at)}, nil
}

// streamHead converts a stream's key and head to their Protobuf message.
func streamHead(h event.StreamHead) *peerv1.StreamHead {
	return &peerv1.StreamHead{Key: h.Key, Revision: h.Revision, Offset: h.Offset, UnixNanos: uint64(h.Time)}
}

// listedStreamOverhead is the size allowed for each event stream in a stream listing, in addition to its key.
const listedStreamOverhead = 48

// serveStreams lists as many streams as fit in one response.
func serveStreams(_ context.Context, s event.Log, q *peerv1.ShardQuestion) (*peerv1.ShardAnswer, error) {
	list, more, err := s.Streams(q.GetTopic(), q.GetPrefix(), q.GetAfter(), q.GetHasAfter(), int(q.GetLimit()))
	if err != nil {
		return nil, err
	}
	a := &peerv1.ShardAnswer{More: more}
	size := 0
	for _, h := range list {
		if size += len(h.Key) + listedStreamOverhead; size > maxBodyBytes {
			a.More = true
			break
		}
		a.Heads = append(a.Heads, streamHead(h))
	}
	return a, nil
}

// serveEvents is the server side of RemoteShard.TopicEvents.
func serveEvents(_ context.Context, s event.Log, q *peerv1.ShardQuestion) (*peerv1.ShardAnswer, error) {
	n, err := s.TopicEvents(q.GetTopic())
	return &peerv1.ShardAnswer{Counts: []uint64{n}}, err
}

// serveCounts is the server side of RemoteShard.Counts.
func serveCounts(ctx context.Context, s event.Log, q *peerv1.ShardQuestion) (*peerv1.ShardAnswer, error) {
	if q.GetBuckets() > maxBodyBytes/16 {
		return nil, errs.New(errs.TooLarge, "event counts for %d time buckets exceed the response size limit; request fewer buckets", q.GetBuckets())
	}
	counts, err := s.Counts(ctx, q.GetTopic(), time.Unix(0, int64(q.GetFromUnixNanos())).UTC(), time.Unix(0, int64(q.GetToUnixNanos())).UTC(), int(q.GetBuckets()))
	return &peerv1.ShardAnswer{Counts: counts}, err
}
