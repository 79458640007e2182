package entity

import (
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// A scan of consecutive revisions folds each event once. Another handler does not reuse those results.
func TestScanContinuesFromPreviousResult(t *testing.T) {
	kind := &gestav1.EntityKind{State: &gestav1.StateType{Name: "S", Version: 1}}
	s := newHarness(t, kind)
	e := eventwire.AppendEvent(nil, &eventwire.Event{ID: "e", Type: "E"})
	send := func(revision uint64) *Call {
		for uint64(len(s.events)) < revision {
			s.events = append(s.events, eventwire.AppendRecorded(nil, e, 1, uint64(len(s.events))+1, []byte("k"), nil, 0))
		}
		c := &Call{Request: Request{Kind: "k", Key: "a"}, Received: s.now, Deadline: s.now.Add(time.Minute)}
		s.core.Fold(c, revision)
		s.settle()
		return c
	}
	state := stateOf(1)
	for revision := uint64(1); revision < 5; revision++ {
		c := send(revision)
		if len(s.tasks) != 1 || len(s.tasks[0].Events) != 1 || s.tasks[0].CarriedAt != revision-1 {
			t.Fatalf("at %d: %+v", revision, s.tasks)
		}
		if s.respondWithState(state); c.Err != nil || c.Outcome.State != state || c.Outcome.Revision != revision {
			t.Fatalf("at %d: %+v %v", revision, c.Outcome, c.Err)
		}
	}
	if c := send(4); len(s.tasks) != 0 || c.Outcome.State != state || c.Outcome.Revision != 4 {
		t.Fatalf("repeated read: %+v %+v %v", s.tasks, c.Outcome, c.Err)
	}
	s.core.Detach(s.att, "it goes")
	s.att = s.attach(kind)
	if send(4); len(s.tasks) != 1 || len(s.tasks[0].Events) != 4 || s.tasks[0].Carried != nil {
		t.Fatalf("a new process reused another's result: %+v", s.tasks)
	}
}

func TestFoldCacheIsBounded(t *testing.T) {
	var c foldCache
	large := stateOf(1)
	large.Data = make([]byte, maxFoldCacheBytes/10)
	for i := range 3 * maxFoldCacheEntries {
		m := c.get(nil, strconv.Itoa(i))
		m.record(1, true, false)
		if i < maxFoldCacheEntries {
			m.last.state = large
		}
		if c.updateSize(m); i%3 == 0 {
			c.reset(m, nil)
			c.updateSize(m)
		}
		if len(c.entries) > maxFoldCacheEntries || c.bytes > maxFoldCacheBytes || len(c.order) != len(c.entries) {
			t.Fatalf("%d entries (%d in the eviction order) with %d bytes", len(c.entries), len(c.order), c.bytes)
		}
	}
	sum := 0
	for _, m := range c.entries {
		sum += m.size
	}
	if sum != c.bytes {
		t.Errorf("the entries have %d bytes, but the cache counts %d", sum, c.bytes)
	}
}
