package verify

import (
	"context"
	"fmt"
	"sync/atomic"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// The two sides of a comparison, as array indexes.
const (
	sourceSide = iota
	targetSide
)

var sideNames = [2]string{"source", "target"}

// table is the state of one attempt to compare a table.
type table struct {
	def   *tabledef.Table
	sides [2]side
	// err ends the attempt.
	err error

	// scans counts the completed scans. They have examined every row whose key hash is below next, or every row if
	// complete is set.
	scans    int
	next     uint64
	complete bool
	// dirty holds, for each earlier scan, the set of chunks whose checksums differed.
	dirty []bitset

	missing, extra, different, unverified uint64
	sample                                []*gestav1.RowDifference
	// stalled is the reason why the mirror could not catch up during a recheck.
	stalled string
}

// side reads a table from the source or the target. The two sides of a table may be used concurrently.
type side struct {
	reader tabledef.RowReader
	hasher *hasher
	rows   atomic.Uint64 // rows read by the first scan
}

// visitor receives a row with the hashes of its key and of all its values.
type visitor func(row tabledef.Row, id, sum uint64)

func newTable(def *tabledef.Table, source, target tabledef.RowReader) *table {
	t := &table{def: def}
	for i, reader := range []tabledef.RowReader{source, target} {
		t.sides[i].reader = reader
		t.sides[i].hasher, t.err = newHasher(def)
	}
	return t
}

func (t *table) hasKey() bool { return len(t.def.Key) > 0 }

// differences returns the number of rows that are known to differ.
func (t *table) differences() uint64 { return t.missing + t.extra + t.different }

// equal reports whether every row has been found equal.
func (t *table) equal() bool { return t.err == nil && t.complete && t.differences()+t.unverified == 0 }

// read visits the rows of one side that have the given keys, or all rows if keys is nil.
func (t *table) read(ctx context.Context, side int, keys [][]tabledef.Value, visit visitor) (err error) {
	s := &t.sides[side]
	yield := func(row tabledef.Row) error {
		if len(row) != len(t.def.Columns) {
			return fmt.Errorf("a row has %d values, expected %d", len(row), len(t.def.Columns))
		}
		id, sum := s.hasher.hash(row)
		visit(row, id, sum)
		return nil
	}
	if keys == nil {
		err = s.reader.Scan(ctx, t.def, yield)
	} else {
		err = s.reader.Lookup(ctx, t.def, keys, yield)
	}
	if err != nil {
		return fmt.Errorf("cannot read the %s: %w", sideNames[side], err)
	}
	return nil
}
