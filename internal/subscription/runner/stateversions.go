package runner

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// States provides the states of entities.
type States interface {
	// Read is a StateReader for the batch's state version.
	Read(ctx context.Context, b *statebatch.Batch) error
	// Versions returns the state versions that the attached handlers of a kind write.
	Versions(kind string) []uint32
}

// statesFor returns the states in the form that a sink needs.
func (o *Options) statesFor(to *resource.To) States {
	if to.Consumers != nil || (to.HTTP != nil && to.HTTP.Body == "") {
		return o.OutputStates
	}
	return o.States
}

// statesIn returns the StateReader for a subscription's state_version.
func statesIn(states States, version *uint32) StateReader {
	return func(ctx context.Context, b *statebatch.Batch) error {
		deliver := b.Deliver
		b.Version = version
		b.Deliver = func(i int, got statebatch.Result) error {
			if got.Err == nil && got.State != nil && version != nil && got.State.Version != *version {
				got.Err = errs.New(errs.Unavailable, "a handler of %s declares state version %d, but returns version %d; "+
					"declare the version that it returns", b.Kind, *version, got.State.Version).With("reason", "no_fitting_build")
			}
			return deliver(i, got)
		}
		return states.Read(ctx, b)
	}
}

// handlerVersionsOf returns the value of Delivery.HandlerVersions for some events.
func (w *worker) handlerVersionsOf(events []subscription.Event) map[string]uint32 {
	if w.pipeline.AttachedVersions == nil {
		return nil
	}
	versions := map[string]uint32{}
	for i := range events {
		kind := string(events[i].View.Topic)
		if attached := w.pipeline.AttachedVersions(kind); len(attached) > 0 {
			versions[kind] = slices.Max(attached)
		}
	}
	return versions
}

// stateVersionsOf returns the value of Checkpoint.StateVersions for some events.
func stateVersionsOf(events []subscription.Event) (versions map[string]uint32) {
	for i := range events {
		e := &events[i]
		if e.State == nil || e.State.Version <= versions[string(e.View.Topic)] {
			continue
		}
		if versions == nil {
			versions = map[string]uint32{}
		}
		versions[string(e.View.Topic)] = e.State.Version
	}
	return versions
}

// stateVersionProblems reports a lane that waits for its pinned state version, or whose version has fallen.
func (m *Subscriptions) stateVersionProblems(r *laneRunner) (all []health.Problem) {
	spec := r.sub.spec
	w, _ := r.Worker()
	if w == nil || !spec.WithState || spec.To.ChiefOfState != nil {
		return nil
	}
	s := w.monitor.last.Load()
	if s == nil {
		return nil
	}
	pin := spec.StateVersion
	if kind := w.awaitedKind.Load(); kind != nil && pin != nil && s.State == subscription.Retrying {
		if attached := m.opts.States.Versions(*kind); !slices.Contains(attached, *pin) {
			all = append(all, health.Problem{
				Code: health.NoFittingBuild, Subject: *kind,
				Cause:     fmt.Sprintf("subscription %s waits for state version %d, which no attached build writes", r.name(), *pin),
				Remedy:    "start a build that writes it, change the subscription's state_version, or delete the subscription",
				Transient: len(attached) == 0, // the handler may be restarting
			})
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(s.StateVersions)) {
		versions := m.opts.States.Versions(kind)
		if pin != nil {
			versions = []uint32{*pin}
		}
		if len(versions) == 0 || slices.Max(versions) >= s.StateVersions[kind] {
			continue
		}
		p := health.Problem{Code: health.SubscriptionRolledBack, Subject: r.name()}
		p.Cause = fmt.Sprintf("the sink has received states of %s in version %d, but the subscription now uses version %d",
			kind, s.StateVersions[kind], slices.Max(versions))
		if _, canRebuild := w.pipeline.TxSink.(subscription.Rebuilder); !canRebuild {
			p.Remedy = "run gesta subscriptions restart " + r.name() +
				" --from POINT --yes with a point before the deployment, which delivers all later events again"
		}
		all = append(all, p)
	}
	return all
}
