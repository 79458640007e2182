package entity

import (
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
)

// A new stream starts above the revisions of the topic's deleted streams. The handler's session has the revision that was
// expected instead, so bringing it up to date would fold the event a second time.
func TestStreamStartingAboveRevisionOne(t *testing.T) {
	s := newHarness(t, &gestav1.EntityKind{})
	c := s.send("a")
	d := decisionWithActions()
	d.Verdict = Accepted
	s.core.Result(s.att, &Result{TaskID: s.tasks[0].ID, Decisions: []Decision{d}, Kept: true, Revision: 1})
	call := s.core.Take().Commits[0]
	call.Outcome.Streams = []event.StreamOutcome{{FirstRevision: 8, LastRevision: 8}}
	s.core.Committed(call)
	s.settle()
	if c.Err != nil || c.Outcome.Revision != 8 || len(s.evicts) != 1 {
		t.Errorf("got revision %d, the error %v and %d evictions; want revision 8 and the end of the session", c.Outcome.Revision, c.Err, len(s.evicts))
	}
}
