package subscriptionadmin

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// Management requests are broadcast to all nodes. Each response lists the shards that it covers, so that a shard that
// currently has no leader is not silently skipped.

// The peer methods for management requests.
var (
	methodList    = peer.NewMethod[*gestav1.ListSubscriptionsRequest, covered[*gestav1.ListSubscriptionsResponse]](gestav1.Subscriptions_ListSubscriptions_FullMethodName)
	methodPause   = peer.NewMethod[*gestav1.PauseSubscriptionRequest, covered[*gestav1.PauseSubscriptionResponse]](gestav1.Subscriptions_PauseSubscription_FullMethodName)
	methodRestart = peer.NewMethod[*gestav1.RestartSubscriptionRequest, covered[*gestav1.RestartSubscriptionResponse]](gestav1.Subscriptions_RestartSubscription_FullMethodName)
	methodRebuild = peer.NewMethod[*gestav1.RebuildSubscriptionRequest, covered[*gestav1.RebuildSubscriptionResponse]](gestav1.Subscriptions_RebuildSubscription_FullMethodName)
	methodReplay  = peer.NewMethod[*gestav1.ReplaySubscriptionRequest, covered[*gestav1.ReplaySubscriptionResponse]](gestav1.Subscriptions_ReplaySubscription_FullMethodName)
	methodSkip    = peer.NewMethod[*gestav1.SkipEventRequest, covered[*gestav1.SkipEventResponse]](gestav1.Subscriptions_SkipEvent_FullMethodName)
	methodWait    = peer.NewMethod[*gestav1.WaitForSubscriptionRequest, covered[*gestav1.WaitForSubscriptionResponse]](gestav1.Subscriptions_WaitForSubscription_FullMethodName)
)

// namedRequest is a request about one subscription, or about all of them if the name is empty.
type namedRequest interface {
	proto.Message
	GetName() string
}

// withCoverage returns the handler for a request that another node has broadcast.
func withCoverage[Q namedRequest, R proto.Message](s *Server, serve func(context.Context, Q) (R, error)) func(context.Context, Q) (covered[R], error) {
	return func(ctx context.Context, q Q) (covered[R], error) {
		timeout := runner.StatusTimeout
		if _, list := any(q).(*gestav1.ListSubscriptionsRequest); !list {
			s.tryRefresh(ctx) // the sender may have changed the subscription just before
			timeout = runner.CommandSyncTimeout
		}
		s.local.WaitStarted(ctx, q.GetName(), timeout)
		return serveLocal(ctx, s, q, serve)
	}
}

// shardsDetail is the detail of a NotFound error that lists the shards that it covers.
const shardsDetail = "shards"

// serveLocal serves a request for the lanes on this node. The result covers the shards that the node has led throughout.
// NotFound is also an answer for those shards, for example that no event is failing, so the error lists them.
func serveLocal[Q namedRequest, R proto.Message](ctx context.Context, s *Server, q Q, serve func(context.Context, Q) (R, error)) (covered[R], error) {
	led := s.local.ShardsOf(q.GetName())
	response, err := serve(ctx, q)
	still := s.local.ShardsOf(q.GetName())
	led = slices.DeleteFunc(led, func(n uint32) bool { return !slices.Contains(still, n) })
	if errs.CodeOf(err) == errs.NotFound && len(led) > 0 {
		list, _ := json.Marshal(led) // cannot fail: it contains only numbers
		err = errs.As(err).With(shardsDetail, string(list))
	}
	return covered[R]{led, response}, err
}

// shardsIn returns the shards that a NotFound error covers.
func shardsIn(err error) (shards []uint32) {
	_ = json.Unmarshal([]byte(errs.As(err).Details[shardsDetail]), &shards) // absent if the node leads none
	return shards
}

// tryRefresh briefly waits for this node to see the latest resources. An error is ignored, so that lanes can be managed
// while the meta group has no leader.
func (s *Server) tryRefresh(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, runner.StatusTimeout)
	defer cancel()
	_ = s.store.Refresh(ctx)
}

// covered is a node's response, with the shards that it covers.
type covered[R proto.Message] struct {
	shards   []uint32
	response R
}

// MarshalPeer encodes the number of shards, the shard numbers and the response.
func (c *covered[R]) MarshalPeer() ([]byte, error) {
	b := binary.AppendUvarint(nil, uint64(len(c.shards)))
	for _, shard := range c.shards {
		b = binary.AppendUvarint(b, uint64(shard))
	}
	return proto.MarshalOptions{}.MarshalAppend(b, c.response)
}

// UnmarshalPeer is the inverse of MarshalPeer.
func (c *covered[R]) UnmarshalPeer(b []byte) error {
	left, size := binary.Uvarint(b)
	for ; size > 0 && left > 0; left-- {
		var shard uint64
		b = b[size:]
		shard, size = binary.Uvarint(b)
		c.shards = append(c.shards, uint32(shard))
	}
	if size <= 0 {
		return errors.New("malformed list of shards")
	}
	c.response = c.response.ProtoReflect().Type().New().Interface().(R)
	return proto.Unmarshal(b[size:], c.response)
}

// broadcast sends a request to every node, including this one, even if some fail. It returns the responses or the first
// error, whichever node leads the shards. NotFound is an error only if all nodes respond with it. An unreachable node
// matters only if no other node covers its shards. A shard that no node covers results in NoLeader.
func broadcast[Q namedRequest, R proto.Message](
	ctx context.Context, s *Server, method peer.Method[Q, covered[R]], q Q, serve func(context.Context, Q) (R, error),
) (all []R, err error) {
	unknown := s.checkExists(ctx, q.GetName())
	read := s.shardsRead(q.GetName()) // determined first, because a topic that is created later has no lanes yet
	s.local.WaitStarted(ctx, q.GetName(), runner.CommandSyncTimeout)
	here, missing := serveLocal(ctx, s, q, serve)
	led := here.shards
	switch {
	case missing == nil:
		all = append(all, here.response)
	case errs.CodeOf(missing) != errs.NotFound:
		err = missing
	}
	var unreachable error
	for _, o := range method.Broadcast(ctx, s.callPeers, q) {
		switch errs.CodeOf(o.Err) {
		case errs.NotFound:
			if shards := shardsIn(o.Err); len(shards) > 0 {
				missing, led = o.Err, append(led, shards...)
			}
			continue
		case errs.Unavailable:
			unreachable = cmp.Or(unreachable, o.Err)
			continue
		case errs.UnknownOutcome: // takes precedence, because a client would retry after Unavailable
			unreachable = o.Err
			continue
		}
		if err = cmp.Or(err, o.Err); o.Err == nil {
			all, led = append(all, o.Response.response), append(led, o.Response.shards...)
		}
	}
	if _, skips := any(q).(*gestav1.SkipEventRequest); skips && err != nil && len(all) > 0 {
		return nil, runner.PartlyApplied(err)
	}
	if err == nil && (len(all) == 0 || !completeOnceApplied(q)) {
		err = checkCoverage(q, read, led)
	}
	if r, declared := s.store.Resource(resource.KindSubscription, q.GetName()); declared && errs.CodeOf(err) == errs.NoLeader {
		err = cmp.Or(s.local.CheckPlacement(&r), err)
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
	r, declared := s.store.Resource(resource.KindSubscription, name)
	if !declared {
		return nil
	}
	spec, err := r.Subscription()
	if err != nil {
		return nil
	}
	return s.local.ShardsRead(spec)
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
