package subscription

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Management requests are broadcast to all nodes. Each response lists the shards that it covers, so that a shard that
// currently has no leader is not silently skipped.

// message is a pointer to a generated Protobuf message.
type message[T any] interface {
	*T
	proto.Message
}

// namedRequest is a request about one subscription, or about all of them if the name is empty.
type namedRequest interface {
	proto.Message
	GetName() string
}

// handlePeer serves a request that another node has broadcast. The response begins with the shards that it covers.
func handlePeer[Q any, PQ interface {
	*Q
	namedRequest
}, A proto.Message](ctx context.Context, s *Server, body []byte, serve func(context.Context, PQ) (A, error)) ([]byte, error) {
	q := PQ(new(Q))
	if err := proto.Unmarshal(body, q); err != nil {
		return nil, errs.New(errs.Invalid, "malformed peer request: %w", err)
	}
	timeout := statusWait
	if _, list := any(q).(*gestav1.ListSubscriptionsRequest); !list {
		s.tryRefresh(ctx) // the sender may have changed the subscription just before
		timeout = commandSyncTimeout
	}
	s.local.waitStarted(ctx, q.GetName(), timeout)
	led := s.local.shardsOf(q.GetName())
	a, err := serve(ctx, q)
	if err != nil {
		return nil, err
	}
	return proto.MarshalOptions{}.MarshalAppend(appendShards(nil, led), a)
}

// tryRefresh briefly waits for this node to see the latest resources. An error is ignored, so that lanes can be managed
// while the meta group has no leader.
func (s *Server) tryRefresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	_ = s.store.Refresh(ctx)
}

// appendShards appends the number of shards, followed by the shard numbers.
func appendShards(dst []byte, shards []uint32) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(shards)))
	for _, shard := range shards {
		dst = binary.AppendUvarint(dst, uint64(shard))
	}
	return dst
}

// cutShards splits a response of handlePeer into the shard list and the message.
func cutShards(b []byte) (shards []uint32, rest []byte, err error) {
	left, size := binary.Uvarint(b)
	for ; size > 0 && left > 0; left-- {
		var shard uint64
		b = b[size:]
		shard, size = binary.Uvarint(b)
		shards = append(shards, uint32(shard))
	}
	if size <= 0 {
		return nil, nil, errs.New(errs.Unavailable, "malformed peer response; the node may run a different version")
	}
	return shards, b[size:], nil
}

// broadcast sends a request to every node, including this one, even if some fail. It returns the responses or the first
// error. A node that leads none of the subscription's shards responds with NotFound, which is an error only if all
// nodes do. An unreachable node matters only if no other node covers its shards. A shard that no node covers results in
// NoLeader.
func broadcast[A any, PA message[A], Q namedRequest](ctx context.Context, s *Server, method string, q Q, serve func(context.Context, Q) (PA, error)) (all []PA, err error) {
	body, err := proto.Marshal(q)
	if err != nil {
		return nil, err
	}
	unknown := s.checkExists(ctx, q.GetName())
	read := s.shardsRead(q.GetName()) // determined first, because a topic that is created later has no lanes yet
	s.local.waitStarted(ctx, q.GetName(), commandSyncTimeout)
	led := s.local.shardsOf(q.GetName())
	here, missing := serve(ctx, q)
	switch {
	case missing == nil:
		all = append(all, here)
	case errs.CodeOf(missing) != errs.NotFound:
		err = missing
	}
	var unreachable error
	for _, o := range s.others(ctx, method, body) {
		switch errs.CodeOf(o.Err) {
		case errs.NotFound:
			continue
		case errs.Unavailable:
			unreachable = cmp.Or(unreachable, o.Err)
			continue
		case errs.UnknownOutcome: // takes precedence, because a client would retry after Unavailable
			unreachable = o.Err
			continue
		}
		a := PA(new(A))
		failed := o.unmarshal(a, &led)
		if err = cmp.Or(err, failed); failed == nil {
			all = append(all, a)
		}
	}
	if _, skips := any(q).(*gestav1.SkipEventRequest); skips && err != nil && len(all) > 0 {
		return nil, partlyApplied(err)
	}
	if err == nil && (len(all) == 0 || !completeOnceApplied(q)) {
		err = checkCoverage(q, read, led)
	}
	if unreachable != nil && (errs.CodeOf(err) == errs.NoLeader || q.GetName() == "") {
		err = unreachable
	}
	if err == nil && len(all) == 0 {
		if err = missing; len(read)+len(led) == 0 && q.GetName() != "" {
			err = cmp.Or(unknown, error(errNoTopics))
		}
	}
	if err != nil {
		return nil, err
	}
	return all, nil
}

// unmarshal decodes a response and appends the shards that it covers to led.
func (o *Answer) unmarshal(into proto.Message, led *[]uint32) error {
	if o.Err != nil {
		return o.Err
	}
	shards, body, err := cutShards(o.Body)
	if err != nil {
		return err
	}
	*led = append(*led, shards...)
	return proto.Unmarshal(body, into)
}

// completeOnceApplied reports whether a request is complete once one node has applied it, because it concerns a single
// stream or a lane's failing event. The nodes that lead the other shards respond with NotFound.
func completeOnceApplied(q namedRequest) bool {
	if _, skips := q.(*gestav1.SkipEventRequest); skips {
		return true
	}
	stream, is := q.(interface{ GetTopic() string })
	return is && stream.GetTopic() != ""
}

// checkCoverage returns NoLeader if the request applies to a shard that is in read but not in covered.
func checkCoverage(q namedRequest, read, covered []uint32) error {
	var only *uint32
	if r, is := q.(*gestav1.RestartSubscriptionRequest); is {
		only = r.Shard
	}
	for _, shard := range read {
		if !slices.Contains(covered, shard) && (only == nil || *only == shard) {
			return errs.New(errs.NoLeader, "subscription %s is unavailable: shard %d has no leader or, for a SQLite sink, the node "+
				"that stores the file is unreachable; retry", q.GetName(), shard)
		}
	}
	return nil
}

// shardsRead returns the shards that hold the subscription's topics, or nil if the subscription does not exist.
func (s *Server) shardsRead(name string) []uint32 {
	topics, _ := s.local.topics()
	r, declared := s.store.Resource(resource.KindSubscription, name)
	if !declared {
		return nil
	}
	spec, err := r.Subscription()
	if err != nil {
		return nil
	}
	return topics.shardsOf(spec)
}

// errNoTopics is the result of a broadcast for a subscription that exists but has no lanes on any node.
var errNoTopics = errs.New(errs.NotFound, "the subscription is idle because none of its topics exists yet")

// ignoreIfIdle suppresses errNoTopics, for a request that an idle subscription satisfies trivially.
func ignoreIfIdle(err error) error {
	if errors.Is(err, errNoTopics) {
		return nil
	}
	return err
}

// shardsOf returns the shards for which this node runs lanes of the subscription.
func (m *Subscriptions) shardsOf(name string) (shards []uint32) {
	if name == "" {
		return nil
	}
	for _, r := range m.localLanes(name, nil) {
		if !slices.Contains(shards, r.lane.Shard) {
			shards = append(shards, r.lane.Shard)
		}
	}
	return shards
}
