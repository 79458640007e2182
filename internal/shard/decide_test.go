package shard

import (
	"testing"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
)

// TestDecidedByTermAsWellAsIndex has a leader that lost its place and has it again, and has proposed at the same index twice.
func TestDecidedByTermAsWellAsIndex(t *testing.T) {
	call := func() *task { return &task{call: &event.Call{}} }
	first, second := call(), call()
	c := &Core{}
	c.proposed.reset(0, 0)
	c.inFlight = []*proposal{{index: 9, term: 1, tasks: []*task{first}}, {index: 9, term: 3, tasks: []*task{second}}}
	c.settleProposals(replica.Entry{Index: 8, Term: 3})
	if len(c.inFlight) != 1 || errs.CodeOf(first.call.Err) != errs.NoLeader || second.call.Err != nil {
		t.Fatalf("an entry of a newer term is committed: %d in flight, the first is told %v, the second %v", len(c.inFlight), first.call.Err, second.call.Err)
	}
	c.settleProposals(replica.Entry{Index: 9, Term: 3})
	if len(c.inFlight) != 0 || second.call.Err != nil || len(c.out.Done) != 2 {
		t.Fatalf("%d in flight, the second is told %v", len(c.inFlight), second.call.Err)
	}
}

// TestRefusedEntryTakesItsAnswersAlong judges a conflict on an append whose entry the group then refuses.
func TestRefusedEntryTakesItsAnswersAlong(t *testing.T) {
	g := newGroup(t, 3)
	m := g.mustLead()
	g.until("followers that know the leader", func() bool { return g.even() })
	var told []error
	call := func(id string) *event.Call {
		return &event.Call{Commit: one("a", "k", event.Expect{Kind: event.None}, id), Done: func(c *event.Call) { told = append(told, c.Err) }}
	}
	m.s.Transfer(m.id%3 + 1) // until it has moved, nothing can be proposed
	if err := m.s.Submit(call("append"), call("conflict")); err != nil {
		t.Fatal(err)
	}
	g.step(m)
	if len(told) != 2 || errs.CodeOf(told[0]) != errs.NoLeader || errs.CodeOf(told[1]) != errs.NoLeader {
		t.Fatalf("they were told %v", told)
	}
}
