package cluster

import (
	"reflect"
	"testing"

	"github.com/gesta-db/gesta/internal/replica"
)

// A departing voter and its replacement change in one step. If the old voter were already lost, a group that counted
// both would lose its quorum with the next failure.
func TestVotersAreSwappedInOneStep(t *testing.T) {
	const last = 5000
	voter := func(id uint64, active bool) replica.Member {
		return replica.Member{ID: id, Active: active, Match: last}
	}
	learner := replica.Member{ID: 4, Active: true, Match: last, Learner: true}
	add, remove := replica.ConfChange{Change: replica.AddVoter, ID: 4}, replica.ConfChange{Change: replica.Remove, ID: 2}
	for _, c := range []struct {
		what    string
		members []replica.Member
		wanted  []uint64
		want    []replica.ConfChange
	}{
		{"lost voter is removed", []replica.Member{voter(1, true), voter(2, false), voter(3, true), learner}, []uint64{1, 3, 4}, []replica.ConfChange{add, remove}},
		{"moved voter is removed", []replica.Member{voter(1, true), voter(2, true), voter(3, true), learner}, []uint64{1, 3, 4}, []replica.ConfChange{add, remove}},
		{"the leader stays until another leads", []replica.Member{voter(1, true), voter(2, true), voter(3, true), learner}, []uint64{2, 3, 4}, []replica.ConfChange{add}},
		{"needed voters stay", []replica.Member{voter(1, true), voter(2, true), voter(3, false), voter(5, false), voter(6, true), learner}, []uint64{3, 4, 5}, []replica.ConfChange{add}},
	} {
		g := Group{Self: 1, CatchUpIndex: last, Members: c.members}
		if got := g.Next(c.wanted, len(c.wanted)); !reflect.DeepEqual(got.Changes, c.want) || got.Transfer != 0 {
			t.Errorf("%s: %+v, want %+v", c.what, got, c.want)
		}
	}
}

// An active voter stays until its replacement votes, even while the replacement is silent. A lost voter is removed at
// once.
func TestVotersWaitForTheirReplacement(t *testing.T) {
	for _, reachable := range []bool{true, false} {
		g := Group{Self: 1, CatchUpIndex: 5000, Members: []replica.Member{
			{ID: 1, Active: true, Match: 5000}, {ID: 2, Active: true, Match: 5000}, {ID: 3, Active: reachable, Match: 5000}, {ID: 4, Learner: true, Match: 10},
		}}
		got := g.Next([]uint64{1, 2, 4}, 3).Changes
		if reachable && len(got) > 0 || !reachable && !reflect.DeepEqual(got, []replica.ConfChange{{Change: replica.Remove, ID: 3}}) {
			t.Errorf("old voter reachable = %v: changes = %+v", reachable, got)
		}
	}
}

// Voters without a replacement are removed together, once the remaining voters are caught up and one of them leads.
func TestShardShrinksInOneStep(t *testing.T) {
	const last = 5000
	voter := func(id, match uint64, active bool) replica.Member {
		return replica.Member{ID: id, Active: active, Match: match}
	}
	out := func(ids ...uint64) (s Step) {
		for _, id := range ids {
			s.Changes = append(s.Changes, replica.ConfChange{Change: replica.Remove, ID: id})
		}
		return s
	}
	for _, c := range []struct {
		what    string
		members []replica.Member
		wanted  []uint64
		want    Step
	}{
		{"the leader stays", []replica.Member{voter(1, last, true), voter(2, last, true), voter(3, last, false)}, []uint64{1}, out(2, 3)},
		{"the leader is removed", []replica.Member{voter(1, last, true), voter(2, last, true), voter(3, last, true)}, []uint64{3}, Step{Transfer: 3}},
		{"remaining voter is behind", []replica.Member{voter(1, last, true), voter(2, last, true), voter(3, 10, true)}, []uint64{3}, Step{}},
		{"remaining voter is lost", []replica.Member{voter(1, last, true), voter(2, last, true), voter(3, last, false)}, []uint64{3}, Step{}},
		{"five become three", []replica.Member{voter(1, last, true), voter(2, last, true), voter(3, 10, true), voter(4, last, true), voter(5, last, true)}, []uint64{1, 2, 3}, out(4, 5)},
	} {
		g := Group{Self: 1, CatchUpIndex: last, Members: c.members}
		if got := g.Next(c.wanted, len(c.wanted)); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", c.what, got, c.want)
		}
	}
}
