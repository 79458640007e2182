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
	waited  time.Duration // total latency of the appends; only differences are used, so it may overflow
	cpu     time.Duration // CPU time of the process, user plus system
}

// record adds a sample and discards samples that are no longer needed to cover loadWindow.
func (t *loadTracker) record(s sample) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.samples = append(t.samples, s)
	for len(t.samples) > 2 && s.at.Sub(t.samples[1].at) >= loadWindow {
		t.samples = t.samples[1:]
	}
}

// load returns the per-second rates between the oldest and the newest sample.
func (t *loadTracker) load() cluster.Load {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.samples) < 2 {
		return cluster.Load{}
	}
	from, to := t.samples[0], t.samples[len(t.samples)-1]
	elapsed := to.at.Sub(from.at).Seconds()
	appends := to.appends - from.appends
	l := cluster.Load{Appends: float64(appends) / elapsed, CPUs: (to.cpu - from.cpu).Seconds() / elapsed}
	if appends > 0 {
		l.AppendLatency = (to.waited - from.waited) / time.Duration(appends)
	}
	return l
}
