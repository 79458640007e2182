package stalls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// job identifies a job of a leader worker.
type job struct{ worker, activity string }

// stepGate is the gate at the start of a job's steps.
type stepGate struct {
	gate
	passed atomic.Int64
}

// These errors make a stepGate panic.
var (
	errPanic        = errors.New("injected bug")
	errStoragePanic = errors.New("nil pointer dereference") // in a read of the storage core
)

// stepGates has a gate for each job that has run. The zero value is ready to use.
type stepGates struct {
	mu    sync.Mutex
	gates map[job]*stepGate
}

func (s *stepGates) of(j job) *stepGate {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.gates == nil {
		s.gates = map[job]*stepGate{}
	}
	if s.gates[j] == nil {
		s.gates[j] = &stepGate{}
	}
	return s.gates[j]
}

func (s *stepGates) jobs() []job {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Keys(s.gates), func(a, b job) int { return cmp.Compare(a.activity, b.activity) })
}

func (s *stepGates) open() {
	for _, j := range s.jobs() {
		s.of(j).open()
	}
}

// pass implements background.Runner.Fault.
func (s *stepGates) pass(worker, activity string) error {
	g := s.of(job{worker, activity})
	err := g.pass()
	if errors.Is(err, errPanic) {
		panic(err)
	}
	if errors.Is(err, errStoragePanic) {
		_, _ = new(shard.Shard).SegmentStats()
	}
	if err == nil {
		g.passed.Add(1)
	}
	return err
}

// timerCheckpoints is the last of the optional jobs to start.
var timerCheckpoints = job{"timers", "writing the timer checkpoint"}

// TestEveryWorker makes each job of each worker that a node registers fail, hang and panic.
func TestEveryWorker(t *testing.T) {
	testkit.Slow(t, "waits for stalls and backoffs")
	testcluster.Run(t, func(t *testing.T) {
		s := newSite(t, 1, 2*time.Second)
		s.startOptionalJobs()
		internals := s.members["n1"].Internals()
		term := internals.Host.Local(1).Status().Term
		workers := internals.Router.Workers()
		if len(workers) == 0 {
			t.Fatal("the node has no workers")
		}
		for _, worker := range workers {
			s.Await("the "+worker+" worker has run a step", func() bool {
				return slices.ContainsFunc(s.steps.jobs(), func(j job) bool { return j.worker == worker })
			})
		}
		for _, j := range s.steps.jobs() {
			g := s.steps.of(j)
			s.checkFault(j, g.refuse(errRefused), j.activity+": "+errRefused.Error())
			s.checkFault(j, g.hang(), "no progress while "+j.activity)
			s.checkFault(j, g.refuse(errPanic), fmt.Sprintf("the %s worker crashed: panic: %v", j.worker, errPanic))
		}
		if got := internals.Host.Local(1).Status().Term; got != term {
			t.Errorf("the term is %d, want %d: the workers must recover without an election", got, term)
		}
	})
}

// Every leader would repeat the read, so a crash would stop the whole cluster.
func TestPanicInWorkersReadDoesNotCrashNode(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		s := newSite(t, 1, 2*time.Second)
		for _, j := range []job{{"retention", "compacting topics"}, {"schemas", "recording a schema change"}} {
			s.checkFault(j, s.steps.of(j).refuse(errStoragePanic), errStoragePanic.Error())
		}
	})
}

// startOptionalJobs provides work for the jobs that do not run on an idle node.
func (s *site) startOptionalJobs() {
	s.apply("{kind: topic, name: sender, writers: handler}")
	s.apply("{kind: unique, name: x, topic: sender, value: key}")
	s.serveTarget()
	s.serve("sender", noteKind("sender", func() ([]client.Action, error) {
		return []client.Action{client.Timer("t", time.Now(), "Note", note{}).To("target", "a")}, nil
	}))
	s.keepBusy(func(ctx context.Context, n int) error { return s.send(ctx, "sender", n) })
	s.Await("timers have fired", func() bool { return slices.Contains(s.steps.jobs(), timerCheckpoints) })
	s.awaitHealthy("at the start")
}

// checkFault checks that a job's fault raises a problem with the given cause, and that the job resumes after remove.
func (s *site) checkFault(j job, remove func(), cause string) {
	// Some jobs run only when their worker starts. An abandoned leadership transfer restarts it in the same term.
	s.members["n1"].Internals().Router.Yield(1)
	s.Await("a problem has the cause: "+cause, func() bool {
		return slices.ContainsFunc(s.problems(), func(p client.Problem) bool { return strings.Contains(p.Cause, cause) })
	})
	passed := &s.steps.of(j).passed
	before := passed.Load()
	remove()
	s.Await("the job resumes after: "+cause, func() bool { return passed.Load() > before })
	s.awaitHealthy("after: " + cause)
}
