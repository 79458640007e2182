package meta

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// maxApplyAttempts limits how often an application is replanned because of concurrent changes.
const maxApplyAttempts = 10

// ApplyResources applies resources atomically, and returns the effects and the resulting resource version. It writes
// nothing if nothing changes. It returns errs.Conflict if Expect does not match, errs.Exists or errs.NotFound for name
// problems, or errs.TooLarge.
func (m *Meta) ApplyResources(ctx context.Context, a resource.ChangeSet) ([]resource.Effect, uint64, error) {
	if err := a.CheckSize(); err != nil {
		return nil, 0, err
	}
	a.Time, a.MaxTopics = m.o.Clock.Now().UTC(), m.o.MaxTopics
	for try := 1; ; try++ {
		effects, change, err := m.Plan(a)
		if err != nil || !resource.HasChanges(effects) {
			return effects, change, err
		}
		planned := a
		before := change - 1
		planned.Expect = &before // apply exactly what was planned
		err = m.propose(ctx, command{ApplyResources: &planned})
		if errs.CodeOf(err) != errs.Conflict || a.Expect != nil || try == maxApplyAttempts {
			return effects, change, err
		}
		if err := m.Refresh(ctx); err != nil {
			return nil, 0, err
		}
	}
}

// DeleteResource deletes a resource. It returns errs.NotFound, or errs.Conflict if expect is not the current resource
// version.
func (m *Meta) DeleteResource(ctx context.Context, kind, name string, expect *uint64) error {
	r := ref{kind, name}
	if _, ok := m.Resource(kind, name); !ok {
		return errResourceNotFound(r)
	}
	return m.propose(ctx, command{DeleteResource: &resourceDeletion{Ref: r, Expect: expect}})
}

// Pause pauses or resumes a resource. An empty name selects all existing resources of the kind.
func (m *Meta) Pause(ctx context.Context, kind, name string, on bool) error {
	p := pause{On: on}
	all, _, _ := m.Resources(kind)
	for _, r := range all {
		if (name == "" || r.Name == name) && (r.Paused != on || len(r.PausedLanes) > 0) {
			p.Refs = append(p.Refs, refOf(&r))
		}
	}
	if _, known := m.Resource(kind, name); name != "" && !known {
		return errResourceNotFound(ref{kind, name})
	}
	if len(p.Refs) == 0 {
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
	return m.propose(ctx, command{Pause: &pause{Refs: []ref{refOf(&r)}, On: on, Lane: &lane, Lanes: all}})
}

// SetRetryForever sets or clears an override that makes a subscription retry failures indefinitely, regardless of its
// failure policy.
func (m *Meta) SetRetryForever(ctx context.Context, name string, on bool) error {
	r, known := m.Resource(resource.KindSubscription, name)
	if !known {
		return errResourceNotFound(ref{resource.KindSubscription, name})
	}
	if r.RetryForever == on {
		return nil
	}
	return m.propose(ctx, command{Pause: &pause{Refs: []ref{refOf(&r)}, RetryForever: &on}})
}
