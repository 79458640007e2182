package shard

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
)

// TestProposalsCompleteByTermAndIndex simulates a leader that was deposed and re-elected, and has proposed twice at the
// same index.
func TestProposalsCompleteByTermAndIndex(t *testing.T) {
	call := func() *task { return &task{call: &event.Call{}} }
	first, second := call(), call()
	c := &Core{}
	c.proposed.reset(0, 0)
	c.inFlight = []*proposal{{index: 9, term: 1, tasks: []*task{first}}, {index: 9, term: 3, tasks: []*task{second}}}
	c.completeProposals(replica.Entry{Index: 8, Term: 3})
	if len(c.inFlight) != 1 || errs.CodeOf(first.call.Err) != errs.NoLeader || second.call.Err != nil {
		t.Fatalf("after a newer term committed: %d in flight, first error %v, second %v", len(c.inFlight), first.call.Err, second.call.Err)
	}
	c.completeProposals(replica.Entry{Index: 9, Term: 3})
	if len(c.inFlight) != 0 || second.call.Err != nil || len(c.out.Done) != 2 {
		t.Fatalf("%d in flight, second error %v", len(c.inFlight), second.call.Err)
	}
}

// TestRejectedEntryFailsItsReplies validates a conflict against an append whose entry Raft then rejects.
func TestRejectedEntryFailsItsReplies(t *testing.T) {
	g := newGroup(t, 3)
	m := g.mustLead()
	g.until("followers that know the leader", func() bool { return g.inSync() })
	var reported []error
	call := func(id string) *event.Call {
		return &event.Call{Commit: one("a", "k", event.Expect{Kind: event.None}, id), Done: func(c *event.Call) { reported = append(reported, c.Err) }}
	}
	m.s.Transfer(m.id%3 + 1) // nothing can be proposed during the transfer
	if err := m.s.Submit(call("append"), call("conflict")); err != nil {
		t.Fatal(err)
	}
	g.step(m)
	if len(reported) != 2 || errs.CodeOf(reported[0]) != errs.NoLeader || errs.CodeOf(reported[1]) != errs.NoLeader {
		t.Fatalf("errors = %v", reported)
	}
}
