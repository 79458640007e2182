package entity

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// newHarnessWithOldSnapshot returns a stage whose log has a version 1 snapshot, and whose handler reads it but writes version 2.
func newHarnessWithOldSnapshot(t *testing.T) *harness {
	s := newHarness(t, &gestav1.EntityKind{CheckReplay: true, State: &gestav1.StateType{Name: "S", Version: 2, Reads: []uint32{1}}})
	e := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: "E"})
	s.events = [][]byte{eventwire.AppendRecorded(nil, e, 1, 1, []byte("k"), nil, 0)}
	s.snapshot = stateOf(1)
	return s
}

func stateOf(version uint32) *event.State {
	return &event.State{Version: version, Payload: event.Payload{Type: "S", Data: []byte{byte(version)}}}
}

// check_replay skips a snapshot of an older version, which cannot be recomputed.
func TestReplayOfOlderStates(t *testing.T) {
	s := newHarnessWithOldSnapshot(t)
	s.send("a")
	if len(s.tasks) != 1 || len(s.tasks[0].Commands) != 1 || s.tasks[0].Carried.Version != 1 {
		t.Fatalf("the entity is not served from its older state: %+v", s.tasks)
	}
	s = newHarnessWithOldSnapshot(t)
	s.snapshot = stateOf(2)
	s.send("a")
	if len(s.tasks) != 1 || !s.tasks[0].WantState || len(s.tasks[0].Events) != 1 {
		t.Fatalf("the newest snapshot was not recomputed: %+v", s.tasks)
	}
}

// A past state is returned in the handler's current version, even if the snapshot is older.
func TestStateUsesNewestVersion(t *testing.T) {
	s := newHarnessWithOldSnapshot(t)
	send := func() *Call {
		c := &Call{Request: Request{Kind: "k", Key: "a"}, Received: s.now, Deadline: s.now.Add(time.Minute)}
		s.core.Fold(c, 1)
		s.settle()
		return c
	}
	c := send()
	if len(s.tasks) != 1 || !s.tasks[0].WantState || s.tasks[0].Carried.Version != 1 {
		t.Fatalf("the handler got no task: %+v %+v", s.tasks, c.Outcome)
	}
	for _, c := range []*Call{c, send()} {
		s.respondWithState(stateOf(2))
		s.snapshot = stateOf(2)
		if s.settle(); c.Err != nil || c.Outcome.State == nil || c.Outcome.State.Version != 2 {
			t.Errorf("%+v %v", c.Outcome, c.Err)
		}
	}
}

// respondWithState has the handler answer its oldest task with a state.
func (s *harness) respondWithState(state *event.State) {
	s.Helper()
	if len(s.tasks) == 0 || !s.tasks[0].WantState {
		s.Fatalf("no task requests a state: %+v", s.tasks)
	}
	t := s.tasks[0]
	s.tasks = s.tasks[1:]
	s.core.Result(s.handlerByTask[t.ID], &Result{TaskID: t.ID, State: state})
	s.settle()
}

// If a snapshot does not match the current fold, a past-state query folds all events, or fails with check_replay.
func TestStaleSnapshotIsNotUsed(t *testing.T) {
	for _, strict := range []bool{false, true} {
		s := newHarness(t, &gestav1.EntityKind{CheckReplay: strict, State: &gestav1.StateType{Name: "S", Version: 1}})
		s.events = newHarnessWithOldSnapshot(t).events
		s.snapshot = stateOf(1)
		c := &Call{Request: Request{Kind: "k", Key: "a"}, Received: s.now, Deadline: s.now.Add(time.Minute)}
		s.core.Fold(c, 1)
		s.settle()
		now := &event.State{Version: 1, Payload: event.Payload{Type: "S", Data: []byte("recomputed")}}
		s.respondWithState(now)
		if strict {
			s.failed(c, errs.Internal, "reason", "replay")
			continue
		}
		if len(s.tasks) != 1 || s.tasks[0].Carried != nil || len(s.tasks[0].Events) != 1 {
			t.Fatalf("not all events are folded: %+v", s.tasks)
		}
		s.respondWithState(now)
		if c.Err != nil || c.Outcome.State != now {
			t.Errorf("%+v %v", c.Outcome, c.Err)
		}
	}
}

// At capacity, an ordinary past-state read precedes a waiting command, and one in the background follows it.
func TestBackgroundFoldYieldsToCommands(t *testing.T) {
	for _, background := range []bool{false, true} {
		s := newHarness(t, &gestav1.EntityKind{Concurrency: 1, State: &gestav1.StateType{Name: "S", Version: 1}})
		s.events = newHarnessWithOldSnapshot(t).events
		for _, key := range []string{"running", "waiting"} {
			s.core.Fold(&Call{
				Request:    Request{Kind: "k", Key: key},
				Background: background, Received: s.now, Deadline: s.now.Add(time.Minute),
			}, 1)
			s.settle()
		}
		s.send("command")
		s.respondWithState(stateOf(1))
		if len(s.tasks) != 1 || (s.tasks[0].Key == "command") != background {
			t.Errorf("background %v: the next tasks are %+v", background, s.tasks)
		}
	}
}
