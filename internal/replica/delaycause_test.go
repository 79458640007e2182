package replica

import (
	"strings"
	"testing"
)

func TestDelayCause(t *testing.T) {
	for _, c := range []struct {
		conf   Conf
		leader uint64
		want   string
	}{
		{Conf{Voters: []uint64{1}}, 1, "overloaded"},
		{Conf{Voters: []uint64{1}, Learners: []uint64{2, 3}}, 0, "overloaded"},
		{Conf{Voters: []uint64{2}, Learners: []uint64{1}}, 0, "only voter"},
		{Conf{}, 0, "joining"},
		{Conf{Voters: []uint64{1, 2, 3}}, 2, "has a leader"},
		{Conf{Voters: []uint64{1, 2, 3}}, 0, "quorum"},
		{Conf{Voters: []uint64{1}, VotersOutgoing: []uint64{1, 2}}, 0, "quorum"},
	} {
		got := c.conf.DelayCause(1, c.leader)
		if !strings.Contains(got, c.want) || c.want != "quorum" && strings.Contains(got, "quorum") {
			t.Errorf("%+v with leader %d: got %q, want only the cause %q", c.conf, c.leader, got, c.want)
		}
	}
}
