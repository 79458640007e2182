package verify

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// lookupKeys is the maximum number of keys in one lookup.
const lookupKeys = 500

// version is what one side holds for a key. It is zero if there is no such row. The count can exceed 1 if the table, or
// only its copy, has no key.
type version struct{ sum, count uint64 }

// candidate is a row that may differ.
type candidate struct {
	id  uint64
	key []tabledef.Value
	// current holds each side's version from the last read, and previous from the read before.
	current, previous [2]version
	// stable counts the consecutive rounds in which the sides differed and neither changed.
	stable int
	// hot is set once the row has changed in the source.
	hot bool
	// columns, if not nil, receives the column hashes of each side.
	columns *[2][]uint64
}

// batch holds candidates of one table, sorted by key.
type batch struct {
	t    *table
	rows []*candidate
	size int // estimated memory
	// byScan selects reading the candidates with a scan instead of by key.
	byScan bool
	// vanished holds the candidates that a lookup found on neither side.
	vanished []*candidate
	// sampled holds the source's versions of hot rows during the current round.
	sampled map[*candidate][]version
}

func newBatch(t *table, rows map[uint64]*unmatched) *batch {
	b := &batch{t: t, byScan: !t.hasKey()}
	for id, u := range rows {
		b.rows = append(b.rows, &candidate{id: id, key: u.key})
		b.size += keySize(u.key)
	}
	slices.SortFunc(b.rows, func(x, y *candidate) int { return slices.CompareFunc(x.key, y.key, compareValues) })
	return b
}

// compareValues orders values by length first, which sorts positive integers numerically.
func compareValues(a, b tabledef.Value) int {
	return cmp.Or(cmp.Compare(len(a), len(b)), bytes.Compare(a, b))
}

// refresh reads the current versions of all candidates from one side. If a lookup fails, it scans instead, because the
// key of a row in the target may not even be valid in the source.
func (b *batch) refresh(ctx context.Context, side int) error {
	versions, err := b.versions(ctx, side, b.rows, b.byScan)
	if err != nil && !b.byScan {
		versions, err = b.versions(ctx, side, b.rows, true)
	}
	if err != nil {
		return err
	}
	for i, c := range b.rows {
		c.previous[side], c.current[side] = c.current[side], versions[i]
	}
	return nil
}

// versions returns one side's version of each of the given candidates.
func (b *batch) versions(ctx context.Context, side int, rows []*candidate, byScan bool) ([]version, error) {
	versions, step := make([]version, len(rows)), lookupKeys
	if byScan {
		step = len(rows)
	}
	for from := 0; from < len(rows); from += step {
		var keys [][]tabledef.Value
		index := map[uint64]int{}
		for i := from; i < min(from+step, len(rows)); i++ {
			if index[rows[i].id] = i; !byScan {
				keys = append(keys, rows[i].key)
			}
		}
		err := b.t.read(ctx, side, keys, func(_ tabledef.Row, id, sum uint64) {
			i, wanted := index[id]
			if !wanted {
				return
			}
			versions[i].sum += sum
			versions[i].count++
			if columns := rows[i].columns; columns != nil {
				columns[side] = slices.Clone(b.t.sides[side].hasher.columns)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return versions, nil
}

// sampleHotRows looks up some of the hot rows in the source and records their versions. It returns the number of rows
// that it has read. An error is left for the next refresh to report.
func (b *batch) sampleHotRows(ctx context.Context) int {
	var hot []*candidate
	for _, c := range b.rows {
		if c.hot && !b.byScan && len(hot) < lookupKeys {
			hot = append(hot, c)
		}
	}
	versions, _ := b.versions(ctx, sourceSide, hot, false)
	for i, v := range versions {
		if seen := b.sampled[hot[i]]; len(seen) == 0 || seen[len(seen)-1] != v {
			b.sampled[hot[i]] = append(seen, v)
		}
	}
	return len(versions)
}
