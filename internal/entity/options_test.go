package entity

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"google.golang.org/protobuf/types/known/durationpb"
)

// harness is a manually stepped core with one handler. Its log is empty and accepts everything, and the test supplies the
// handler's results.
type harness struct {
	*testing.T
	core          *Core
	log           strings.Builder
	counts        map[string]int // faults by type
	now           time.Time
	att           *Attachment
	tasks         []*Task // unanswered tasks
	evicts        []Evict
	invitations   []handling.Invitation
	events        [][]byte               // the events of every entity
	snapshot      *event.State           // the snapshot after them
	handlerByTask map[uint64]*Attachment // handlers by task ID
	faults        int
	breaker       []bool // each change of the circuit breaker
}

func newHarness(t *testing.T, kind *gestav1.EntityKind) *harness {
	t.Helper()
	s := &harness{T: t, now: time.Unix(1_700_000_000, 0), handlerByTask: map[uint64]*Attachment{}, counts: map[string]int{}}
	lim := limits.Default()
	s.core = New(Config{Limits: lim, Logger: slog.New(slog.NewTextHandler(&s.log, nil)), IDPrefix: "t", Listener: &Listener{
		Breaker: func(_ string, open bool) { s.breaker = append(s.breaker, open) }, Faulted: func(_, what string) { s.counts[what]++ }}})
	s.core.At(s.now)
	s.att = s.attach(kind)
	return s
}

// attach adds a handler.
func (s *harness) attach(kind *gestav1.EntityKind) *Attachment {
	s.Helper()
	lim := limits.Default()
	kind.Name = "k"
	hello, err := ReadHello(&gestav1.Hello{Service: "s", Protocol: 1, Kinds: []*gestav1.EntityKind{kind}}, &lim)
	if err != nil {
		s.Fatal(err)
	}
	a, err := s.core.Attach(hello)
	if err != nil {
		s.Fatal(err)
	}
	s.settle()
	return a
}

// send executes a command on an entity.
func (s *harness) send(key string) *Call { return s.command(key, "C") }

func (s *harness) command(key, name string) *Call {
	c := &Call{Request: Request{Kind: "k", Key: key, Command: name}, Received: s.now, Deadline: s.now.Add(time.Minute)}
	s.core.Execute(c)
	s.settle()
	return c
}

func (s *harness) settle() {
	for {
		step := s.core.Take()
		if len(step.Loads)+len(step.Confirms)+len(step.Send) == 0 {
			return
		}
		for _, l := range step.Loads {
			n := uint64(len(s.events))
			l.Result = event.LoadResult{Events: s.events, Revision: n, Head: event.Head{Revision: n}}
			if s.snapshot != nil && l.Spec.Below == 0 && l.Spec.Accept.Type != "" {
				l.Result.Events, l.Result.Base, l.Result.Snapshot = nil, n, s.snapshot
			}
			if after := l.Spec.After; after > 0 {
				l.Result.Base, l.Result.Events, l.Result.Snapshot = after, s.events[min(after, n):], nil
			}
			s.core.Loaded(l)
		}
		for _, q := range step.Confirms {
			q.Lookup = event.Lookup{Topic: q.Topic, Key: q.Key, IDs: q.IDs, Head: uint64(len(s.events))}
			s.core.Confirmed(q)
		}
		for _, a := range step.Send {
			f := a.take()
			s.tasks = append(s.tasks, f.Tasks...)
			s.evicts = append(s.evicts, f.Evicts...)
			s.invitations = append(s.invitations, f.Invitations...)
			for _, t := range f.Tasks {
				s.handlerByTask[t.ID] = a
			}
			s.faults += len(f.Faults)
		}
	}
}

// respond makes the handler answer its oldest task with a rejection if ok is true, and with a failure otherwise.
func (s *harness) respond(ok bool) {
	s.Helper()
	if len(s.tasks) == 0 {
		s.Fatal("the handler has no task")
	}
	t := s.tasks[0]
	s.tasks = s.tasks[1:]
	r := &Result{TaskID: t.ID, Failed: !ok, Failure: "it broke"}
	if ok {
		r.Kept, r.Revision, r.Decisions = true, t.Revision, slices.Repeat([]Decision{{Verdict: Rejected, Code: "no"}}, len(t.Commands))
	}
	s.core.Result(s.handlerByTask[t.ID], r)
	s.core.Grant(s.handlerByTask[t.ID], len(t.Commands))
	s.settle()
}

func (s *harness) wait(d time.Duration) {
	s.now = s.now.Add(d)
	s.core.At(s.now)
	s.core.Tick()
	s.settle()
}

func (s *harness) failed(c *Call, code errs.Code, detail, value string) {
	s.Helper()
	if e := errs.As(c.Err); c.Err == nil || e.Code != code || e.Details[detail] != value {
		s.Fatalf("%v %v; want %s with %s %s", c.Err, e, code, detail, value)
	}
}

// The breaker opens after 16 consecutive failures. It then admits one task at a time, at growing intervals, until one
// succeeds.
func TestBreaker(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{Timeout: durationpb.New(100 * time.Millisecond)})
	for i := range breakerThreshold {
		c := s.send(fmt.Sprint(i))
		s.respond(false)
		s.failed(c, errs.Internal, "reason", "handler_failed")
	}
	s.failed(s.send("refused"), errs.Unavailable, "reason", "circuit_breaker")
	s.wait(minBreakerBackoff)
	s.send("tried")
	s.failed(s.send("concurrent"), errs.Unavailable, "reason", "circuit_breaker")
	s.respond(false)
	s.wait(minBreakerBackoff)
	s.failed(s.send("too early"), errs.Unavailable, "reason", "circuit_breaker")
	s.wait(minBreakerBackoff)
	c := s.send("tried again")
	s.respond(true)
	s.failed(c, errs.Rejected, "rejection_code", "no")
	c = s.send("served")
	s.respond(true)
	s.failed(c, errs.Rejected, "rejection_code", "no")
	if !slices.Equal(s.breaker, []bool{true, false}) {
		t.Errorf("breaker transitions: %v", s.breaker)
	}
}

// A repeatedly failing entity opens only its own breaker, regardless of its command rate.
func TestPoisonedEntity(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	poisoned := func() { s.send("poisoned"); s.respond(false) }
	for range breakerThreshold {
		poisoned()
	}
	s.failed(s.send("poisoned"), errs.Unavailable, "reason", "circuit_breaker")
	c := s.send("sound")
	s.respond(true)
	s.failed(c, errs.Rejected, "rejection_code", "no")
	s.wait(minBreakerBackoff)
	poisoned()
	s.wait(minBreakerBackoff)
	s.failed(s.send("poisoned"), errs.Unavailable, "reason", "circuit_breaker")
	s.wait(minBreakerBackoff)
	for range 2 {
		c = s.send("poisoned")
		s.respond(true)
		s.failed(c, errs.Rejected, "rejection_code", "no")
	}
	if s.breaker != nil {
		t.Errorf("the handler's breaker opened for one entity")
	}
}

// A success resets the failure count.
func TestBreakerCountsConsecutiveFailures(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	for i := range 4 * breakerThreshold {
		s.send(fmt.Sprint(i))
		s.respond(i%breakerThreshold == 0)
	}
	if s.breaker != nil {
		t.Errorf("the breaker opened after %d consecutive failures", breakerThreshold-1)
	}
}

func TestConcurrency(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{Concurrency: 2})
	for i := range 5 {
		s.send(fmt.Sprint(i))
	}
	for left := 5; left > 0; left-- {
		if len(s.tasks) != min(left, 2) {
			t.Fatalf("%d entities are in flight", len(s.tasks))
		}
		s.respond(true)
	}
}

func TestQueues(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{Queue: 4, EntityQueue: 2})
	s.send("a")
	s.send("a")
	s.failed(s.send("a"), errs.Busy, "limit", "entity_queue")
	s.send("b")
	s.send("c")
	s.failed(s.send("d"), errs.Busy, "limit", "queue")
	s.respond(true)
	if c := s.send("d"); c.Err != nil {
		t.Error(c.Err)
	}
}

// A task fails after its timeout, and a late result is a fault without effect.
func TestTimeout(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{Timeout: durationpb.New(time.Second)})
	c := s.send("a")
	s.wait(900 * time.Millisecond)
	if c.Err != nil {
		t.Fatal(c.Err)
	}
	s.wait(100 * time.Millisecond)
	s.failed(c, errs.Unavailable, "reason", "handler_timeout")
	s.respond(true)
	if s.faults != 1 {
		t.Errorf("%d faults", s.faults)
	}
	c = s.send("a")
	s.wait(settleTime)
	s.respond(true) // the probe
	s.respond(true)
	s.failed(c, errs.Rejected, "rejection_code", "no")
}

// A command or a transaction that its handler delays beyond the deadline fails with the handler's reason.
func TestDelayedCommandReportsTheReason(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	c := s.send("a")
	tx := &Transaction{ID: "t", Commands: []*Call{{
		Request:  Request{Kind: "k", Key: "b", Command: "C"},
		Received: s.now, Deadline: c.Deadline,
	}}}
	s.core.Transact(tx, tx.Digest())
	s.settle()
	for _, task := range s.tasks {
		s.core.Result(s.att, &Result{TaskID: task.ID, Decisions: []Decision{{Verdict: Later, After: time.Minute, Message: "no rates yet"}}})
	}
	s.settle()
	s.wait(2 * time.Minute)
	for _, err := range []error{c.Err, tx.Err} {
		if errs.CodeOf(err) != errs.Unavailable || !strings.Contains(err.Error(), "no rates yet") {
			t.Errorf("got %v", err)
		}
	}
}
