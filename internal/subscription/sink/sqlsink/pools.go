package sqlsink

import "sync"

// Pools shares one connection pool of type P among all sinks with the same address. The zero value is ready to use.
type Pools[P any] struct {
	mu   sync.Mutex
	open map[string]*sharedPool[P]
}

type sharedPool[P any] struct {
	pool  P
	users int
}

// Acquire returns the pool for an address, calling open if there is none. The caller must call Release.
func (p *Pools[P]) Acquire(address string, open func() (P, error)) (P, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if shared := p.open[address]; shared != nil {
		shared.users++
		return shared.pool, nil
	}
	pool, err := open()
	if err != nil {
		return pool, err
	}
	if p.open == nil {
		p.open = map[string]*sharedPool[P]{}
	}
	p.open[address] = &sharedPool[P]{pool: pool, users: 1}
	return pool, nil
}

// Release drops a reference to a pool. It reports whether that was the last one, in which case the caller must close
// the pool.
func (p *Pools[P]) Release(address string) (last bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	shared := p.open[address]
	if shared.users--; shared.users == 0 {
		delete(p.open, address)
	}
	return shared.users == 0
}

// Sum returns the sum of a measurement over all open pools.
func (p *Pools[P]) Sum(measure func(P) int64) (sum int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, shared := range p.open {
		sum += measure(shared.pool)
	}
	return sum
}
