package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
)

// TestSustainedRequestFailures covers the failures that the stall matrix does not cause.
func TestSustainedRequestFailures(t *testing.T) {
	running := start(t, testConfig(t, t.TempDir()))
	now := clock.NewManual(time.Unix(1000, 0))
	n := &Node{
		dataDir: running.dataDir, metrics: running.metrics, clients: newConnLimiter(0, running.log),
		health: health.NewRegistry(now, health.StallThreshold),
	}
	n.components = &Components{Memory: gateway.NewMemory(1<<30, &running.config.Limits)}
	n.recordRefusals()
	l := n.gatewayListener()
	subjectsAfter := func(fail func()) (subjects []string) {
		for range 3 {
			now.Advance(health.StallThreshold / 2)
			fail()
		}
		for _, p := range n.health.Problems() {
			subjects = append(subjects, strings.TrimPrefix(p.Subject, n.ID()+"/"))
		}
		slices.Sort(subjects)
		return subjects
	}

	n.components.Memory.Requests.Add(1 << 30)
	got := subjectsAfter(func() {
		l.ReadFailed(errs.New(errs.Corrupt, "bad checksum"))
		l.RequestDone(gateway.RequestAdmin, "", errs.New(errs.NoLeader, "no leader"))
		n.recordSnapshotFailure("account")
		n.clients.recordRejection()
		_ = n.components.Memory.Requests.Acquire(1) // refused
	})
	if want := []string{"account", "admin", "connections", "memory", "reads"}; !slices.Equal(got, want) {
		t.Errorf("the problems concern %q, want %q", got, want)
	}

	got = subjectsAfter(func() {
		l.ReadFailed(context.DeadlineExceeded)
		l.ReadFailed(errs.New(errs.Trimmed, "expired"))
		l.RequestDone(gateway.RequestAdmin, "", errs.New(errs.Forbidden, "denied"))
		l.AppendDone(time.Millisecond, 1, 1, errs.New(errs.UnknownOutcome, "short deadline"))
	})
	if len(got) > 0 {
		t.Errorf("with only the callers' faults, the problems concern %q", got)
	}
}
