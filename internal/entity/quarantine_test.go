package entity

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// service simulates handler processes that crash on some tasks: by default, on a command whose name starts with "poison".
type service struct {
	*harness
	alive   []*Attachment
	dead    int
	crashes func(*Task) bool
}

func newService(t *testing.T, processes int) *service {
	s := &service{harness: newHarness(t, &gestav1.EntityKind{})}
	s.alive = []*Attachment{s.att}
	s.crashes = func(t *Task) bool {
		return slices.ContainsFunc(t.Commands, func(c *Command) bool { return strings.HasPrefix(c.Name, "poison") })
	}
	for range processes - 1 {
		s.alive = append(s.alive, s.attach(&gestav1.EntityKind{}))
	}
	return s
}

// work lets the processes execute their tasks until none remain and no suspect waits for its trial.
func (s *service) work() {
	for k := s.core.entities.kinds["k"]; len(s.tasks)+len(k.deferred)+len(k.suspects)+len(k.deferredFolds) > 0; {
		if len(s.tasks) == 0 {
			s.wait(TickInterval)
		} else if t := s.tasks[0]; !slices.Contains(s.alive, s.handlerByTask[t.ID]) {
			s.tasks = s.tasks[1:]
		} else if s.crashes(t) {
			s.crash(s.handlerByTask[t.ID])
		} else {
			s.respond(true)
		}
	}
}

// crash disconnects a process unexpectedly.
func (s *service) crash(a *Attachment) {
	s.dead++
	s.alive = slices.DeleteFunc(s.alive, func(o *Attachment) bool { return o == a })
	s.tasks = slices.DeleteFunc(s.tasks, func(t *Task) bool { return s.handlerByTask[t.ID] == a })
	s.core.Lost(a, "it crashed")
	s.settle()
}

func (s *service) restart() {
	s.alive = append(s.alive, s.attach(&gestav1.EntityKind{}))
}

func (s *service) execute(key, command, id string) *Call {
	c := &Call{
		Request:  Request{Kind: "k", Key: key, Command: command, ID: id},
		Received: s.now, Deadline: s.now.Add(time.Minute),
	}
	s.core.Execute(c)
	return c
}

func (s *service) isServed(key string) {
	s.Helper()
	c := s.send(key)
	s.work()
	s.failed(c, errs.Rejected, "rejection_code", "no")
}

// A poison command crashes two processes after the one that it shared with other commands. Those are still decided.
func TestPoisonAmongOtherCommands(t *testing.T) {
	s := newService(t, 4)
	var others []*Call
	for i := range 50 {
		others = append(others, s.execute(fmt.Sprint(i), "C", ""))
	}
	others = append(others, s.execute("a", "C", ""))
	c := s.execute("a", "poison", "id")
	others = append(others, s.execute("a", "C", ""))
	s.settle()
	s.work()
	s.failed(c, errs.Internal, "reason", "handler_failed")
	for _, c := range others {
		s.failed(c, errs.Rejected, "rejection_code", "no")
	}
	for i := range 100 { // the client retries, with the same or new IDs, while a supervisor restarts processes
		s.restart()
		c := s.execute("a", "poison", []string{"id", "", fmt.Sprint(i)}[i%3])
		s.settle()
		s.work()
		s.failed(c, errs.Internal, "reason", "handler_failed")
		s.isServed("a")
		s.wait(time.Second)
	}
	if s.dead != 3 {
		t.Errorf("%d processes crashed", s.dead)
	}
}

// A quarantined command is retried after a while, at the cost of one process. A new build gets it immediately.
func TestQuarantineExpires(t *testing.T) {
	s := newService(t, 4)
	try := func() { s.execute("a", "poison", "id"); s.settle(); s.work() }
	try()
	s.restart()
	s.restart()
	s.wait(minQuarantine)
	try()
	try()
	if s.dead != 3 {
		t.Errorf("%d processes crashed", s.dead)
	}
	for _, a := range slices.Clone(s.alive) {
		s.core.Detach(a, "replaced")
	}
	s.alive = nil
	h := *s.att.hello
	h.Build = "mended"
	a, err := s.core.Attach(&h)
	if err != nil {
		t.Fatal(err)
	}
	s.alive = []*Attachment{a}
	c := s.execute("a", "poison", "id")
	if s.settle(); len(s.tasks) != 1 {
		t.Fatal("the command was not sent to the new build:", c.Err)
	}
}

// Several concurrent poison commands do not crash the last process.
func TestLastProcessIsProtected(t *testing.T) {
	for _, processes := range []int{4, 5, 8} {
		s := newService(t, processes)
		var poisons []*Call
		for i := range 12 {
			poisons = append(poisons, s.execute(fmt.Sprint("p", i%6), fmt.Sprint("poison", i), ""))
		}
		for range 100 {
			s.settle()
			for len(s.tasks) > 0 && len(s.alive) > 0 {
				s.work()
			}
			s.wait(100 * time.Millisecond)
		}
		for _, c := range poisons {
			if code := errs.CodeOf(c.Err); code != errs.Internal && code != errs.Unavailable {
				t.Errorf("got %v", c.Err)
			}
		}
		if len(s.alive) == 0 && processes > 6 { // each poisoned entity can crash one process concurrently
			t.Errorf("all %d processes crashed", processes)
		}
	}
}

// Restarting a process fails none of its commands in flight.
func TestRollingRestartLosesNothing(t *testing.T) {
	s := newService(t, 3)
	for round := range 10 {
		var calls []*Call
		for i := range 100 {
			calls = append(calls, s.execute(fmt.Sprint(i), "C", fmt.Sprint(round)))
		}
		s.settle()
		s.crash(s.alive[0])
		s.restart()
		for range 10 {
			s.work()
			s.wait(TickInterval)
		}
		for _, c := range calls {
			s.failed(c, errs.Rejected, "rejection_code", "no")
		}
	}
}

// An entity whose history crashes the handler does not crash all processes, whichever commands it gets.
func TestPoisonedHistory(t *testing.T) {
	s := newService(t, 6)
	s.crashes = func(t *Task) bool { return t.Key == "a" }
	for i := range 20 {
		c := &Call{
			Request:  Request{Kind: "k", Key: "a", Command: fmt.Sprint("C", i)},
			Received: s.now, Deadline: s.now.Add(time.Minute),
		}
		if i%2 == 1 {
			c.Command = ""
		}
		s.core.Execute(c)
		s.settle()
		s.work()
		if c.Err == nil {
			t.Fatal("the call did not fail")
		}
	}
	if s.dead != maxStrikes+1 {
		t.Errorf("%d processes crashed", s.dead)
	}
}

// The other work of a hung process moves to its peers, and the hanging command hangs at most two processes.
func TestHangingCommand(t *testing.T) {
	s := newService(t, 3)
	hangs := map[*Attachment]bool{}
	work := func() {
		for i := 0; i < len(s.tasks); {
			task := s.tasks[i]
			if a := s.handlerByTask[task.ID]; hangs[a] || len(task.Commands) > 0 && task.Commands[0].Name == "poison" {
				hangs[a] = true
				i++
				continue
			}
			s.tasks[0], s.tasks[i] = s.tasks[i], s.tasks[0]
			s.respond(true)
			i = 0
		}
	}
	for range 5 {
		c := s.execute("a", "poison", "id")
		s.settle()
		for range 10 {
			work()
			s.wait(TickInterval)
		}
		var others []*Call
		for i := range 20 {
			others = append(others, s.execute(fmt.Sprint(i), "C", ""))
		}
		s.settle()
		for range 110 {
			s.wait(100 * time.Millisecond)
			work()
		}
		if c.Err == nil {
			t.Fatal("the call did not fail")
		}
		for _, c := range others {
			s.failed(c, errs.Rejected, "rejection_code", "no")
		}
	}
	if len(hangs) != 2 {
		t.Errorf("%d processes hang", len(hangs))
	}
}

// A command name that crashes processes is quarantined across all entities, while other commands continue.
func TestPoisonedName(t *testing.T) {
	s := newService(t, 6)
	for i := range 20 {
		c := s.execute(fmt.Sprint(i), "poison", "")
		s.settle()
		s.work()
		if c.Err == nil {
			s.wait(handlerWaitTimeout)
		}
		if code := errs.CodeOf(c.Err); code != errs.Internal && code != errs.Unavailable {
			t.Errorf("got %v", c.Err)
		}
		s.isServed(fmt.Sprint(i))
	}
	if len(s.alive) < 2 {
		t.Errorf("%d processes crashed", s.dead)
	}
}

// A past state whose fold crashes processes is quarantined like a command. A fold that is lost in several unrelated
// crashes is not, because each success clears the suspicion.
func TestPoisonedFold(t *testing.T) {
	s := newService(t, 3)
	s.events = [][]byte{nil}
	fold := func() *Call {
		c := &Call{Request: Request{Kind: "k", Key: "a"}, Received: s.now, Deadline: s.now.Add(time.Minute)}
		s.core.Fold(c, 1)
		s.settle()
		return c
	}
	for range 5 {
		c := fold()
		s.crash(s.handlerByTask[s.tasks[0].ID])
		s.restart()
		s.work()
		s.failed(c, errs.Internal, "reason", "handler_fault") // the harness answers without a state
	}
	s.wait(noiseWindow)
	s.dead, s.crashes = 0, func(t *Task) bool { return t.WantState }
	c := fold()
	s.work()
	if s.failed(c, errs.Internal, "reason", "handler_failed"); s.dead != maxStrikes {
		t.Errorf("%d processes crashed", s.dead)
	}
}

// A command that arrives from a node whose process it crashed is quarantined after one more crash. Commands that were
// lost there together are not.
func TestForwardedCrashes(t *testing.T) {
	for together, want := range map[int]int{0: 1, 3: 2} {
		s := newService(t, 4)
		var c *Call
		for i := range together + 1 {
			c = &Call{
				Request: Request{Kind: "k", Key: fmt.Sprint(i), Command: "C"},
				Crashes: 1, Received: s.now, Deadline: s.now.Add(time.Minute),
			}
			s.core.Execute(c)
		}
		s.crashes = func(t *Task) bool { return t.Key == c.Key }
		s.work()
		if s.failed(c, errs.Internal, "reason", "handler_failed"); s.dead != want {
			t.Errorf("with %d other commands, %d processes crashed", together, s.dead)
		}
	}
}

// The stop of an idle process shows that processes are being stopped, and ends a quarantine that has just begun.
func TestUnrelatedStopEndsQuarantine(t *testing.T) {
	s := newService(t, 5)
	c := s.command("a", "poison")
	s.work()
	s.failed(c, errs.Internal, "reason", "handler_failed")
	s.crash(s.alive[0])
	s.crashes = func(*Task) bool { return false }
	c = s.command("a", "poison")
	s.work()
	s.failed(c, errs.Rejected, "rejection_code", "no")
}
