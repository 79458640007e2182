package postgres

import (
	"context"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
)

// drain calls Drain and applies the batches up to the one that it returns.
func (r *replica) drain() error { return r.drainInto(r.take) }

// drainInto calls Drain and passes the batches up to the one that it returns to take.
func (j *fakeLog) drainInto(take func(source.Batch)) error {
	ctx, cancel := context.WithTimeout(j.t.Context(), testTimeout)
	defer cancel()
	var number uint64
	var err error
	feed, drained := j.feed, make(chan struct{})
	reading, stopReading := context.WithCancel(ctx)
	go func() {
		defer close(drained)
		defer stopReading()
		number, err = feed.(source.Drainer).Drain(ctx)
	}()
	for b, err := feed.Next(reading); err == nil; b, err = feed.Next(reading) {
		take(b)
	}
	for <-drained; err == nil && j.last < number; {
		b, err := feed.Next(ctx)
		must(j.t, err)
		take(b)
	}
	return err
}

func TestDrainIncludesPendingSnapshot(t *testing.T) {
	r := newReplica(t, narrowItems)
	for _, migration := range []string{
		"alter table items alter n type int using n * 100",
		"alter table items rename to away; update away set n = 0; alter table away rename to items",
	} {
		run(t, r.sql, migration)
		if err := r.drain(); !errors.Is(err, source.ErrReopen) {
			t.Fatalf("got %v, want a request to reopen the feed", err)
		}
		r.close()
		must(t, r.open())
		must(t, r.drain())
		r.expectEqual()
	}
}
