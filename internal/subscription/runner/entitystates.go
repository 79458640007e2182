package runner

import (
	"cmp"
	"context"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// StateReader delivers the states of a batch. It uses an event's snapshot if that has the subscription's state version,
// and otherwise asks the entity's owner. A state is JSON if possible. Its error is Gone if the entity was deleted at that
// revision, and Unavailable if no handler can compute the state now.
type StateReader func(context.Context, *statebatch.Batch) error

// stateFunc returns an entity's state after an event, given the event's snapshot, which may be nil.
type stateFunc func(ctx context.Context, kind, key string, revision uint64, snapshot *event.State) (*event.State, error)

// eachState returns the StateReader that calls state for each event.
func eachState(state stateFunc) StateReader {
	return func(ctx context.Context, b *statebatch.Batch) error {
		return b.Compute(ctx, func(ctx context.Context, i int) (*event.State, error) {
			snapshot, err := b.Snapshot(ctx, i)
			if err != nil {
				return nil, err
			}
			return state(ctx, b.Kind, string(b.Events[i].Key), b.Events[i].Revision, snapshot)
		})
	}
}

// storedSnapshot is the stateFunc for sinks that accept snapshots exactly as stored.
func storedSnapshot(_ context.Context, kind, key string, revision uint64, snapshot *event.State) (*event.State, error) {
	if snapshot == nil {
		return nil, errs.New(errs.Invalid, "revision %d of %s/%s was appended without a snapshot, but this sink requires the entity state", revision, kind, key)
	}
	return snapshot, nil
}

const (
	// stateConcurrency is how many states a delivery may always compute at once.
	stateConcurrency = 32
	// maxStateBytes limits the total size of a delivery's states. A larger delivery is split.
	maxStateBytes = 16 << 20
)

// addStates sets the State of each event, if the subscription requests states. Any error fails the whole delivery.
// minVersions is Delivery.MinSnapshotVersions.
func (w *worker) addStates(ctx context.Context, events []subscription.Event, minVersions map[string]uint32) error {
	if w.pipeline.State == nil {
		return nil
	}
	var kinds []string
	byKind := map[string][]*subscription.Event{}
	for i := range events {
		e := &events[i]
		e.State = nil
		if string(e.View.Type) == event.Tombstone {
			continue
		}
		kind := string(e.View.Topic)
		if byKind[kind] == nil {
			kinds = append(kinds, kind)
		}
		byKind[kind] = append(byKind[kind], e)
	}
	budget := &stateBudget{remaining: len(events)}
	for _, kind := range kinds {
		if err := w.addStatesOfKind(ctx, kind, byKind[kind], minVersions[kind], budget); err != nil {
			return err
		}
	}
	return nil
}

// stateBudget enforces maxStateBytes after every stateConcurrency states, so a small delivery never exceeds it.
type stateBudget struct {
	mu                       sync.Mutex
	states, remaining, bytes int
}

func (b *stateBudget) add(s *event.State) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.states++
	b.remaining--
	b.bytes += len(s.Data)
	if b.bytes > maxStateBytes && b.states%stateConcurrency == 0 && b.remaining > 0 {
		return &subscription.Failure{Fault: subscription.FaultSize, Message: "the entity states are too large for one delivery"}
	}
	return nil
}

// addStatesOfKind implements addStates for the events of one topic.
func (w *worker) addStatesOfKind(
	ctx context.Context, kind string, events []*subscription.Event, minVersion uint32, budget *stateBudget,
) error {
	b := &statebatch.Batch{
		Query:  statebatch.Query{Kind: kind, Shard: w.pipeline.Lane.Shard, EveryEvent: true, Follows: true},
		Window: statebatch.Window{Min: stateConcurrency},
	}
	for _, e := range events {
		b.Events = append(b.Events, statebatch.Event{Key: e.View.Key, Revision: e.View.Revision, Offset: e.View.Offset})
	}
	failures := make([]error, len(events))
	b.Snapshot = func(ctx context.Context, i int) (snapshot *event.State, _ error) {
		snapshot, failures[i] = w.snapshotAt(ctx, &events[i].View, minVersion)
		return snapshot, failures[i]
	}
	b.Deliver = func(i int, got statebatch.Result) error {
		switch {
		case failures[i] != nil: // of the log, not of the entity
		case errs.CodeOf(got.Err) == errs.Gone:
		case got.Err != nil:
			failures[i] = w.stateFailure(kind, got.Err)
		case got.State != nil:
			events[i].State = got.State
			return budget.add(got.State)
		}
		return failures[i]
	}
	err := w.pipeline.State(ctx, b)
	if errs.AsPanic(err) != nil {
		return err
	}
	return cmp.Or(cmp.Or(failures...), err) // the earliest event determines how the lane continues
}

// snapshotAt returns the snapshot that is stored with an event, or nil if there is none or it is outdated.
func (w *worker) snapshotAt(ctx context.Context, v *eventwire.View, minVersion uint32) (*event.State, error) {
	l, err := w.log.Load(ctx, event.LoadSpec{Topic: v.Topic, Key: v.Key, MaxRevision: v.Revision, SnapshotOnly: true})
	isOutdated := w.pipeline.AttachedVersions != nil && l.Snapshot != nil && l.Snapshot.Version < minVersion
	if err != nil || l.Base != v.Revision || isOutdated {
		return nil, err
	}
	return l.Snapshot, nil
}

// stateFailure classifies the failure to compute a state.
func (w *worker) stateFailure(kind string, err error) error {
	f := subscription.EntityFailure(err)
	switch errs.As(err).Details["reason"] {
	case "unreadable":
		f.Fault = subscription.FaultEvent
		f.MayBeOutage = false
	case "no_fitting_build":
		w.awaitedKind.Store(&kind)
		f.Fault = subscription.FaultSink
		f.Partial = true
	}
	f.Partial = f.Partial && w.pipeline.Spec.Scope != event.ScopeTopic // the streams of a topic share their handlers
	f.Message = "cannot compute the entity state after the event: " + f.Message
	if errs.As(err).Details["limit"] == "state_bytes" {
		f.Message += "; later events cannot make this state smaller, so raise limits.state_bytes on every node, " +
			"or run gesta subscriptions skip for each event whose state is too large"
	}
	return f
}
