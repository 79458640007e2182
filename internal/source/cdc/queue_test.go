package cdc

import (
	"testing"

	"github.com/gesta-db/gesta/internal/source"
)

// Snapshot batches have no stream position. Confirming them together with a batch that has one must not hide that
// position.
func TestConfirmKeepsPositionOfEarlierBatch(t *testing.T) {
	q := NewQueue()
	for _, upTo := range []uint64{7, 0} {
		if _, err := q.Put(t.Context(), source.Batch{}, upTo); err != nil {
			t.Fatal(err)
		}
	}
	if upTo := q.Confirm(2); upTo != 7 {
		t.Errorf("position = %d, want 7", upTo)
	}
}

// Several callers wait concurrently, each for its own batch to be committed.
func TestAllWaitersAreNotified(t *testing.T) {
	q, done := NewQueue(), make(chan error)
	for range 5 {
		go func() { done <- q.PutAndWait(t.Context(), source.Batch{}) }()
	}
	for range 5 {
		b, err := q.Take(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		q.Confirm(b.Number)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}

// Several producers wait concurrently for space in the queue.
func TestAllProducersAreUnblocked(t *testing.T) {
	q, done := NewQueue(), make(chan error)
	large := source.Batch{Events: []source.Event{{Data: make([]byte, maxQueuedBytes)}}}
	const putting = 5
	for range putting {
		go func() {
			_, err := q.Put(t.Context(), large, 0)
			done <- err
		}()
	}
	for range putting {
		if _, err := q.Take(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	for range putting {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	}
}
