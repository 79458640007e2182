package stalls

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

// These tests cover work that waits for other work.

func TestRetentionJobThatPanicsDoesNotBlockOthers(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := newSite(t, 1, 2*time.Second)
		erasing, compacting := job{"retention", "erasing events"}, job{"retention", "compacting topics"}
		for _, j := range []job{{"retention", "removing the events of deleted topics"}, compacting} {
			remove := s.steps.of(j).refuse(errPanic)
			s.awaitProblem(health.RetentionStalled, errPanic.Error())
			s.retry(func() error { return s.append(t.Context(), "orders", 0, eventData) })
			_, err := s.client.Erase(t.Context(), "orders", []string{"0"}, client.EraseOptions{Now: true})
			s.must(err)
			s.awaitStep(erasing)
			remove()
			s.awaitHealthy("after the panics while " + j.activity)
		}
		remove := s.steps.of(erasing).refuse(errPanic)
		s.awaitProblem(health.ErasureStalled, errPanic.Error())
		s.awaitStep(compacting)
		remove()
		s.awaitHealthy("after the panics while " + erasing.activity)
	})
}

func TestRemovalBehindHungCompressionIsReported(t *testing.T) {
	for code, work := range map[health.Code]func(*site){health.ErasureStalled: erase, health.RetentionStalled: exceedLimit} {
		testcluster.Run(t, func(t *testing.T) {
			const cause = "no progress while compressing segment"
			s := newSite(t, 1, 2*time.Second, func(c *node.Config) { c.CompressAfter = "1s" })
			remove := rewritesHang(s)
			s.fillSegments("large")
			s.awaitProblem(health.CompressionStalled, cause)
			if all := s.problems(); len(all) != 1 {
				t.Errorf("got %v without a removal, want only compression_stalled", all)
			}
			work(s)
			s.awaitProblem(code, cause)
			remove()
			s.awaitHealthy("after the compression")
		})
	}
}

func TestBuiltConstraintNeedsNoHandler(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := newSite(t, 1, 2*time.Second)
		startConstrainedKind(s, nil)
		s.retry(func() error { return s.send(t.Context(), "target", 0) })
		s.apply("{kind: unique, name: x, topic: target, value: key}")
		s.apply("{kind: unique, name: z, topic: target, value: state.note}")
		s.awaitHealthy("after the backfill")
		s.detach()
		s.awaitHealthy("without a handler")
		s.must(s.client.DeleteResource(t.Context(), "unique", "z"))
		s.awaitHealthy("after the deletion of the other constraint")
	})
}

func (s *site) awaitProblem(code health.Code, cause string) {
	s.t.Helper()
	s.Await(string(code)+" has the cause: "+cause, func() bool {
		return slices.ContainsFunc(s.problems(), func(p client.Problem) bool {
			return p.Code == string(code) && strings.Contains(p.Cause, cause)
		})
	})
}

// awaitStep waits until a job starts another step.
func (s *site) awaitStep(j job) {
	s.t.Helper()
	passed := &s.steps.of(j).passed
	before := passed.Load()
	s.Await("the worker continues "+j.activity, func() bool { return passed.Load() > before })
}
