package postgres

import (
	"context"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/source"
)

// drain calls Drain and applies the batches up to the one that it returns.
func (r *replica) drain() error {
	ctx, cancel := context.WithTimeout(r.t.Context(), testTimeout)
	defer cancel()
	var last, number uint64
	var err error
	feed, drained := r.feed, make(chan struct{})
	reading, stopReading := context.WithCancel(ctx)
	go func() {
		defer close(drained)
		defer stopReading()
		number, err = feed.(source.Drainer).Drain(ctx)
	}()
	for b, err := feed.Next(reading); err == nil; b, err = feed.Next(reading) {
		r.take(b)
		last = b.Number
	}
	for <-drained; err == nil && last < number; last++ {
		b, err := feed.Next(ctx)
		must(r.t, err)
		r.take(b)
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
