package sqlsink

import (
	"context"
	"iter"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

var _ subscription.RowMatcher = (*Sink[Conn])(nil)

const (
	// maxMatchedRows limits the rows that UnmatchedRows examines. It exceeds the number of events in a batch.
	maxMatchedRows = 100_000
	// matchBatchSize is the number of keys per call of KeyReader.Find.
	matchBatchSize = 1000
)

// UnmatchedRows returns how many of up to maxMatchedRows rows have a key that is not that of any of the events. The
// database compares the keys, so their types and formats do not matter.
func (s *Sink[C]) UnmatchedRows(ctx context.Context, events iter.Seq2[[]subscription.Event, error]) (int, error) {
	unmatched := map[string]bool{}
	err := s.WithConn(ctx, func(c C) error {
		table, err := s.dialect.ReadKeys(ctx, c)
		if err != nil || table == nil {
			return err
		}
		rows, err := table.List(ctx, maxMatchedRows)
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, row := range rows {
			unmatched[Name(row)] = true
		}
		encode := table.KeyEncoder(s.plan.KeyNames())
		for batch, err := range events {
			if err != nil {
				return err
			}
			keys, err := s.plan.keysOf(batch, encode)
			if err != nil {
				return err
			}
			for part := range slices.Chunk(distinct(keys), matchBatchSize) {
				if rows, err = table.Find(ctx, part); err != nil {
					return err
				}
				for _, row := range rows {
					delete(unmatched, Name(row))
				}
				if len(unmatched) == 0 {
					return nil
				}
			}
		}
		return nil
	})
	return len(unmatched), err
}

// keysOf returns the canonical row keys of the events that have a valid one.
func (p *Plan) keysOf(events []subscription.Event, encode func(int, filter.Result) (string, error)) (keys [][]string, _ error) {
	m := mapping{Plan: p}
next:
	for i := range events {
		m.setEvent(&events[i])
		key := make([]string, len(p.Keys))
		for k, c := range p.Keys {
			value, err := c.value.of(&m)
			if errs.AsPanic(err) != nil {
				return nil, err
			}
			if err != nil || value.Kind <= filter.Null {
				continue next
			}
			if key[k], err = encode(k, value); err != nil {
				continue next
			}
		}
		keys = append(keys, key)
	}
	return keys, nil
}
