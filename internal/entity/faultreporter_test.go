package entity

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
)

// executeWithState sends a command and makes the handler answer with an event and a state. It returns the call and its commit,
// if any.
func (s *harness) executeWithState(state *event.State, send func(*Call)) (*Call, *event.Call) {
	s.Helper()
	c := &Call{Request: Request{Kind: "k", Key: "a", Command: "C"}, Received: s.now}
	send(c)
	s.core.Execute(c)
	s.settle()
	if len(s.tasks) != 1 {
		s.Fatalf("%d tasks: %v", len(s.tasks), c.Err)
	}
	t := s.tasks[0]
	s.tasks = nil
	d := Decision{Verdict: Accepted, Events: [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: "E"})}, State: state}
	s.core.Result(s.att, &Result{TaskID: t.ID, Kept: true, Revision: t.Revision + 1, Decisions: []Decision{d}})
	s.core.Grant(s.att, 1)
	step := s.core.Take()
	for _, a := range step.Send {
		s.faults += len(a.take().Faults)
	}
	if len(step.Commits) == 0 {
		return c, nil
	}
	w := step.Commits[0]
	w.Outcome = event.Outcome{Streams: []event.StreamOutcome{{FirstRevision: t.Revision + 1, LastRevision: t.Revision + 1}}}
	s.core.Committed(w)
	s.settle()
	return c, w
}

func kindWithSnapshotPerEvent() *gestav1.EntityKind {
	return &gestav1.EntityKind{State: &gestav1.StateType{Name: "S", Version: 1}, Snapshots: snapshotEvery(1)}
}

func snapshotEvery(events uint32) *gestav1.SnapshotPolicy {
	return &gestav1.SnapshotPolicy{Policy: &gestav1.SnapshotPolicy_Every{Every: events}}
}

// A decision with an oversized state is written without it, unless the caller requested the state.
func TestLargeState(t *testing.T) {
	s := newHarness(t, kindWithSnapshotPerEvent())
	large := func() *event.State {
		return &event.State{Version: 1, Payload: event.Payload{Type: "S", Data: make([]byte, s.core.cfg.Limits.StateBytes+1)}}
	}
	for range 3 {
		if c, w := s.executeWithState(large(), func(*Call) {}); c.Err != nil || w == nil || w.Commit.Streams[0].State != nil {
			t.Fatalf("%v %+v", c.Err, w)
		}
	}
	if s.counts["state"] != 3 || !strings.Contains(s.log.String(), "state_bytes") {
		t.Errorf("counted %v, logged %s", s.counts, s.log.String())
	}
	if c, w := s.executeWithState(large(), func(c *Call) { c.ReturnState = true }); errs.CodeOf(c.Err) != errs.TooLarge || w != nil {
		t.Errorf("%v %+v", c.Err, w)
	}
}

// A snapshot that does not fit in a commit is postponed to a later one.
func TestOversizedSnapshot(t *testing.T) {
	s := newHarness(t, kindWithSnapshotPerEvent())
	s.core.cfg.Limits.CommitBytes = 1000
	for _, n := range []int{990, 100} {
		c, w := s.executeWithState(&event.State{Version: 1, Payload: event.Payload{Type: "S", Data: make([]byte, n)}}, func(*Call) {})
		if c.Err != nil || w == nil || (w.Commit.Streams[0].State != nil) != (n == 100) {
			t.Fatalf("%d bytes: %v %+v", n, c.Err, w)
		}
	}
}

// A handler that returns undeclared state types is notified once, and every occurrence is counted.
func TestUndeclaredStateType(t *testing.T) {
	s := newHarness(t, kindWithSnapshotPerEvent())
	for range 3 {
		if c, w := s.executeWithState(&event.State{Version: 1, Payload: event.Payload{Type: "T"}}, func(*Call) {}); c.Err != nil || w == nil || w.Commit.Streams[0].State != nil {
			t.Fatalf("%v %+v", c.Err, w)
		}
	}
	if s.faults != 1 || s.counts["state"] != 3 {
		t.Errorf("sent %d faults, counted %v", s.faults, s.counts)
	}
}

// Fault messages are rate-limited, and the number of suppressed messages is logged.
func TestFaultLogIsRateLimited(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	for i := range 100 {
		s.send(fmt.Sprint(i))
		s.core.Result(s.att, &Result{TaskID: s.tasks[0].ID, Kept: true, Decisions: []Decision{{Verdict: Failed}}})
		s.tasks = nil
		s.settle()
	}
	if n := strings.Count(s.log.String(), `msg="handler failed"`); n != maxLogLines {
		t.Errorf("%d lines", n)
	}
	s.wait(logWindow)
	if !strings.Contains(s.log.String(), "left_out=90") {
		t.Error("the number of suppressed messages was not logged:", s.log.String())
	}
}

// Text from a handler reaches the listener as a marked detail, and never the log.
func TestFaultLogOmitsHandlerText(t *testing.T) {
	const data = "555-0142"
	invalid := Decision{
		Verdict: Accepted, Events: [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: "E"})},
		ActionList: []handling.Action{{Send: &handling.SendCommand{Kind: data, Key: "a", Command: "C"}}},
	}
	for name, r := range map[string]Result{
		"failed decision": {Decisions: []Decision{{Verdict: Failed, Message: data}}},
		"failed task":     {Failed: true, Failure: data},
		"unavailable":     {Failed: true, Away: true, Failure: data},
		"diagnostic":      {Failed: true, Failure: "status 500", Err: Diagnostic(data)},
		"invalid result":  {Decisions: []Decision{invalid}},
	} {
		s, cause := newHarness(t, &gestav1.EntityKind{Sends: []string{"k"}}), ""
		s.core.cfg.Listener.FaultCause = func(_, text string) { cause = text }
		c := s.send("a")
		r.TaskID = s.tasks[0].ID
		s.core.Result(s.att, &r)
		s.settle()
		if log := s.log.String(); !strings.Contains(log, "key=a") || strings.Contains(log+sensitive.Redact(cause), data) || !strings.Contains(sensitive.Reveal(cause), data) {
			t.Errorf("%s: the cause is %q, and the log:\n%s", name, cause, log)
		}
		if c.Err == nil || name == "diagnostic" && strings.Contains(c.Err.Error(), data) {
			t.Errorf("%s: the caller received %v", name, c.Err)
		}
	}
}
