package entity

import (
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// TestReceiptIsCommittedWithDecision checks that a receipt is the last stream of its command's commit, and that only a
// conflict on the entity's own stream leads to a new decision.
func TestReceiptIsCommittedWithDecision(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	receipt := &event.Receipt{Key: "pair", Expected: 3, ID: "r", Data: []byte("{}")}
	send := func() *Call {
		c := &Call{Request: Request{Kind: "k", Key: "a", Command: "C", ID: "c"}, Received: s.now, Receipt: receipt}
		s.core.Execute(c)
		s.settle()
		return c
	}
	// commit accepts the pending command, and completes its commit with a conflict on a topic, if there is one.
	commit := func(conflictOn string) {
		t.Helper()
		if len(s.tasks) != 1 {
			t.Fatalf("the handler has %d tasks, want 1", len(s.tasks))
		}
		accepted := Decision{Verdict: Accepted, Events: [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: "T"})}}
		s.core.Result(s.att, &Result{TaskID: s.tasks[0].ID, Decisions: []Decision{accepted}})
		s.core.Grant(s.att, 1)
		s.tasks = nil
		call := s.core.Take().Commits[0]
		streams, r := call.Commit.Streams, call.Commit.Receipt()
		if len(streams) != 2 || streams[0].Expect != (event.Expect{Kind: event.Exact}) || r == nil || r.Key != "pair" || r.Expected != 3 {
			t.Fatalf("the commit has the streams %+v", streams)
		}
		call.Outcome = event.Outcome{Streams: []event.StreamOutcome{{LastOffset: 7}, {LastOffset: 8}}, Position: position.Position{Offset: 8}}
		if conflictOn != "" {
			call.Err = errs.New(errs.Conflict, "conflict").With("topic", conflictOn)
		}
		s.core.Committed(call)
		s.settle()
	}
	c := send()
	commit("k")
	commit(event.Inbox)
	if !event.IsReceiptConflict(c.Err) || len(s.tasks) > 0 {
		t.Fatalf("got %v and %d new tasks, want a receipt conflict and none", c.Err, len(s.tasks))
	}
	c = send()
	if commit(""); c.Err != nil || c.Outcome.Events != 1 || c.Outcome.Position.Offset != 7 {
		t.Errorf("got %+v, %v; want the position of the entity's event", c.Outcome, c.Err)
	}
}
