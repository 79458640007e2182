// Package buffers provides a pool of frame buffers that are not cleared between uses.
//
// gRPC's own pools zero the full capacity of each buffer. That is safe for code that reads a buffer before writing it,
// but costs 10% of the CPU time during segment transfers, where each 256 KiB chunk clears 1 MiB. Users of this pool
// must write a buffer before reading it.
package buffers

import "sync"

// Pool is a gRPC mem.BufferPool with several size classes. Its buffers contain stale data.
type Pool struct{ tiers []*tier }

type tier struct {
	bytes int
	pool  sync.Pool
}

// New returns a pool with the given size classes, which must be in ascending order. gRPC does not return buffers of 1
// KiB or less to a pool.
func New(sizes ...int) *Pool {
	p := &Pool{}
	for _, n := range sizes {
		p.tiers = append(p.tiers, &tier{bytes: n})
	}
	return p
}

// Get returns a buffer of the given length. It allocates one if length exceeds the largest size class.
func (p *Pool) Get(length int) *[]byte {
	for _, t := range p.tiers {
		if t.bytes < length {
			continue
		}
		if b, ok := t.pool.Get().(*[]byte); ok {
			*b = (*b)[:length]
			return b
		}
		b := make([]byte, length, t.bytes)
		return &b
	}
	b := make([]byte, length)
	return &b
}

// Put returns a buffer to the largest size class that its capacity covers, since it may have grown. A buffer of at
// least twice the largest size is dropped.
func (p *Pool) Put(b *[]byte) {
	for i := len(p.tiers) - 1; i >= 0; i-- {
		if t := p.tiers[i]; t.bytes <= cap(*b) {
			if i < len(p.tiers)-1 || cap(*b) < 2*t.bytes {
				t.pool.Put(b)
			}
			return
		}
	}
}
