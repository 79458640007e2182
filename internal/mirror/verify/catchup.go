package verify

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	// statusInterval is how often a wait checks whether it can still succeed.
	statusInterval = 500 * time.Millisecond
	// failureTimeout is how long a source or a subscription may keep failing before it counts as stalled.
	failureTimeout = 15 * time.Second
)

// pipeline waits for the sources and the subscription that lie between the databases.
type pipeline struct {
	stages []*stage
	report *report
}

// stage is a source or a subscription.
type stage struct {
	name string // such as "source shop"
	// wait waits until the stage has processed all of its current input.
	wait   func(ctx context.Context) error
	status func(ctx context.Context) (status, error)
	// failingSince and failedAt are the times of the first and the last failure in the current series.
	failingSince, failedAt time.Time
}

type status struct {
	state, reason string
	snapshot      bool
}

// catchUp waits for each stage in turn. It returns the reasons why stages cannot catch up, if any.
func (p *pipeline) catchUp(ctx context.Context) (stalled string, err error) {
	defer p.report.setWaiting("")
	var reasons []string
	for _, s := range p.stages {
		if reason := s.catchUp(ctx, p.report); reason != "" {
			reasons = append(reasons, reason)
		}
	}
	return strings.Join(reasons, "; "), ctx.Err()
}

// catchUp waits for as long as the stage is running. It returns the reason if the stage cannot catch up.
func (s *stage) catchUp(ctx context.Context, r *report) (stalled string) {
	for {
		stalled, err := s.waitOnce(ctx, r)
		if stalled != "" || err == nil {
			return stalled
		}
		if s.failed() || errs.CodeOf(err) == errs.Rejected || retry.Sleep(ctx, statusInterval) != nil {
			return fmt.Sprintf("%s cannot catch up: %v", s.name, err)
		}
	}
}

// waitOnce calls wait, and abandons it if the stage stalls.
func (s *stage) waitOnce(ctx context.Context, r *report) (stalled string, err error) {
	if stalled, _ = s.check(ctx); stalled != "" {
		return stalled, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- errs.Guard(func() error { return s.wait(ctx) }) }()
	tick := time.NewTicker(statusInterval)
	defer tick.Stop()
	for began := time.Now(); ; {
		select {
		case err = <-done:
			if err == nil {
				s.failedAt = time.Time{}
			}
			return "", err
		case <-tick.C:
		}
		stalled, snapshot := s.check(ctx)
		switch {
		case stalled != "":
			cancel()
			<-done
			return stalled, nil
		case snapshot:
			r.setWaiting("waiting for " + s.name + " to finish its snapshot")
		case time.Since(began) > 4*statusInterval:
			r.setWaiting("waiting for " + s.name + " to catch up")
		}
	}
}

// check returns the reason why waiting for the stage is pointless, if any, and reports whether it is taking a snapshot.
func (s *stage) check(ctx context.Context) (stalled string, snapshot bool) {
	now, err := s.status(ctx)
	if err != nil {
		now = status{state: "unavailable", reason: err.Error()}
	}
	switch {
	case now.state == "running":
		return "", now.snapshot
	case now.state == "paused":
		return s.name + " is paused", false
	case now.state == "stopped" || now.state == "ahead" || s.failed():
		return strings.TrimSuffix(fmt.Sprintf("%s is %s: %s", s.name, now.state, now.reason), ": "), false
	}
	return "", false
}

// failed records a failure, and reports whether the stage has been failing for too long.
func (s *stage) failed() bool {
	now := time.Now()
	if now.Sub(s.failedAt) > failureTimeout {
		s.failingSince = now
	}
	s.failedAt = now
	return now.Sub(s.failingSince) > failureTimeout
}

func sourceStage(sources Sources, name string) *stage {
	return &stage{
		name: "source " + name,
		wait: func(ctx context.Context) error { return sources.Drain(ctx, name) },
		status: func(ctx context.Context) (status, error) {
			list, err := sources.ListSources(ctx, &gestav1.ListSourcesRequest{Name: name})
			if err != nil || len(list.GetSources()) == 0 {
				return status{state: "starting"}, err
			}
			s := list.GetSources()[0] // a database source runs on one shard
			return status{state: s.GetState(), reason: s.GetReason(), snapshot: s.GetPhase() == "reading"}, nil
		},
	}
}

func subscriptionStage(subscriptions Subscriptions, name string) *stage {
	lanes := func(ctx context.Context) ([]*gestav1.SubscriptionLane, error) {
		list, err := subscriptions.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: name})
		return list.GetLanes(), err
	}
	return &stage{
		name: "subscription " + name,
		wait: func(ctx context.Context) error {
			_, err := subscriptions.WaitForSubscription(ctx, &gestav1.WaitForSubscriptionRequest{Name: name})
			if errs.CodeOf(err) == errs.Rejected && errs.As(err).Details["incomplete"] != "" { // the comparison finds those rows
				return waitForHeads(ctx, lanes)
			}
			if errs.CodeOf(err) == errs.Rejected { // there is a dead letter, but other events are still delivered
				return cmp.Or(waitForHeads(ctx, lanes), err)
			}
			return err
		},
		status: func(ctx context.Context) (status, error) {
			all, err := lanes(ctx)
			for _, l := range all {
				if l.GetState() != "running" {
					return status{state: l.GetState(), reason: l.GetReason()}, nil
				}
			}
			return status{state: "running"}, err
		},
	}
}

// waitForHeads waits until every lane's checkpoint has reached the current end of its shard.
func waitForHeads(ctx context.Context, lanes func(context.Context) ([]*gestav1.SubscriptionLane, error)) error {
	heads := map[uint32]uint64{}
	behind := func(l *gestav1.SubscriptionLane) bool { return l.GetOffset() < heads[l.GetShard()] }
	all, err := lanes(ctx)
	for _, l := range all {
		heads[l.GetShard()] = l.GetHead()
	}
	for poll := (retry.Backoff{Min: time.Millisecond, Max: statusInterval}); err == nil && slices.ContainsFunc(all, behind); {
		if err = poll.Wait(ctx); err == nil {
			all, err = lanes(ctx)
		}
	}
	return err
}
