package entity

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// acceptWithStates makes the handler accept its task with the given number of events, each with a state of size bytes.
func (s *harness) acceptWithStates(events, size int) *Result {
	s.Helper()
	if len(s.tasks) != 1 {
		s.Fatalf("the handler has %d tasks", len(s.tasks))
	}
	d := Decision{Verdict: Accepted}
	for range events {
		if d.State != nil {
			d.EarlierStates = append(d.EarlierStates, *d.State)
		}
		d.Events = append(d.Events, eventwire.AppendEvent(nil, &eventwire.Event{Type: "E"}))
		d.State = &event.State{Version: 1, Payload: event.Payload{Type: "S", Data: make([]byte, size)}}
	}
	r := &Result{TaskID: s.tasks[0].ID, Decisions: []Decision{d}}
	s.tasks = nil
	s.core.Result(s.att, r)
	return r
}

// A decision of a FoldsOnce handler is stored with a state for each event, or not at all.
func TestFoldsOnce(t *testing.T) {
	for name, c := range map[string]struct {
		events, size int
		code         errs.Code
	}{
		"one": {events: 1, size: 100}, "several": {events: 3, size: 100},
		"too much together": {events: 3, size: 2000, code: errs.TooLarge},
		"too large alone":   {events: 1, size: 3500, code: errs.TooLarge},
	} {
		s := newHarness(t, kindWithSnapshotPerEvent())
		s.core.cfg.Limits.CommitBytes, s.core.cfg.Limits.StateBytes = 5000, 3000
		s.att.bindings[0].foldsOnce = true
		call := s.send("a")
		s.acceptWithStates(c.events, c.size)
		commits := s.core.Take().Commits
		if got := errs.CodeOf(call.Err); got != c.code || (len(commits) == 1) != (c.code == "") {
			t.Errorf("%s: %d commits, %v", name, len(commits), call.Err)
		}
	}
}

// A past-state query for a FoldsOnce handler is answered with the stored state.
func TestFoldsOnceUsesStoredState(t *testing.T) {
	s := newHarness(t, kindWithSnapshotPerEvent())
	s.att.bindings[0].foldsOnce = true
	s.events = [][]byte{eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &eventwire.Event{ID: "1", Type: "E"}), 1, 1, []byte("k"), []byte("a"), 1)}
	s.snapshot = &event.State{Version: 1, Payload: event.Payload{Type: "S", Data: []byte("kept")}}
	c := &Call{Request: Request{Kind: "k", Key: "a"}, Received: s.now}
	s.core.Fold(c, 1)
	s.settle()
	if len(s.tasks) > 0 || c.Err != nil || c.Outcome.State == nil || string(c.Outcome.State.Data) != "kept" {
		t.Errorf("%d tasks, %+v, %v", len(s.tasks), c.Outcome, c.Err)
	}
}

// A SingleCommand handler gets an entity's next command only after it has answered the previous one.
func TestSingleCommand(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	s.att.bindings[0].singleCommand = true
	s.send("a")
	s.send("a")
	s.send("a")
	for range 3 {
		if len(s.tasks) != 1 || len(s.tasks[0].Commands) != 1 {
			t.Fatalf("%d tasks are in flight", len(s.tasks))
		}
		s.respond(true)
	}
}

// A canceled command is dropped, unless it has already been sent to the handler.
func TestCanceledCommand(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	first, second, third := s.send("a"), s.send("a"), s.send("a")
	first.Cancel()
	second.Cancel()
	s.respond(true)
	s.failed(first, errs.Rejected, "rejection_code", "no")
	if errs.CodeOf(second.Err) != errs.Unavailable || third.Err != nil {
		t.Errorf("%v, %v", second.Err, third.Err)
	}
	if len(s.tasks) != 1 || len(s.tasks[0].Commands) != 1 {
		t.Fatalf("a canceled command was sent: %d tasks", len(s.tasks))
	}
	s.respond(true)
	s.failed(third, errs.Rejected, "rejection_code", "no")
}

func TestAbandonedCommand(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	first, second := s.send("a"), s.send("a")
	abandoned := make(chan struct{})
	first.Abandoned, second.Abandoned = abandoned, abandoned
	close(abandoned)
	s.respond(true)
	s.failed(first, errs.Rejected, "rejection_code", "no")
	if errs.CodeOf(second.Err) != errs.Unavailable || len(s.tasks) != 0 {
		t.Errorf("the queued command ended with %v, and %d tasks were sent", second.Err, len(s.tasks))
	}
}

// An entity is loaded only once for a stateless handler, even if its commands write nothing.
func TestLoadedStateIsCachedForStatelessHandler(t *testing.T) {
	s := newHarness(t, kindWithSnapshotPerEvent())
	s.att.bindings[0].stateless = true
	s.snapshot = &event.State{Version: 1, Payload: event.Payload{Type: "S", Data: []byte("kept")}}
	s.events = [][]byte{nil}
	loads := 0
	s.core.cfg.Listener.Loaded = func(string, int, time.Duration) { loads++ }
	for range 3 {
		s.send("a")
		if len(s.tasks) != 1 || s.tasks[0].Carried == nil || string(s.tasks[0].Carried.Data) != "kept" {
			t.Fatalf("the handler got %+v", s.tasks)
		}
		s.core.Result(s.att, &Result{TaskID: s.tasks[0].ID, Decisions: []Decision{{Verdict: Rejected, Code: "no"}}})
		s.tasks = nil
		s.settle()
	}
	if loads != 1 {
		t.Errorf("the entity was loaded %d times", loads)
	}
}
