package replica

import (
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/seglog"
)

// TestJoinRecoveredGroup adds replicas to a group that was recovered with Alone during a joint configuration. The log
// does not record that the other voters are gone.
func TestJoinRecoveredGroup(t *testing.T) {
	one, two, three := newMember(t, 1, 1, 2, 3), newMember(t, 2, 1, 2, 3), newMember(t, 3, 1, 2, 3)
	one.elect(one, two, three)
	one.change(ConfChange{Remove, 3})
	settle(one, three)
	if len(one.r.Conf().VotersOutgoing) == 0 {
		t.Fatal("the group is not in a joint configuration")
	}
	if err := one.disk.Close(); err != nil {
		t.Fatal(err)
	}
	if err := ForceSingleMember(seglog.Options{FS: one.fs, Dir: "log", Shard: 1, SegmentBytes: 4 << 10}, 1); err != nil {
		t.Fatal(err)
	}
	one.open()
	one.elect(one)

	four := newMember(t, 4, 1, 2, 3) // the group's initial voters
	for _, step := range []struct {
		change           Change
		voters, learners []uint64
	}{{AddLearner, []uint64{1}, []uint64{4}}, {AddVoter, []uint64{1, 4}, nil}} {
		one.change(ConfChange{step.change, 4})
		for range 20 {
			one.r.Tick()
			settle(one, four)
		}
		for _, m := range []*member{one, four} {
			if c := m.r.Conf(); !slices.Equal(c.Voters, step.voters) || !slices.Equal(c.Learners, step.learners) || len(c.VotersOutgoing) > 0 {
				t.Errorf("after change %d member %d knows %+v", step.change, m.id, c)
			}
		}
	}
}
