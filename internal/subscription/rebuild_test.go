package subscription

import (
	"math"
	"testing"

	"github.com/gesta-db/gesta/api/position"
)

func TestBehind(t *testing.T) {
	at := func(offset, reached uint64, held ...string) []byte {
		c := Checkpoint{Position: position.Position{Shard: 1, History: 1, Offset: offset}, Reached: reached, Holds: map[HoldKey]Hold{}}
		for _, key := range held {
			c.Holds[HoldKey{Topic: "orders", Key: key}] = Hold{Revision: 1, Offset: 1}
		}
		return c.Encode()
	}
	for _, c := range []struct {
		live, rebuilt []byte
		want          uint64
	}{
		{nil, nil, 0},
		{at(7, 7), nil, 7},
		{at(7, 7), at(5, 5), 2},
		{at(7, 7), at(9, 9), 0},
		{at(0, 7), at(5, 5), 2}, // rewound, but the table still has all events
		{at(7, 7), at(9, 9, "a"), math.MaxUint64},
		{at(7, 7, "a"), at(9, 9, "a"), 0},
	} {
		if got, err := Behind(c.live, c.rebuilt); err != nil || got != c.want {
			t.Errorf("%s, %s: %d %v", c.live, c.rebuilt, got, err)
		}
	}
}
