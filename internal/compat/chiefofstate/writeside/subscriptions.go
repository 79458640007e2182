package writeside

import (
	"cmp"
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/gateway"
)

// Subscribe streams one entity's events as they are committed.
func (s *service) Subscribe(q *cospb.SubscribeRequest, stream grpc.ServerStreamingServer[cospb.SubscribeResponse]) error {
	if err := s.checkSubscriptionsEnabled(); err != nil {
		return err
	}
	if q.GetEntityId() == "" {
		return status.Error(codes.InvalidArgument, "entity_id is required")
	}
	id := cmp.Or(q.GetSubscriptionId(), newUUID())
	return s.subscribe(stream, q.GetEntityId(), id, func(e *liveEvent) error {
		return stream.Send(&cospb.SubscribeResponse{Event: e.Event, ResultingState: e.State, Meta: e.Meta, SubscriptionId: id})
	})
}

// SubscribeAll streams the events of all entities as they are committed.
func (s *service) SubscribeAll(q *cospb.SubscribeAllRequest, stream grpc.ServerStreamingServer[cospb.SubscribeAllResponse]) error {
	if err := s.checkSubscriptionsEnabled(); err != nil {
		return err
	}
	id := cmp.Or(q.GetSubscriptionId(), newUUID())
	return s.subscribe(stream, "", id, func(e *liveEvent) error {
		return stream.Send(&cospb.SubscribeAllResponse{Event: e.Event, ResultingState: e.State, Meta: e.Meta, SubscriptionId: id})
	})
}

// Unsubscribe cancels all subscriptions with the given ID.
func (s *service) Unsubscribe(ctx context.Context, q *cospb.UnsubscribeRequest) (*cospb.UnsubscribeResponse, error) {
	return &cospb.UnsubscribeResponse{SubscriptionId: q.GetSubscriptionId()}, s.unsubscribe(ctx, q.GetSubscriptionId())
}

// UnsubscribeAll is equivalent to Unsubscribe.
func (s *service) UnsubscribeAll(ctx context.Context, q *cospb.UnsubscribeAllRequest) (*cospb.UnsubscribeAllResponse, error) {
	return &cospb.UnsubscribeAllResponse{SubscriptionId: q.GetSubscriptionId()}, s.unsubscribe(ctx, q.GetSubscriptionId())
}

func (s *service) checkSubscriptionsEnabled() error {
	if s.server.writeSide.settings.Subscriptions {
		return nil
	}
	return status.Error(codes.Unimplemented, "Subscription is not enabled; configure subscription to use streaming")
}

func (s *service) feed() *liveFeed {
	return &liveFeed{gateway: s.server.Gateway(), limits: s.server.limits, self: internalCaller()}
}

// subscribe sends events until the client disconnects, the subscription is canceled or the node shuts down. It sends
// the response headers once the subscription is established.
func (s *service) subscribe(stream grpc.ServerStream, entity, id string, send func(*liveEvent) error) error {
	ctx, cancel := context.WithCancel(stream.Context())
	defer cancel()
	defer context.AfterFunc(s.server.Draining(), cancel)()
	err := s.feed().subscribe(ctx, s.server.Caller(ctx), entity, id, func() error { return stream.SendHeader(nil) }, send)
	switch {
	case err == nil:
		return nil
	case stream.Context().Err() != nil:
		return status.FromContextError(stream.Context().Err()).Err()
	case s.server.Draining().Err() != nil:
		return statusOf(gateway.ErrDraining())
	}
	return err
}

func (s *service) unsubscribe(ctx context.Context, id string) error {
	if err := s.checkSubscriptionsEnabled(); err != nil {
		return err
	}
	if id == "" {
		return status.Error(codes.InvalidArgument, "subscription_id is required")
	}
	return s.feed().cancel(ctx, id)
}
