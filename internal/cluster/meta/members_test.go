package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A shard placed on a node during its removal check blocks the removal. A placement after the removal is rejected.
func TestPlacementRacesWithRemoval(t *testing.T) {
	s := newState()
	s.Feature = MaxFeatureLevel
	s.Members = map[string]Member{"a": {Node: "a", Replica: 1}, "b": {Node: "b", Replica: 2}}
	place := func(number uint32) error {
		return s.putShard(&Shard{Number: number, Replicas: []uint64{1}, Initial: []uint64{1}}, 8, nil)
	}
	if err := place(1); err != nil {
		t.Fatal(err)
	}
	checked := []uint32{0, 1}
	if err := place(2); err != nil {
		t.Fatal(err)
	}
	if err := s.removeMember(&removal{Node: "a", Replica: 1, Checked: checked}); errs.CodeOf(err) != errs.Busy || s.Members["a"].Replica != 1 {
		t.Errorf("removing a node with an unchecked shard: %v", err)
	}
	removed := removal{Node: "a", Replica: 1, Checked: append(checked, 2), Placements: map[uint32][]uint64{2: {1, 2, 3}}}
	s.Removed = map[uint64]string{3: "c"}
	if err := s.removeMember(&removed); errs.CodeOf(err) != errs.Busy {
		t.Errorf("removing a node that a shard has come to depend on: %v", err)
	}
	s.Removed[2] = "b"
	if err := s.removeMember(&removed); err != nil {
		t.Fatal(err)
	}
	if err := place(3); errs.CodeOf(err) != errs.Conflict || len(s.Shards) != 2 {
		t.Errorf("placing a shard on a removed node: %v", err)
	}
}

// The last requested replication factor wins, and a placement computed for another factor is rejected.
func TestReplicationFactorChange(t *testing.T) {
	s := newState()
	s.Feature = MaxFeatureLevel
	all, one := []uint64{1, 2, 3}, []uint64{1}
	if err := s.putShard(&Shard{Number: 1, Factor: 3, Replicas: all, Initial: all}, 8, nil); err != nil {
		t.Fatal(err)
	}
	if err := s.replicateShard(&Shard{Number: 2, Factor: 1, Replicas: one}, all); errs.CodeOf(err) != errs.NotFound {
		t.Errorf("no such shard: %v", err)
	}
	if err := s.replicateShard(&Shard{Number: 1, Factor: 1, Replicas: one}, []uint64{1, 2}); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("based on another placement: %v", err)
	}
	s.Removed = map[uint64]string{3: "n3"}
	if err := s.replicateShard(&Shard{Number: 1, Factor: 1, Replicas: []uint64{3}}, all); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("shrinking to a removed node: %v", err)
	}
	before := s.Shards
	if err := s.replicateShard(&Shard{Number: 1, Factor: 1, Replicas: one}, all); err != nil || s.Shards[1].Factor != 1 || len(s.Shards[1].Replicas) != 1 || len(s.Shards[1].Initial) != 3 {
		t.Errorf("%+v %v", s.Shards[1], err)
	}
	if before[1].Factor != 3 {
		t.Error("the previous state was modified")
	}
	if err := s.putShard(&Shard{Number: 1, Factor: 3, Replicas: all}, 0, one); errs.CodeOf(err) != errs.Conflict {
		t.Errorf("placement for the previous factor: %v", err)
	}
}
