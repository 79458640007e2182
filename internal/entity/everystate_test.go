package entity

import (
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// A commit stores the state after each event if the kind requests it. If any state is
// missing, has the wrong type or does not fit, only the last is stored.
func TestEveryState(t *testing.T) {
	state := func(data string) event.State {
		return event.State{Version: 1, Payload: event.Payload{Type: "S", Data: []byte(data)}}
	}
	of := func(events int, earlier ...event.State) Decision {
		last := state("last")
		d := Decision{Verdict: Accepted, State: &last, EarlierStates: earlier}
		for range events {
			d.Events = append(d.Events, eventwire.AppendEvent(nil, &eventwire.Event{Type: "E"}))
		}
		return d
	}
	ends := of(2, state("1"))
	ends.Delete = true
	endsAtOnce := of(0)
	endsAtOnce.Delete = true
	other := state("2")
	other.Type = "T"
	for name, c := range map[string]struct {
		d       Decision
		every   int
		carried string
	}{
		"each":                  {d: of(3, state("1"), state("2")), carried: "1 2 last"},
		"of a single event":     {d: of(1), carried: "last"},
		"not of each":           {d: of(3, state("1")), carried: "last"},
		"one of another type":   {d: of(3, state("1"), other), carried: "last"},
		"without room":          {d: of(3, state("1"), state(string(make([]byte, 5000)))), carried: "last"},
		"of a deletion":         {d: ends, carried: "1 last gesta.deleted"},
		"of a deletion alone":   {d: endsAtOnce, carried: "gesta.deleted"},
		"every second, at most": {d: of(3, state("1"), state("2")), every: 2, carried: "last"},
	} {
		kind := kindWithSnapshotPerEvent()
		if c.every > 0 {
			kind.Snapshots = snapshotEvery(uint32(c.every))
		}
		s := newHarness(t, kind)
		s.core.cfg.Limits.CommitBytes = 5000
		s.core.Execute(&Call{Request: Request{Kind: "k", Key: "a", Command: "C"}, Received: s.now})
		s.settle()
		if s.tasks[0].EveryState != (c.every == 0) {
			t.Errorf("%s: the task has %v", name, s.tasks[0].EveryState)
		}
		r := &Result{TaskID: s.tasks[0].ID, Kept: !c.d.Delete, Revision: uint64(len(c.d.Events)), Decisions: []Decision{c.d}}
		s.core.Result(s.att, r)
		commits := s.core.Take().Commits
		if len(commits) != 1 {
			t.Fatalf("%s: %d commits", name, len(commits))
		}
		var carried []string
		for _, s := range append(slices.Clone(commits[0].Commit.Streams[0].EarlierStates), *commits[0].Commit.Streams[0].State) {
			if s.Data == nil {
				s.Data = []byte(s.Type)
			}
			carried = append(carried, string(s.Data))
		}
		if got := fmt.Sprint(carried); got != "["+c.carried+"]" {
			t.Errorf("%s: the commit has states %s, want %s", name, got, c.carried)
		}
		if size := commits[0].Commit.Bytes; size > 5000 || size < commits[0].Commit.Streams[0].EarlierStatesBytes() {
			t.Errorf("%s: the commit counts as %d bytes", name, size)
		}
	}
}
