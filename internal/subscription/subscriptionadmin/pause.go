package subscriptionadmin

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// PauseSubscription pauses or resumes a subscription. It stores the change in the resource, which makes it durable, and
// then applies it to transactional sinks and stopped lanes. A pause from any other cause, such as a forced recovery, is
// not written to sinks.
func (s *Server) PauseSubscription(ctx context.Context, q *gestav1.PauseSubscriptionRequest) (*gestav1.PauseSubscriptionResponse, error) {
	if q.GetFromFork() && (q.GetPaused() || q.GetName() == "") {
		return nil, errs.New(errs.Invalid, "from_fork applies only to resuming one subscription").With("field", "from_fork")
	}
	if err := s.storePause(ctx, q); err != nil {
		return nil, err
	}
	_, err := broadcast(ctx, s, methodPause, q, s.pause)
	if q.GetPaused() && errs.CodeOf(err) == errs.NotFound {
		err = nil // no lane is running, so the pause is already in effect
	}
	return &gestav1.PauseSubscriptionResponse{}, ignoreIfIdle(err)
}

// storePause stores the requested pause state in the meta group.
func (s *Server) storePause(ctx context.Context, q *gestav1.PauseSubscriptionRequest) error {
	lanes, err := s.lanesOf(ctx, q.GetName(), q.Lane)
	if err != nil {
		return err
	}
	suspendPolicy := q.WithPolicy != nil && !q.GetWithPolicy() // takes effect whenever the subscription resumes
	if r, known := s.store.Resource(resource.KindSubscription, q.GetName()); known && !q.GetPaused() && !suspendPolicy {
		if spec, err := r.Subscription(); err == nil && spec.Disabled {
			return runner.ErrDisabled(q.GetName())
		}
	}
	if q.WithPolicy != nil {
		if err := s.store.SetRetryForever(ctx, q.GetName(), !q.GetWithPolicy()); err != nil {
			return err
		}
	}
	if q.Lane != nil {
		return s.store.PauseLane(ctx, q.GetName(), int(q.GetLane()), lanes, q.GetPaused())
	}
	return s.store.Pause(ctx, resource.KindSubscription, q.GetName(), q.GetPaused())
}

// lanesOf returns the subscription's number of lanes per shard, or an Invalid error if the given lane does not exist.
// It returns 0 if lane is nil.
func (s *Server) lanesOf(ctx context.Context, name string, lane *uint32) (int, error) {
	if lane == nil {
		return 0, nil
	}
	if err := s.checkExists(ctx, name); err != nil {
		return 0, err
	}
	declared, _, _ := s.store.Resources(resource.KindSubscription)
	all, found := s.local.LaneCount(declared, name)
	if !found {
		return 0, errs.New(errs.Invalid, "a lane was specified without a subscription; specify the subscription's name too").With("field", "name")
	}
	if int64(*lane) >= int64(all) {
		return 0, errs.New(errs.Invalid, "subscription %s has no lane %d; the highest lane is %d", name, *lane, all-1).With("field", "lane")
	}
	return all, nil
}

// hasLane returns an error if lane is not nil and the subscription has no such lane.
func (s *Server) hasLane(ctx context.Context, name string, lane *uint32) error {
	_, err := s.lanesOf(ctx, name, lane)
	return err
}

// pause applies a pause or a resume to the lanes on this node.
func (s *Server) pause(ctx context.Context, q *gestav1.PauseSubscriptionRequest) (*gestav1.PauseSubscriptionResponse, error) {
	if q.GetPaused() {
		return &gestav1.PauseSubscriptionResponse{}, s.local.Pause(ctx, q.GetName(), q.Lane)
	}
	err := s.local.Resume(ctx, q.GetName(), q.Lane)
	if err == nil && q.GetFromFork() {
		err = s.local.ResumeFromFork(ctx, q.GetName(), q.Lane)
	}
	return &gestav1.PauseSubscriptionResponse{}, err
}
