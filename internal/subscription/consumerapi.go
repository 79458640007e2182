package subscription

import (
	"context"
	"errors"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// maxInFlight is the maximum number of unacknowledged events per consumer.
const maxInFlight = 1000

// maxPullWait is the maximum time that Pull waits for events.
const maxPullWait = time.Minute

// consumerGroup returns the ID and the acknowledgment timeout of the named consumer group.
func (s *Server) consumerGroup(name string) (id string, ackTimeout time.Duration, err error) {
	r, known := s.store.Resource(resource.KindSubscription, name)
	if !known {
		return "", 0, errNotDeclared(name)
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

// checkMaxInFlight validates a consumer's limit on unacknowledged events.
func checkMaxInFlight(n uint32) error {
	if n > maxInFlight {
		return errs.New(errs.TooLarge, "max is %d; a consumer can have at most %d events in flight", n, maxInFlight).With("field", "max")
	}
	return nil
}

// Pull returns events to a consumer that polls instead of keeping a stream open.
func (s *Server) Pull(ctx context.Context, q *gestav1.PullRequest) (*gestav1.PullResponse, error) {
	wait := q.GetWait().AsDuration()
	if wait < 0 || wait > maxPullWait {
		return nil, errs.New(errs.Invalid, "wait is %v; it must be between 0 and %v", wait, maxPullWait).With("field", "wait")
	}
	id, lease, err := s.consumerGroup(q.GetName())
	if err := errors.Join(err, checkMaxInFlight(q.GetMax())); err != nil {
		return nil, err
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	c := s.local.Groups().newConsumer(waiting, id, lease)
	late := time.NewTimer(wait)
	defer late.Stop()
	for {
		if got := c.take(int(max(q.GetMax(), 1))); len(got) > 0 || wait == 0 {
			return &gestav1.PullResponse{Deliveries: got}, nil
		}
		select {
		case <-c.available:
		case <-late.C:
			return &gestav1.PullResponse{}, nil
		case <-ctx.Done():
			if why := context.Cause(ctx); why != ctx.Err() { // the caller is no longer allowed to consume
				return nil, why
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
	verdicts, err := readVerdicts(q.GetVerdicts())
	if err != nil {
		return nil, err
	}
	late, err := s.local.Groups().settle(ctx, id, verdicts)
	return &gestav1.SettleResponse{Late: late}, err
}

// Extend renews the leases of attempts for a full acknowledgment timeout.
func (s *Server) Extend(ctx context.Context, q *gestav1.ExtendRequest) (*gestav1.ExtendResponse, error) {
	id, lease, err := s.consumerGroup(q.GetName())
	if err != nil {
		return nil, err
	}
	late, err := s.local.Groups().extend(ctx, id, q.GetAttempts(), lease)
	return &gestav1.ExtendResponse{Late: late}, err
}

// readVerdicts validates a consumer's verdicts and converts them to delivery results.
func readVerdicts(all []*gestav1.Verdict) ([]verdict, error) {
	read := make([]verdict, len(all))
	for i, v := range all {
		after := v.GetAfter().AsDuration()
		refuse := func(field, text string) error {
			return errs.New(errs.Invalid, "invalid verdict (the consumer's response to a delivered event): %s", text).With("field", "verdicts."+field)
		}
		switch {
		case v.GetAttempt() == "":
			return nil, refuse("attempt", "attempt is required; pass the attempt token that was received with the event")
		case v.GetRetry() && v.GetPark():
			return nil, refuse("park", "retry and park are mutually exclusive")
		case v.GetAfter() != nil && (!v.GetRetry() || after < 0):
			return nil, refuse("after", "after (the retry delay) requires retry and must not be negative")
		case v.GetReason() != "" && !v.GetRetry() && !v.GetPark():
			return nil, refuse("reason", "reason requires retry or park; without them, the event is acknowledged")
		}
		read[i].Attempt = v.GetAttempt()
		switch {
		case v.GetPark():
			read[i].Failure = &Failure{Fault: FaultPark, Reason: v.GetReason()}
		case after > 0:
			read[i].Failure = &Failure{Fault: FaultEvent, Message: v.GetReason(), RetryAfter: after}
		case v.GetRetry():
			read[i].Failure = &Failure{Message: v.GetReason()}
		}
	}
	return read, nil
}
