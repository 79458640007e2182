package node

import (
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/cluster"
)

// loadWindow is the period over which a node's load is averaged. It smooths out spikes but still shows changes quickly.
const loadWindow = 10 * time.Second

// loadTracker computes a node's recent load from samples of cumulative counters.
type loadTracker struct {
	mu      sync.Mutex
	samples []sample // oldest first
}

type sample struct {
	at      time.Time
	appends uint64
	cpu     time.Duration // CPU time of the process, user plus system
}

// record adds a sample and discards samples that are no longer needed to cover loadWindow.
func (b *loadTracker) record(s sample) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.samples = append(b.samples, s)
	for len(b.samples) > 2 && s.at.Sub(b.samples[1].at) >= loadWindow {
		b.samples = b.samples[1:]
	}
}

// load returns the per-second rates between the oldest and the newest sample.
func (b *loadTracker) load() cluster.Load {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.samples) < 2 {
		return cluster.Load{}
	}
	from, to := b.samples[0], b.samples[len(b.samples)-1]
	took := to.at.Sub(from.at).Seconds()
	return cluster.Load{Appends: float64(to.appends-from.appends) / took, Processors: (to.cpu - from.cpu).Seconds() / took}
}
