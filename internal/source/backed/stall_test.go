package backed

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

func TestHangingTransactionIsRewritten(t *testing.T) {
	r := newCoreFixture(t)
	a := r.add("1", "a", none)
	r.accept(r.take())
	r.c.WriteDone(r.now, nil, false)
	r.add("2", "b", none)
	inFlight := r.accept(r.next()).Write
	r.c.WriterStalled()
	r.now = r.now.Add(maxBackoff)
	if do := r.next(); do.Acquire != 0 {
		t.Fatal("the writer was replaced during a transaction")
	}
	r.c.WriteDone(r.now, nil, false)
	r.readBack(inFlight[0], 1)

	do := r.accept(r.take())
	if got := names(do.Write); got != "a" {
		t.Fatalf("the new writer writes %q, want the append that was not read back", got)
	}
	r.c.WriteDone(r.now, nil, false)
	r.readBack(do.Write[0], 1)
	if !r.done[a] || a.Err != nil {
		t.Errorf("the append did not succeed: %v", a.Err)
	}
	r.now = r.now.Add(time.Hour)
	if do := r.next(); do.Acquire != 0 || !do.Wake.IsZero() {
		t.Errorf("the core is not idle after the repair: %+v", do)
	}
}

func TestHangingTransactionIsEndedWithoutCallers(t *testing.T) {
	r := newCoreFixture(t)
	a := r.add("1", "a", none)
	r.accept(r.take())
	r.c.WriteDone(r.now, nil, false)
	r.now = a.Deadline
	r.c.WriterStalled()
	r.next()
	if do := r.take(); len(do.Validate) > 0 {
		t.Errorf("validating %s, whose caller is gone", names(do.Validate))
	}
}

func TestLostMarksAreRewritten(t *testing.T) {
	r := newCoreFixture(t)
	r.add("1", "a", none).Deadline = r.now.Add(time.Hour)
	r.c.expiry = r.now.Add(time.Hour)
	for _, timeout := range []time.Duration{initialMarksTimeout, 2 * initialMarksTimeout, 4 * initialMarksTimeout} {
		r.now = r.now.Add(maxBackoff)
		generation := r.next().Acquire
		if generation == 0 {
			t.Fatalf("the writer was not acquired for a wait of %v", timeout)
		}
		r.epoch++
		r.c.Acquired(r.now, generation, []source.Mark{{ProducerID: 7, Epoch: r.epoch}}, nil)
		wake := r.next().Wake
		if got := wake.Sub(r.now); got != timeout {
			t.Fatalf("the core waits %v for its marks, want %v", got, timeout)
		}
		r.now = wake
		r.next()
	}
	if got := names(r.take().Validate); got != "a" {
		t.Errorf("validating %q, want a", got)
	}
}
