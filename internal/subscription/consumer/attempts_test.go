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
			a.Offer(&Attempt{Event: &e, OnDone: func(error) {}})
		}
	}
	elapsed := func(consumer string, want ...uint64) (all []*Attempt) {
		t.Helper()
		due := a.hasAvailable(consumer)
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
	elapsed("crashed", 1, 2)
	a.Leave("crashed", true)
	offer(1, 2)
	elapsed("lost", 1, 2) // the first loss isolates nothing
	offer(3)
	busy := elapsed("busy", 3)
	offer(4)
	other := elapsed("other", 4)
	a.Leave("lost", true)
	offer(1, 2, 5)
	elapsed("busy")     // must drain its events first
	elapsed("other", 5) // other consumers continue
	a.Settle(busy[0].Name, nil)
	first := elapsed("busy", 1)
	offer(6)
	elapsed("busy")
	a.Settle(first[0].Name, nil)
	elapsed("busy", 2)
	elapsed("other", 6)
	a.Settle(other[0].Name, nil)
	a.Leave("busy", true)
	offer(2, 7)
	elapsed("new", 2)
	a.Leave("new", false)
	offer(2)
	elapsed("newer", 2)
}

// TestConsumerFrameSizeLimit checks that a response stays within frameBytes, and that a larger event is sent on its own.

func TestConsumerFrameSizeLimit(t *testing.T) {
	a := NewAttempts("0-x-")
	for i, size := range []int{frameBytes / 2, frameBytes / 4, frameBytes / 2, 3 * frameBytes, 10} {
		e := subscription.Event{Recorded: make([]byte, size)}
		e.View.Offset = uint64(i + 1)
		a.Offer(&Attempt{Event: &e, OnDone: func(error) {}})
	}
	var got []int
	for len(a.Queued) > 0 {
		got = append(got, len(a.Take("c", 10, time.Now())))
	}
	if fmt.Sprint(got) != "[2 1 1 1]" {
		t.Errorf("frames of %v events", got)
	}
}
