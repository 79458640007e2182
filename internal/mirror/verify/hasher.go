package verify

import (
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// seed is random, so no data collides predictably.
var seed = maphash.MakeSeed()

// hasher hashes the rows of a table by their canonical values. It is not safe for concurrent use.
type hasher struct {
	types   []canonicalizer
	key     []int    // indexes of the key columns
	columns []uint64 // hash of each column of the last row
	buffer  []byte
}

func newHasher(t *tabledef.Table) (*hasher, error) {
	h := &hasher{columns: make([]uint64, len(t.Columns))}
	for i := range t.Columns {
		canonical, err := canonicalizerOf(&t.Columns[i].Type)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", t.Columns[i].Name, err)
		}
		h.types = append(h.types, canonical)
	}
	for _, name := range t.Key {
		h.key = append(h.key, t.Index(name))
	}
	if slices.Contains(h.key, -1) {
		return nil, fmt.Errorf("the key %v includes a column that is not captured", t.Key)
	}
	return h, nil
}

// hash returns the hash of a row's key and the hash of the whole row. Without a key, a row is identified by all of its
// values.
func (h *hasher) hash(row tabledef.Row) (id, sum uint64) {
	for i, v := range row {
		if v == nil {
			h.buffer = append(h.buffer[:0], tagNull)
		} else {
			h.buffer = h.types[i](h.buffer[:0], v)
		}
		h.columns[i] = maphash.Bytes(seed, h.buffer)
		sum = combine(sum, h.columns[i])
	}
	if len(h.key) == 0 {
		return sum, sum
	}
	for _, i := range h.key {
		id = combine(id, h.columns[i])
	}
	return id, sum
}

// combine hashes an ordered pair.
func combine(a, b uint64) uint64 { return maphash.Comparable(seed, [2]uint64{a, b}) }

// keyOf returns a copy of a row's key.
func (h *hasher) keyOf(row tabledef.Row) []tabledef.Value {
	key := make([]tabledef.Value, len(h.key))
	for i, column := range h.key {
		key[i] = slices.Clone(row[column])
	}
	return key
}
