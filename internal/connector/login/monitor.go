package login

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// pollInterval is how often a Monitor looks for changed secrets and for resources that have moved.
const pollInterval = time.Second

// Resource is a version of an active source, subscription or topic whose connector logs in.
type Resource struct {
	ID, Kind, Name string
	Version        uint64
	// MayBeOffline limits the logins to those that follow a changed secret or a rejection.
	MayBeOffline bool
	// SecretVersion returns a number that changes with the resource's secrets.
	SecretVersion func() uint64
	// Open reads the secrets and creates the connector, without connecting.
	Open func() (Target, error)
}

// Target is a connector that has been opened for a probe.
type Target struct {
	Account *Account
	// Ping tests the access to the external system. Its error contains no secrets.
	Ping func(context.Context) error
	// Close is nil if the connector holds no connections. Ping then remains usable indefinitely.
	Close func()
}

// MonitorOptions holds the dependencies of a Monitor.
type MonitorOptions struct {
	// Resources returns the resources from memory, and a channel that is closed when they change.
	Resources func() ([]Resource, <-chan struct{})
	// Running returns the IDs of the resources that run on this node.
	Running func() []string
	// Threshold is the node's stall threshold.
	Threshold time.Duration
}

// Monitor has a Watch for each resource that a node may have to run. It is safe for concurrent use.
type Monitor struct {
	options MonitorOptions

	mu      sync.Mutex
	watches map[watchKey]*Watch // replaced as a whole
	changed <-chan struct{}
}

type watchKey struct {
	id, name string
	version  uint64
}

// NewMonitor returns a Monitor. The node must call Run, and run the probe of each Watch.
func NewMonitor(o MonitorOptions) *Monitor { return &Monitor{options: o} }

// Watches returns the watches of the current resources. It only reads memory.
func (m *Monitor) Watches() []*Watch { return slices.Collect(maps.Values(m.current())) }

// current returns the watches, after updating them if the resources have changed.
func (m *Monitor) current() map[watchKey]*Watch {
	m.mu.Lock()
	defer m.mu.Unlock()
	select {
	case <-m.changed:
	default:
		if m.watches != nil {
			return m.watches
		}
	}
	resources, changed := m.options.Resources()
	watches := make(map[watchKey]*Watch, len(resources))
	for _, r := range resources {
		key := watchKey{r.ID, r.Name, r.Version}
		watches[key] = m.watches[key]
		if watches[key] == nil {
			watches[key] = &Watch{Resource: r, threshold: m.options.Threshold, role: roleRunning}
		}
	}
	for key, w := range m.watches {
		if watches[key] == nil {
			w.change(func() { w.removed = true })
		}
	}
	m.watches, m.changed = watches, changed
	return watches
}

// Run keeps the watches informed of secrets and placement until ctx is done.
func (m *Monitor) Run(ctx context.Context) {
	for retry.Sleep(ctx, min(pollInterval, m.options.Threshold/12)) == nil {
		watches := m.current()
		if len(watches) == 0 {
			continue
		}
		roles := map[string]role{}
		for _, id := range m.options.Running() {
			roles[id] = roleRunning
		}
		for _, w := range watches {
			w.poll(max(roles[w.ID], roleStandby))
		}
	}
}

// AdoptedSecrets returns the version of a resource's secrets for which its workers should have been started. That is
// latest, except while a login with those secrets is pending or rejected. A nil Monitor always returns latest.
func (m *Monitor) AdoptedSecrets(id, name string, version, latest uint64) uint64 {
	if m == nil || latest == 0 { // no secret has been read
		return latest
	}
	w := m.current()[watchKey{id, name, version}]
	if w == nil {
		return latest
	}
	w.started.Do(w.start)
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.adopted.version
}
