package subscriptionadmin

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// ListSubscriptions returns the lanes of all nodes. Lanes that no node reports are included with an explanation.
func (s *Server) ListSubscriptions(ctx context.Context, q *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error) {
	if err := s.checkExists(ctx, q.GetName()); err != nil {
		return nil, err
	}
	s.local.WaitStarted(ctx, q.GetName(), runner.StatusTimeout)
	list, err := s.list(ctx, q)
	if err != nil {
		return nil, err
	}
	for _, other := range methodList.Collect(ctx, s.callPeers, q) {
		list.Lanes = append(list.Lanes, other.response.GetLanes()...)
	}
	s.addMissing(q.GetName(), list)
	if q.Lane != nil {
		list.Lanes = slices.DeleteFunc(list.Lanes, func(l *gestav1.SubscriptionLane) bool { return l.GetLane() != q.GetLane() })
	}
	slices.SortStableFunc(list.GetLanes(), func(a, b *gestav1.SubscriptionLane) int {
		return cmp.Or(cmp.Compare(a.GetSubscription(), b.GetSubscription()), cmp.Compare(a.GetShard(), b.GetShard()), cmp.Compare(a.GetLane(), b.GetLane()))
	})
	return list, nil
}

// checkExists returns NotFound if the subscription does not exist. It refreshes the store first, so that it sees a
// subscription that was just applied through another node.
func (s *Server) checkExists(ctx context.Context, name string) error {
	if _, declared := s.store.Resource(resource.KindSubscription, name); declared || name == "" {
		return nil
	}
	if err := s.store.Refresh(ctx); err != nil {
		return err
	}
	if _, declared := s.store.Resource(resource.KindSubscription, name); !declared {
		return errSubscriptionNotFound(name)
	}
	return nil
}

// errSubscriptionNotFound returns the error for a subscription that does not exist.
func errSubscriptionNotFound(name string) error {
	return errs.New(errs.NotFound, "subscription %.80q not found; see `gesta get subscription`", name).With("field", "name")
}

// list returns the status of the selected lanes on this node.
func (s *Server) list(ctx context.Context, q *gestav1.ListSubscriptionsRequest) (*gestav1.ListSubscriptionsResponse, error) {
	lanes, err := s.local.Lanes(ctx, q.GetName())
	list := &gestav1.ListSubscriptionsResponse{}
	for i := range lanes {
		list.Lanes = append(list.Lanes, laneMessage(&lanes[i]))
	}
	return list, err
}

// addMissing adds an entry for each lane that should exist but that no node has reported.
func (s *Server) addMissing(name string, list *gestav1.ListSubscriptionsResponse) {
	type place struct {
		subscription string
		shard, lane  uint32
	}
	exists := map[place]bool{}
	for _, l := range list.GetLanes() {
		exists[place{l.GetSubscription(), l.GetShard(), l.GetLane()}] = true
	}
	declared, _, _ := s.store.Resources(resource.KindSubscription)
	reported := func(name string, shard, number uint32) bool { return exists[place{name, shard, number}] }
	for _, l := range s.local.Unreported(declared, name, reported) {
		list.Lanes = append(list.Lanes, &gestav1.SubscriptionLane{
			Subscription: l.Subscription, Shard: l.Shard, Lane: uint32(l.Lane), State: l.State, Reason: l.Reason, PolicyHeld: l.PolicySuspended,
			LagUnknown: l.LagUnknown,
		})
	}
}

// laneMessage converts a lane's status to its API message.
func laneMessage(l *lane.Status) *gestav1.SubscriptionLane {
	m := &gestav1.SubscriptionLane{
		Subscription: l.Subscription, Shard: l.Shard, Lane: uint32(l.Lane), State: l.State, Reason: l.Reason,
		Position: l.Position.String(), Offset: l.Position.Offset, Head: l.Head, Lag: l.Lag(), WaitingSince: timeMessage(l.Oldest),
		Delivered: l.Counts.Delivered, Failures: l.Counts.Failures, Skipped: l.Counts.Skipped, LastError: l.LastError,
		Unanswered: l.FilterErrors.Count, UnansweredTypes: l.FilterErrors.Types, LastUnanswered: l.FilterErrors.Last, Rate: math.Round(l.Rate*10) / 10,
		PolicyHeld: l.PolicySuspended, NewestHandled: l.Reached, LagUnknown: l.LagUnknown,
	}
	for _, h := range l.Held {
		m.Held = append(m.Held, &gestav1.HeldStream{
			Topic: h.Topic, Key: h.Key, Revision: h.Revision, Alone: h.EventRevision != 0, Parked: h.Parked(), Tries: uint32(h.Attempts),
			Since: timeMessage(fromUnixMilli(h.Since)), Next: timeMessage(fromUnixMilli(h.RetryAt)), Reason: h.Reason,
		})
	}
	return m
}

// fromUnixMilli converts Unix milliseconds to a time, and 0 to the zero time.
func fromUnixMilli(at int64) time.Time {
	if at == 0 {
		return time.Time{}
	}
	return time.UnixMilli(at)
}

// timeMessage converts a time to a timestamp, and the zero time to nil.
func timeMessage(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}
