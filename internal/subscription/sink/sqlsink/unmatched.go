package sqlsink

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

var _ subscription.RowMatcher = (*Sink[Session])(nil)

const (
	// maxMatchedRows limits the rows that UnmatchedRows examines. It exceeds the number of events in a batch.
	maxMatchedRows = 100_000
	// matchBatchSize is the number of keys per call of Writer.Find.
	matchBatchSize = 1000
)

// UnmatchedRows returns how many of up to maxMatchedRows rows have a key that is not that of any of the events. The
// database compares the keys, so their types and formats do not matter.
func (s *Sink[S]) UnmatchedRows(ctx context.Context, events iter.Seq2[[]subscription.Event, error]) (int, error) {
	unmatched := map[string]bool{}
	err := s.WithConn(ctx, func(c S) error {
		t, err := s.describe(ctx, c)
		if err != nil || !t.Exists {
			return err
		}
		if err := c.BeginSnapshot(ctx); err != nil {
			return err
		}
		r := NewRows(s.plan, t, nil)
		table, err := s.dialect.Writer(ctx, c, r)
		if err != nil {
			return err
		}
		rows, err := c.Select(ctx, fmt.Sprint(r.SelectKeys(), "limit ", maxMatchedRows))
		if err != nil || len(rows) == 0 {
			return err
		}
		for _, row := range rows {
			unmatched[MapKey(row)] = true
		}
		encode := encoderOf(table, r.Keys)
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
					delete(unmatched, MapKey(row))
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

// keysOf returns the canonical keys of the events' rows, as far as they are valid.
func (p *Plan) keysOf(events []subscription.Event, encode keyEncoder) (keys [][]string, _ error) {
	m := mapping{Plan: p}
	for i := range events {
		m.setEvent(&events[i])
		for err := range m.rows() {
			var values []filter.Result
			if err == nil {
				values, err = m.key(p.Keys)
			}
			if errs.AsPanic(err) != nil {
				return nil, err
			}
			if key, ok := encodeKey(values, encode); err == nil && ok {
				keys = append(keys, key)
			}
		}
	}
	return keys, nil
}

// rows sets the scope to each row of the current event in turn. It yields an error if the event's list is invalid.
func (m *mapping) rows() iter.Seq[error] {
	return func(yield func(error) bool) {
		if m.split == nil {
			yield(nil)
			return
		}
		list, err := m.items()
		if err != nil {
			yield(err)
			return
		}
		for range m.split.list.Items(&m.scope, list) {
			if !yield(nil) {
				return
			}
		}
	}
}
