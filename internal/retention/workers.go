package retention

import "sync"

// workers holds the workers of the shards that this node leads.
type workers struct {
	mu sync.Mutex
	by map[uint32]*Worker
}

// add registers a worker and returns a function that unregisters it.
func (a *workers) add(w *Worker) (remove func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.by == nil {
		a.by = map[uint32]*Worker{}
	}
	a.by[w.Number] = w
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if a.by[w.Number] == w {
			delete(a.by, w.Number)
		}
	}
}

// get returns a shard's worker, or nil if this node does not lead the shard.
func (a *workers) get(shard uint32) *Worker {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.by[shard]
}
