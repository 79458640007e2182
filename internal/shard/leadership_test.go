package shard

import (
	"strconv"
	"testing"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Whoever works beside the leader hears from when to when it leads, and writes in no other term.
func TestWhoListensHearsWhatIsLed(t *testing.T) {
	r, heard := newRig(t), make(chan uint64, 8)
	r.o.Leads = func(_ *Shard, term uint64) { heard <- term }
	r.open().mustServe()
	term := <-heard
	if st := r.s.Status(); term == 0 || term != st.Term {
		t.Fatalf("it heard of term %d, and the replica leads in %d", term, st.Term)
	}
	ended := &event.Tenure{Term: term}
	ended.End()
	for i, c := range []struct {
		tenure *event.Tenure
		code   errs.Code
	}{{&event.Tenure{Term: term}, ""}, {&event.Tenure{Term: term - 1}, errs.NoLeader}, {ended, errs.NoLeader}, {nil, ""}} {
		got := make(chan *event.Call, 1)
		commit := one("orders", "a", event.Expect{}, strconv.Itoa(i))
		r.s.Submit([]*event.Call{{Commit: commit, Tenure: c.tenure, Done: func(c *event.Call) { got <- c }}})
		if call := <-got; errs.CodeOf(call.Err) != c.code {
			t.Errorf("an append for %+v ended with %v, want %q", c.tenure, call.Err, c.code)
		}
	}
	r.close()
	if term := <-heard; term != 0 {
		t.Errorf("after the end it heard of term %d", term)
	}
}
