package subscriptionadmin

import (
	"context"
	"errors"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/consumer"
)

// maxPullWait is the maximum time that Pull waits for events.
const maxPullWait = time.Minute

// consumerGroup returns the ID and the acknowledgment timeout of the named consumer group.
func (s *Server) consumerGroup(name string) (id string, ackTimeout time.Duration, err error) {
	r, known := s.store.Resource(resource.KindSubscription, name)
	if !known {
		return "", 0, errSubscriptionNotFound(name)
	}
	spec, err := r.Subscription()
	if err != nil {
		return "", 0, err
	}
	if to := spec.To.Kind(); to != "" {
		return "", 0, errs.New(errs.Invalid, "subscription %s delivers to %s and is not a consumer group; create a subscription without `to`", name, to).With("field", "name")
	}
	return r.ID, time.Duration(spec.To.Consumers.AckTimeout), nil
}

// Pull returns events to a consumer that polls instead of keeping a stream open.
func (s *Server) Pull(ctx context.Context, q *gestav1.PullRequest) (*gestav1.PullResponse, error) {
	wait := q.GetWait().AsDuration()
	if wait < 0 || wait > maxPullWait {
		return nil, errs.New(errs.Invalid, "wait is %v; it must be between 0 and %v", wait, maxPullWait).With("field", "wait")
	}
	id, lease, err := s.consumerGroup(q.GetName())
	if err := errors.Join(err, consumer.CheckMaxInFlight(q.GetMax())); err != nil {
		return nil, err
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	c := s.local.Groups().NewConsumer(waiting, id, lease)
	delay := time.NewTimer(wait)
	defer delay.Stop()
	for {
		if got := c.Take(int(max(q.GetMax(), 1))); len(got) > 0 || wait == 0 {
			return &gestav1.PullResponse{Deliveries: got}, nil
		}
		select {
		case <-c.Available:
		case <-delay.C:
			return &gestav1.PullResponse{}, nil
		case <-ctx.Done():
			if reason := context.Cause(ctx); reason != ctx.Err() { // the caller is no longer allowed to consume
				return nil, reason
			}
			return &gestav1.PullResponse{}, nil
		}
	}
}

// Settle applies a consumer's verdicts: acknowledge, retry or park.
func (s *Server) Settle(ctx context.Context, q *gestav1.SettleRequest) (*gestav1.SettleResponse, error) {
	id, _, err := s.consumerGroup(q.GetName())
	if err != nil {
		return nil, err
	}
	verdicts, err := consumer.ReadVerdicts(q.GetVerdicts())
	if err != nil {
		return nil, err
	}
	delay, err := s.local.Groups().Settle(ctx, id, verdicts)
	return &gestav1.SettleResponse{Late: delay}, err
}

// Extend renews the leases of attempts for a full acknowledgment timeout.
func (s *Server) Extend(ctx context.Context, q *gestav1.ExtendRequest) (*gestav1.ExtendResponse, error) {
	id, lease, err := s.consumerGroup(q.GetName())
	if err != nil {
		return nil, err
	}
	delay, err := s.local.Groups().Extend(ctx, id, q.GetAttempts(), lease)
	return &gestav1.ExtendResponse{Late: delay}, err
}

// ServeConsumer serves a streaming consumer until it disconnects or the node stops.
func (s *Server) ServeConsumer(frames consumer.ConsumerStream) error {
	first, err := frames.Recv()
	if err != nil {
		return err
	}
	id, _, err := s.consumerGroup(first.GetName())
	if err != nil {
		return err
	}
	if first.Max == nil {
		return errs.New(errs.Invalid, "field max (the maximum number of unacknowledged events) is required").With("field", "max")
	}
	name := first.GetName()
	return s.local.Groups().Serve(frames, first, id, func() error {
		now, _, err := s.consumerGroup(name)
		if err == nil && now != id {
			err = errSubscriptionNotFound(name) // deleted and recreated under the same name
		}
		return err
	})
}
