package retention

import (
	"fmt"
	"testing"
	"time"
)

// TestRoundsOfManySegments counts the index blocks that the worker reads. After the first round, it must not query
// every segment again.
func TestRoundsOfManySegments(t *testing.T) {
	x := newFixture(t)
	for i := range 300 {
		x.put("beats", fmt.Sprint(i), fmt.Sprint(i), 3000, nil)
	}
	x.put("other", "a", "1", 10, nil)
	x.w.Rules["beats"] = Policy{Events: 1 << 30, Newest: true, ForcedAt: x.clock.Now()}
	for range 3 {
		x.round(2 * time.Minute)
	}
	blocks := func() uint64 {
		m := x.s.Index()
		return m.BlockHits + m.BlockMisses
	}
	was, segments := blocks(), uint64(x.s.Status().Segments)
	x.round(time.Second)
	if n := blocks() - was; segments < 20 || n >= segments {
		t.Errorf("a round reads %d blocks of the index of %d segments", n, segments)
	}
}
