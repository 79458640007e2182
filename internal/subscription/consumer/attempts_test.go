package consumer

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
)

// TestIsolation checks that a suspect event goes to an idle consumer, even if all are busy at first, and that the other
// consumers continue.
func TestIsolation(t *testing.T) {
	a, until := NewAttempts("0-x-"), time.Now()
	offer := func(offsets ...uint64) {
		for _, o := range offsets {
			e := subscription.Event{}
			e.View.Offset = o
			a.Offer(&Attempt{Event: &e, Ended: func(error) {}})
		}
	}
	took := func(consumer string, want ...uint64) (all []*Attempt) {
		t.Helper()
		due := a.isDue(consumer)
		all = a.Take(consumer, 10, until)
		var got []uint64
		for _, one := range all {
			got = append(got, one.Event.View.Offset)
		}
		if !slices.Equal(got, want) || due != (len(want) > 0) {
			t.Fatalf("%s took %v, want %v; it was due: %v", consumer, got, want, due)
		}
		return all
	}
	offer(1, 2)
	took("crashed", 1, 2)
	a.Leave("crashed", true)
	offer(1, 2)
	took("lost", 1, 2) // the first loss isolates nothing
	offer(3)
	busy := took("busy", 3)
	offer(4)
	other := took("other", 4)
	a.Leave("lost", true)
	offer(1, 2, 5)
	took("busy")     // must drain its events first
	took("other", 5) // other consumers continue
	a.Settle(busy[0].Name, nil)
	first := took("busy", 1)
	offer(6)
	took("busy")
	a.Settle(first[0].Name, nil)
	took("busy", 2)
	took("other", 6)
	a.Settle(other[0].Name, nil)
	a.Leave("busy", true)
	offer(2, 7)
	took("new", 2)
	a.Leave("new", false)
	offer(2)
	took("newer", 2)
}

// TestFramesOfConsumers checks that a response stays within frameBytes, and that a larger event is sent on its own.

func TestFramesOfConsumers(t *testing.T) {
	a := NewAttempts("0-x-")
	for i, size := range []int{frameBytes / 2, frameBytes / 4, frameBytes / 2, 3 * frameBytes, 10} {
		e := subscription.Event{Recorded: make([]byte, size)}
		e.View.Offset = uint64(i + 1)
		a.Offer(&Attempt{Event: &e, Ended: func(error) {}})
	}
	var got []int
	for len(a.Due) > 0 {
		got = append(got, len(a.Take("c", 10, time.Now())))
	}
	if fmt.Sprint(got) != "[2 1 1 1]" {
		t.Errorf("frames of %v events", got)
	}
}
