package shard

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// TestTransactionChecksEachStream checks the expected event of a later stream and of a guard, and the lookup of the
// transaction's ID, with the events in memory and in sealed segments.
func TestTransactionChecksEachStream(t *testing.T) {
	for _, segments := range []int{0, 3} {
		r := newFixture(t).open().mustServe()
		r.mustAppend(one("a", "second", event.Expect{}, "s"))
		r.mustAppend(one("a", "guard", event.Expect{}, "g"))
		r.fill("before", segments)
		transaction := func(id, second, guard string) *event.Commit {
			at := event.Expect{Kind: event.Exact, Revision: 1}
			c := one("a", "first", event.Expect{Kind: event.Exact}, id+"/0").With(one("a", "second", at, id+"/1"))
			c.Streams[1].ExpectedID, c.Streams[1].State = []byte(second), &event.State{Payload: event.Payload{Type: "S"}}
			c.Guards = []event.Append{{Topic: []byte("a"), Key: []byte("guard"), Expect: at, ExpectedID: []byte(guard)}}
			c.CommandID, c.Request = []byte(id), &[32]byte{1}
			c.Transaction = &event.Transaction{Streams: []int{1}, Results: []event.Result{{Revision: 2, Events: 1}}}
			return c
		}
		withoutEvents := func(c *event.Commit) *event.Commit {
			c.Streams, c.Transaction = nil, &event.Transaction{}
			return c
		}
		for _, c := range []*event.Commit{transaction("t", "other", "g"), transaction("t", "s", "other"), withoutEvents(transaction("t", "s", "other"))} {
			_, err := r.append(c)
			wantCode(t, err, errs.Conflict)
		}
		if o := r.mustAppend(withoutEvents(transaction("t", "s", "g"))); o.Duplicate {
			t.Fatal("a transaction that wrote nothing is remembered")
		}
		first := r.mustAppend(transaction("t", "s", "g"))
		r.fill("after", segments)
		again := r.mustAppend(withoutEvents(transaction("t", "s", "other")))
		if !again.Duplicate || again.Position != first.Position || string(again.Reply.Data) != string(first.Reply.Data) {
			t.Errorf("the retry has the outcome %+v, want that of %+v", again, first)
		}
		l, err := r.s.Load(t.Context(), event.LoadSpec{Topic: []byte("a"), Key: []byte("second"), Accept: event.SnapshotSelector{All: true}})
		if err != nil || l.Base != 2 {
			t.Errorf("the second stream is loaded as %+v, %v", l, err)
		}
		r.close()
	}
}
