package shard

import (
	"testing"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
)

// TestReplyWaitsForItsDependencies validates a conflict against a pending append while a membership change is in
// flight. The change precedes the append, so it must not release the conflict.
func TestReplyWaitsForItsDependencies(t *testing.T) {
	g := newGroup(t, 1)
	m := g.mustLead()
	if err := m.s.ChangeConf(replica.ConfChange{Change: replica.AddLearner, ID: 2}); err != nil {
		t.Fatal(err)
	}
	var order []string
	call := func(name string) *event.Call {
		return &event.Call{Commit: one("a", "k", event.Expect{Kind: event.None}, name), Done: func(c *event.Call) { order = append(order, name) }}
	}
	if err := m.s.Submit(call("append"), call("conflict")); err != nil {
		t.Fatal(err)
	}
	var writes []*replica.Write
	for range 20 {
		ws, _, err := m.s.Advance(g.now)
		if err != nil {
			t.Fatal(err)
		}
		if writes = append(writes, ws...); len(writes) == 0 {
			break
		}
		w := writes[:1] // one by one
		writes = writes[1:]
		if err := m.s.Store(w); err != nil {
			t.Fatal(err)
		}
		m.s.Wrote(w)
	}
	if len(order) != 2 || order[0] != "append" {
		t.Fatalf("answered in the order %v", order)
	}
}
