package entity

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
)

// service is processes of one handler, which end over a command that is named poison.
type service struct {
	*stage
	alive []*Attachment
	dead  int
}

func newService(t *testing.T, processes int) *service {
	s := &service{stage: newStage(t, &gestav1.EntityKind{})}
	s.alive = []*Attachment{s.att}
	for range processes - 1 {
		s.alive = append(s.alive, s.attach(&gestav1.EntityKind{}))
	}
	return s
}

// work lets the processes do what they have, until nothing is left.
func (s *service) work() {
	for len(s.tasks) > 0 {
		t := s.tasks[0]
		if !slices.Contains(s.alive, s.at[t.ID]) {
			s.tasks = s.tasks[1:]
		} else if slices.ContainsFunc(t.Commands, func(c *Command) bool { return strings.HasPrefix(c.Name, "poison") }) {
			s.end(s.at[t.ID])
		} else {
			s.answers(true)
		}
	}
}

// end ends a process without a word.
func (s *service) end(a *Attachment) {
	s.dead++
	s.alive = slices.DeleteFunc(s.alive, func(o *Attachment) bool { return o == a })
	s.tasks = slices.DeleteFunc(s.tasks, func(t *Task) bool { return s.at[t.ID] == a })
	s.core.Lost(a, "it crashed")
	s.settle()
}

func (s *service) restart() {
	s.alive = append(s.alive, s.attach(&gestav1.EntityKind{}))
}

func (s *service) ask(key, command, id string) *Call {
	c := &Call{Kind: "k", Key: key, Command: command, ID: id, Received: s.now, Deadline: s.now.Add(time.Minute)}
	s.core.Execute(c)
	return c
}

func (s *service) isServed(key string) {
	s.Helper()
	c := s.send(key)
	s.work()
	s.failed(c, errs.Rejected, "rejection_code", "no")
}

// A command that ends the processes that decide about it ends two. Those that were in hand beside it are decided.
func TestPoisonEndsTwoProcesses(t *testing.T) {
	s := newService(t, 4)
	var beside []*Call
	for i := range 50 {
		beside = append(beside, s.ask(fmt.Sprint(i), "C", ""))
	}
	beside = append(beside, s.ask("a", "C", ""))
	c := s.ask("a", "poison", "id")
	beside = append(beside, s.ask("a", "C", ""))
	s.settle()
	s.work()
	s.failed(c, errs.Internal, "reason", "handler_failed")
	for _, c := range beside {
		s.failed(c, errs.Rejected, "rejection_code", "no")
	}
	for i := range 100 { // an eager client, with the same id or others, while a supervisor starts processes
		s.restart()
		c := s.ask("a", "poison", []string{"id", "", fmt.Sprint(i)}[i%3])
		s.settle()
		s.work()
		s.failed(c, errs.Internal, "reason", "handler_failed")
		s.isServed("a")
		s.wait(time.Second)
	}
	if s.dead != 2 {
		t.Errorf("%d processes have ended", s.dead)
	}
}

// After a while it is tried again, at the price of one process; another build is tried at once.
func TestPoisonIsTriedAgain(t *testing.T) {
	s := newService(t, 4)
	try := func() { s.ask("a", "poison", "id"); s.settle(); s.work() }
	try()
	s.restart()
	s.restart()
	s.wait(minQuarantine)
	try()
	try()
	if s.dead != 3 {
		t.Errorf("%d processes have ended", s.dead)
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
	c := s.ask("a", "poison", "id")
	if s.settle(); len(s.tasks) != 1 {
		t.Fatal("the new build is not asked:", c.Err)
	}
}

// Several such commands at once do not end the last process while others have just ended.
func TestPoisonsSpareTheLastProcess(t *testing.T) {
	for _, processes := range []int{4, 5, 8} {
		s := newService(t, processes)
		var poisons []*Call
		for i := range 12 {
			poisons = append(poisons, s.ask(fmt.Sprint("p", i%6), fmt.Sprint("poison", i), ""))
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
				t.Errorf("it got %v", c.Err)
			}
		}
		if len(s.alive) == 0 && processes > 6 { // as many may end at once as there are entities with such commands
			t.Errorf("all %d processes have ended", processes)
		}
	}
}

// A process that is restarted hurts nobody, whatever it had in hand.
func TestRollingRestartLosesNothing(t *testing.T) {
	s := newService(t, 3)
	for round := range 10 {
		var calls []*Call
		for i := range 100 {
			calls = append(calls, s.ask(fmt.Sprint(i), "C", fmt.Sprint(round)))
		}
		s.settle()
		s.end(s.alive[0])
		s.restart()
		for range 10 {
			s.work()
			s.wait(TickEvery)
		}
		for _, c := range calls {
			s.failed(c, errs.Rejected, "rejection_code", "no")
		}
	}
}

// An entity whose history ends the process that folds it does not end all, whatever it is asked.
func TestPoisonedHistory(t *testing.T) {
	s := newService(t, 6)
	for i := range 20 {
		c := &Call{Kind: "k", Key: "a", Command: fmt.Sprint("C", i), Received: s.now, Deadline: s.now.Add(time.Minute)}
		if i%2 == 1 {
			c.Command = ""
		}
		s.core.Execute(c)
		s.settle()
		for len(s.tasks) > 0 {
			s.end(s.at[s.tasks[0].ID])
		}
		if c.Err == nil {
			t.Fatal("it has no answer")
		}
	}
	if s.dead != maxCrashes+1 {
		t.Errorf("%d processes have ended", s.dead)
	}
}

// A process that hangs over a command gives what else it has to others, and a second one is the last to hang over it.
func TestHangingCommand(t *testing.T) {
	s := newService(t, 3)
	hangs := map[*Attachment]bool{}
	work := func() {
		for i := 0; i < len(s.tasks); {
			task := s.tasks[i]
			if a := s.at[task.ID]; hangs[a] || len(task.Commands) > 0 && task.Commands[0].Name == "poison" {
				hangs[a] = true
				i++
				continue
			}
			s.tasks[0], s.tasks[i] = s.tasks[i], s.tasks[0]
			s.answers(true)
			i = 0
		}
	}
	for range 5 {
		c := s.ask("a", "poison", "id")
		s.settle()
		work()
		s.wait(time.Second)
		var others []*Call
		for i := range 20 {
			others = append(others, s.ask(fmt.Sprint(i), "C", ""))
		}
		s.settle()
		for range 110 {
			s.wait(100 * time.Millisecond)
			work()
		}
		if c.Err == nil {
			t.Fatal("it has no answer")
		}
		for _, c := range others {
			s.failed(c, errs.Rejected, "rejection_code", "no")
		}
	}
	if len(hangs) != 2 {
		t.Errorf("%d processes hang", len(hangs))
	}
}

// Commands of one name that end their processes, of as many entities as there may be, are held back together; others go
// on.
func TestPoisonedName(t *testing.T) {
	s := newService(t, 6)
	for i := range 20 {
		c := s.ask(fmt.Sprint(i), "poison", "")
		s.settle()
		s.work()
		if c.Err == nil {
			s.wait(waitForHandler)
		}
		if code := errs.CodeOf(c.Err); code != errs.Internal && code != errs.Unavailable {
			t.Errorf("it got %v", c.Err)
		}
		s.isServed(fmt.Sprint(i))
	}
	if len(s.alive) < 2 {
		t.Errorf("%d processes have ended", s.dead)
	}
}
