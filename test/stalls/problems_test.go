package stalls

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// awaitOnly waits until the cluster has exactly one problem, with the given code and a cause that contains text.
func (s *site) awaitOnly(code health.Code, text string) {
	s.t.Helper()
	s.Await(fmt.Sprintf("the only problem is %s with the cause %q", code, text), func() bool {
		all := s.problems()
		return len(all) == 1 && all[0].Code == string(code) && strings.Contains(all[0].Cause, text)
	})
}

func (s *site) awaitNone() {
	s.t.Helper()
	s.Await("no problem remains", func() bool { return len(s.problems()) == 0 })
}

// inVirtualTime runs a test against a single node with the default threshold.
func inVirtualTime(t *testing.T, test func(*site)) {
	testcluster.Run(t, func(t *testing.T) { test(newSite(t, 1, health.StallThreshold)) })
}

func TestStallIsReportedAfterThreshold(t *testing.T) {
	inVirtualTime(t, func(s *site) {
		s.apply("{kind: subscription, name: x, topic: orders, to: {consumers: {}}}")
		s.must(s.append(s.t.Context(), "orders", 0, eventData))
		began := time.Now()
		s.awaitOnly(health.SubscriptionStalled, "no consumer is connected")
		if took := time.Since(began); took < s.threshold || took > s.threshold+5*time.Second {
			s.t.Errorf("the stall was reported after %s", took)
		}
		s.must(s.client.PauseSubscription(s.t.Context(), "x"))
		s.awaitOnly(health.SubscriptionPaused, "paused by an operator")
		s.must(s.client.ResumeSubscription(s.t.Context(), "x"))
		s.consume("x")
		s.awaitNone()
	})
}

func TestParkedStream(t *testing.T) {
	testkit.Slow(t, "waits for minutes of virtual time")
	inVirtualTime(t, func(s *site) {
		s.apply("{kind: subscription, name: x, topic: orders, to: {consumers: {}}}")
		s.consume("x")
		accept := s.requests.refuse(client.Park("confidential"))
		s.must(s.append(s.t.Context(), "orders", 0, eventData))
		s.awaitOnly(health.SubscriptionParked, "parked by a consumer")
		accept()
		s.must(s.client.ReplaySubscription(s.t.Context(), "x", "", ""))
		s.awaitNone()
	})
}

// TestFailingStream checks that one stream's stall is reported while the others advance.
func TestFailingStream(t *testing.T) {
	testkit.Slow(t, "waits for minutes of virtual time")
	inVirtualTime(t, func(s *site) {
		s.keepAppending()
		s.apply("{kind: subscription, name: x, topic: orders, retry: {attempts: 1000, every: 2s}, to: {consumers: {}}}")
		s.background(func(ctx context.Context) {
			_ = s.client.Subscribe(ctx, "x", func(_ context.Context, d *client.Delivery) error {
				if d.Key == "3" {
					return fmt.Errorf("cannot handle %s", d.Data)
				}
				return nil
			}, client.SubscribeOptions{})
		})
		s.awaitOnly(health.SubscriptionStalled, "being retried: 1")
		s.must(s.client.SkipEvent(s.t.Context(), "x", "orders", "3", 1))
		s.awaitNone()
	})
}

func TestFilterError(t *testing.T) {
	testkit.Slow(t, "waits for minutes of virtual time")
	inVirtualTime(t, func(s *site) {
		s.apply("{kind: subscription, name: x, topic: orders, where: data.total > 1, to: {consumers: {}}}")
		for count := 1; count <= 3; count++ { // the later events arrive while the lane is idle
			s.must(s.append(s.t.Context(), "orders", count, eventData))
			s.awaitOnly(health.SubscriptionFilterFailed, fmt.Sprint("could not be evaluated: ", count))
		}
	})
}

func TestActionsAtFailureLimit(t *testing.T) {
	testkit.Slow(t, "waits for minutes of virtual time")
	inVirtualTime(t, func(s *site) {
		const perCommand = 50
		targets := 0
		s.serveTarget()
		s.serve("sender", noteKind("sender", func() (actions []client.Action, _ error) {
			for range perCommand {
				targets++
				actions = append(actions, client.Send("target", fmt.Sprint(targets), "Unknown", note{}))
			}
			return actions, nil
		}))
		for range lane.MaxHolds/perCommand + 1 {
			s.must(s.send(s.t.Context(), "sender", 0))
		}
		s.Await("the limit is reported", func() bool {
			return slices.ContainsFunc(s.problems(), func(p client.Problem) bool {
				return p.Code == string(health.ActionsStalled) && p.Subject == "target" && strings.Contains(p.Cause, "which is the maximum")
			})
		})
	})
}

// TestUnknownSourceLag checks that a source that is not connected reports no lag, instead of a lag of 0.
func TestUnknownSourceLag(t *testing.T) {
	testkit.Slow(t, "starts a node")
	testcluster.Run(t, func(t *testing.T) {
		s := newSite(t, 1, health.StallThreshold)
		s.keepAppending()
		s.apply("{kind: source, name: x, topic: derived, events: {topic: orders}}")
		awaitLag := func(unknown bool) {
			s.Await(fmt.Sprint("the lag is unknown: ", unknown), func() bool {
				all, err := s.client.Sources(t.Context(), "x")
				s.must(err)
				response, err := testcluster.HTTPClient(t).Get("http://" + s.members["n1"].HTTPAddr() + "/metrics")
				s.must(err)
				defer response.Body.Close()
				metrics, err := io.ReadAll(response.Body)
				s.must(err)
				return all[0].LagUnknown == unknown && bytes.Contains(metrics, []byte(`gesta_source_lag_seconds{source="x"}`)) != unknown
			})
		}
		awaitLag(false)
		s.must(s.client.PauseSource(t.Context(), "x", false))
		awaitLag(true)
	})
}
