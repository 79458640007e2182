package shard

import (
	"strconv"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Options.Leads reports the start and end of leadership, and an append bound to one term is rejected in any other.
func TestLeadershipIsReported(t *testing.T) {
	r, heard := newFixture(t), make(chan uint64, 8)
	r.o.OnLeadership = func(_ *Shard, term uint64) { heard <- term }
	r.open().mustServe()
	term := <-heard
	if st := r.s.Status(); term == 0 || term != st.Term {
		t.Fatalf("Leads reported term %d, want %d", term, st.Term)
	}
	ended := &event.FencingToken{Term: term}
	ended.Revoke()
	for i, c := range []struct {
		tenure *event.FencingToken
		code   errs.Code
	}{{&event.FencingToken{Term: term}, ""}, {&event.FencingToken{Term: term - 1}, errs.NoLeader}, {ended, errs.NoLeader}, {nil, ""}} {
		got := make(chan *event.Call, 1)
		commit := one("orders", "a", event.Expect{}, strconv.Itoa(i))
		r.s.Submit([]*event.Call{{Commit: commit, FencingToken: c.tenure, Done: func(c *event.Call) { got <- c }}})
		if call := <-got; errs.CodeOf(call.Err) != c.code {
			t.Errorf("an append for %+v ended with %v, want %q", c.tenure, call.Err, c.code)
		}
	}
	r.close()
	if term := <-heard; term != 0 {
		t.Errorf("after Close, Leads reported term %d", term)
	}
}
