package cluster

import (
	"slices"
	"testing"
	"time"
)

// A clock is wrong when a majority of the members have another time, and the same one.
func TestWhoseClockIsWrong(t *testing.T) {
	const lost = time.Duration(-1 << 62)
	for _, c := range []struct {
		what   string
		clocks []time.Duration // that of the node that looks comes first
		wrong  []int
	}{
		{"all are right", []time.Duration{0, time.Millisecond, -300 * time.Millisecond}, nil},
		{"its own is ahead", []time.Duration{0, -time.Hour, -time.Hour}, []int{0}},
		{"another's is behind", []time.Duration{0, -time.Minute, 10 * time.Millisecond}, []int{1}},
		{"three are apart from each other", []time.Duration{0, 2 * time.Second, 4 * time.Second}, nil},
		{"the others are apart on both sides", []time.Duration{0, 2 * time.Second, -2 * time.Second}, nil},
		{"of two, nobody knows which", []time.Duration{0, time.Hour}, nil},
		{"nor when the third is lost", []time.Duration{0, time.Hour, lost}, nil},
		{"three of five agree", []time.Duration{0, time.Hour, time.Hour, lost, time.Hour}, []int{0}},
		{"two against two", []time.Duration{0, 0, time.Hour, time.Hour}, nil},
	} {
		nodes := make([]Node, len(c.clocks))
		for i, offset := range c.clocks {
			nodes[i] = Node{Self: i == 0}
			if i > 0 && offset != lost {
				nodes[i].Link = Link{Connected: true, RoundTrip: 10 * time.Millisecond, ClockOffset: offset}
			}
		}
		var wrong []int
		for i := range nodes {
			if isClockSkewed(&nodes[i], nodes) {
				wrong = append(wrong, i)
			}
		}
		if !slices.Equal(wrong, c.wrong) {
			t.Errorf("%s: wrong are %v, want %v", c.what, wrong, c.wrong)
		}
	}
}
