package verify

import (
	"context"
	"math"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

type bitset []uint64

func (b bitset) has(i int) bool { return b[i/64]&(1<<(i%64)) != 0 }

// unmatched is a key for which the two sides have not returned the same rows so far.
type unmatched struct {
	key []tabledef.Value
	// sum is the sum of the source's row hashes minus that of the target's.
	sum uint64
}

// rowOverhead estimates the memory that tracks one key during a scan and a recheck, apart from its values.
const rowOverhead = 200

func keySize(key []tabledef.Value) int {
	size := rowOverhead
	for _, v := range key {
		size += 32 + len(v)
	}
	return size
}

// scanner holds the state of one scan of a table.
type scanner struct {
	t        *table
	maxBytes int

	mu sync.Mutex
	// checksums holds, for each chunk, the sum of the source's row hashes minus that of the target's.
	checksums []uint64
	// rows holds the unmatched keys whose hashes are between t.next and last. It occupies about size bytes.
	rows map[uint64]*unmatched
	last uint64
	size int
}

// scan reads both sides of a table, and returns the candidates in the next range of key hashes.
func (c *comparison) scan(ctx context.Context, t *table) *batch {
	clear(c.checksums)
	s := &scanner{
		t: t, maxBytes: c.limits.bytes, checksums: c.checksums, rows: map[uint64]*unmatched{}, last: math.MaxUint64,
	}
	if t.err = s.readSides(ctx); t.err != nil {
		return &batch{t: t}
	}
	t.scans++
	if t.complete = s.last == math.MaxUint64; !t.complete {
		dirty, found := s.dirtyChunks()
		t.next, t.dirty, t.complete = s.last+1, append(t.dirty, dirty), !found
	}
	return newBatch(t, s.rows)
}

// readSides scans the two sides concurrently, which minimizes the number of rows that change in between. It returns the
// first error.
func (s *scanner) readSides(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var readers sync.WaitGroup
	for side := range s.t.sides {
		readers.Go(func() {
			visit := func(row tabledef.Row, id, sum uint64) { s.add(side, row, id, sum) }
			if err := errs.Guard(func() error { return s.t.read(ctx, side, nil, visit) }); err != nil {
				cancel(err)
			}
		})
	}
	readers.Wait()
	return context.Cause(ctx)
}

// chunk returns the chunk that a key belongs to in the scan with the given number.
func (s *scanner) chunk(scan int, id uint64) int {
	return int(combine(uint64(scan), id) % uint64(len(s.checksums)))
}

// add records a row of one side, unless an earlier scan has already examined its key or found its chunk equal.
func (s *scanner) add(side int, row tabledef.Row, id, sum uint64) {
	t := s.t
	if t.scans == 0 {
		t.sides[side].rows.Add(1)
	}
	if id < t.next {
		return
	}
	for scan, dirty := range t.dirty {
		if !dirty.has(s.chunk(scan, id)) {
			return
		}
	}
	if side == targetSide {
		sum = -sum
	}
	chunk := s.chunk(t.scans, id)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checksums[chunk] += sum
	if id > s.last {
		return
	}
	u := s.rows[id]
	if u == nil {
		u = &unmatched{key: t.sides[side].hasher.keyOf(row)}
		s.rows[id] = u
		s.size += keySize(u.key)
	}
	if u.sum += sum; u.sum == 0 {
		s.remove(id)
	}
	for s.size > s.maxBytes && len(s.rows) > 1 {
		s.narrow()
	}
}

func (s *scanner) remove(id uint64) {
	s.size -= keySize(s.rows[id].key)
	delete(s.rows, id)
}

// narrow halves the range of key hashes for which the scan keeps keys.
func (s *scanner) narrow() {
	s.last = s.t.next + (s.last-s.t.next)/2
	for id := range s.rows {
		if id > s.last {
			s.remove(id)
		}
	}
}

// dirtyChunks returns the chunks that differ in rows other than the candidates, and reports whether there are any.
func (s *scanner) dirtyChunks() (dirty bitset, found bool) {
	for id, u := range s.rows {
		s.checksums[s.chunk(len(s.t.dirty), id)] -= u.sum
	}
	dirty = make(bitset, (len(s.checksums)+63)/64)
	for i, sum := range s.checksums {
		if sum != 0 {
			dirty[i/64] |= 1 << (i % 64)
			found = true
		}
	}
	return dirty, found
}
