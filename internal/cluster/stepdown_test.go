package cluster

import (
	"slices"
	"testing"
	"time"
)

// A clock is skewed if a majority of the members agree on a different time.
func TestClockSkew(t *testing.T) {
	const lost = time.Duration(-1 << 62)
	for _, c := range []struct {
		what   string
		clocks []time.Duration // the observing node's clock comes first
		wrong  []int
	}{
		{"all agree", []time.Duration{0, time.Millisecond, -300 * time.Millisecond}, nil},
		{"own clock is ahead", []time.Duration{0, -time.Hour, -time.Hour}, []int{0}},
		{"another clock is behind", []time.Duration{0, -time.Minute, 10 * time.Millisecond}, []int{1}},
		{"all three differ", []time.Duration{0, 2 * time.Second, 4 * time.Second}, nil},
		{"the others differ in opposite directions", []time.Duration{0, 2 * time.Second, -2 * time.Second}, nil},
		{"two nodes have no majority", []time.Duration{0, time.Hour}, nil},
		{"no majority with the third node lost", []time.Duration{0, time.Hour, lost}, nil},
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
			t.Errorf("%s: skewed = %v, want %v", c.what, wrong, c.wrong)
		}
	}
}
