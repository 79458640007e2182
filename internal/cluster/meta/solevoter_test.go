package meta

import (
	"testing"

	"github.com/gesta-db/gesta/internal/replica"
)

// An outgoing voter can still lead, and commit changes that the only remaining voter has not applied.
func TestNoSoleVoterInJointConfiguration(t *testing.T) {
	for _, outgoing := range [][]uint64{nil, {1, 2}} {
		m := &Meta{raftNode: &raftNode{}}
		m.o.Replica = 1
		m.status.Store(&Status{Conf: replica.Conf{Voters: []uint64{1}, VotersOutgoing: outgoing}})
		if got, want := m.IsSoleVoter(), outgoing == nil; got != want {
			t.Errorf("with the outgoing voters %v, IsSoleVoter() = %t, want %t", outgoing, got, want)
		}
	}
}
