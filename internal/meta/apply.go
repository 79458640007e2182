package meta

import (
	"context"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Declared returns the resources of a kind, sorted by name, and the current resource version. An empty kind selects
// all. The channel is closed when any resource is changed, paused or resumed.
func (m *Meta) Declared(kind string) (all []resource.Resource, change uint64, changed <-chan struct{}) {
	m.mu.Lock()
	changed = m.resourcesChanged
	m.mu.Unlock()
	s := m.state.Load() // Load the state after the channel, so that no change is missed.
	for _, name := range slices.SortedFunc(maps.Keys(s.Resources), compareRefs) {
		if kind == "" || name.Kind == kind {
			all = append(all, s.Resources[name])
		}
	}
	return all, s.Change, changed
}

// Resource returns a resource by kind and name.
func (m *Meta) Resource(kind, name string) (resource.Resource, bool) {
	r, ok := m.state.Load().Resources[ref{kind, name}]
	return r, ok
}

// Plan returns the effects that an application would have on the current resources.
func (m *Meta) Plan(a resource.Application) ([]resource.Effect, uint64, error) {
	s := *m.state.Load()
	effects, err := s.declare(&a)
	return effects, s.Change, err
}

// maxApplyAttempts limits how often an application is replanned because of concurrent changes.
const maxApplyAttempts = 10

// Declare applies resources atomically, and returns the effects and the resulting resource version. It writes nothing
// if nothing changes. It returns errs.Conflict if Expect does not match, errs.Exists or errs.NotFound for name
// problems, or errs.TooLarge.
func (m *Meta) Declare(ctx context.Context, a resource.Application) ([]resource.Effect, uint64, error) {
	if err := a.CheckSize(); err != nil {
		return nil, 0, err
	}
	a.Time, a.Topics = m.o.Clock.Now().UTC(), m.o.Topics
	for try := 1; ; try++ {
		effects, change, err := m.Plan(a)
		if err != nil || !resource.Changes(effects) {
			return effects, change, err
		}
		planned := a
		before := change - 1
		planned.Expect = &before // apply exactly what was planned
		err = m.propose(ctx, command{Declare: &planned})
		if errs.CodeOf(err) != errs.Conflict || a.Expect != nil || try == maxApplyAttempts {
			return effects, change, err
		}
		if err := m.Refresh(ctx); err != nil {
			return nil, 0, err
		}
	}
}

// Withdraw deletes a resource. It returns errs.NotFound, or errs.Conflict if expect is not the current resource
// version.
func (m *Meta) Withdraw(ctx context.Context, kind, name string, expect *uint64) error {
	r := ref{kind, name}
	if _, ok := m.state.Load().Resources[r]; !ok {
		return errResourceNotFound(r)
	}
	return m.propose(ctx, command{Withdraw: &withdrawal{Of: r, Expect: expect}})
}

// Pause pauses or resumes a resource. An empty name selects all existing resources of the kind.
func (m *Meta) Pause(ctx context.Context, kind, name string, on bool) error {
	p := pause{On: on}
	all, _, _ := m.Declared(kind)
	for _, r := range all {
		if (name == "" || r.Name == name) && (r.Paused != on || len(r.PausedLanes) > 0) {
			p.Of = append(p.Of, refOf(&r))
		}
	}
	if _, known := m.Resource(kind, name); name != "" && !known {
		return errResourceNotFound(ref{kind, name})
	}
	if len(p.Of) == 0 {
		return nil
	}
	return m.propose(ctx, command{Pause: &p})
}

// PauseLane pauses or resumes one lane of a subscription that has the given number of lanes. If the whole subscription
// is paused, resuming a lane leaves the others paused.
func (m *Meta) PauseLane(ctx context.Context, name string, lane, all int, on bool) error {
	r, known := m.Resource(resource.KindSubscription, name)
	if !known {
		return errResourceNotFound(ref{resource.KindSubscription, name})
	}
	if (r.Paused || slices.Contains(r.PausedLanes, lane)) == on {
		return nil
	}
	return m.propose(ctx, command{Pause: &pause{Of: []ref{refOf(&r)}, On: on, Lane: &lane, Lanes: all}})
}

// HoldPolicy sets or clears an override that makes a subscription retry failures indefinitely, regardless of its
// failure policy.
func (m *Meta) HoldPolicy(ctx context.Context, name string, on bool) error {
	r, known := m.Resource(resource.KindSubscription, name)
	if !known {
		return errResourceNotFound(ref{resource.KindSubscription, name})
	}
	if r.RetryForever == on {
		return nil
	}
	return m.propose(ctx, command{Pause: &pause{Of: []ref{refOf(&r)}, Patient: &on}})
}

// TopicShards returns the shards of every topic. The channel is closed when a topic is created or deleted.
func (m *Meta) TopicShards() (topics map[string][]uint32, changed <-chan struct{}) {
	m.mu.Lock()
	changed = m.topicsChanged
	m.mu.Unlock()
	s := m.state.Load() // Load the state after the channel, so that no change is missed.
	topics = make(map[string][]uint32, len(s.Topics))
	for name, t := range s.Topics {
		topics[name] = t.shards()
	}
	return topics, changed
}

// setState publishes a new state, and wakes the waiters for resources or topics if those have changed.
func (m *Meta) setState(next *state) {
	was := m.state.Swap(next)
	declared := was == nil || was.Touched != next.Touched
	laid := was == nil || was.Placed != next.Placed || len(was.Topics) != len(next.Topics)
	if !declared && !laid {
		return
	}
	backed := next.backed()
	m.backed.Store(&backed)
	m.mu.Lock()
	defer m.mu.Unlock()
	if declared {
		broadcast(&m.resourcesChanged)
	}
	if laid {
		broadcast(&m.topicsChanged)
	}
}

// broadcast closes the current channel and replaces it with a new one.
func broadcast(c *chan struct{}) {
	if *c != nil {
		close(*c)
	}
	*c = make(chan struct{})
}

// Change returns the resource version that is applied locally. It does not allocate, because every append calls it.
func (m *Meta) Change() uint64 { return m.state.Load().Change }
