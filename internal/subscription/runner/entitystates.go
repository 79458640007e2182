package runner

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// StateOf returns an entity's state after one of its events. It uses the snapshot in the event's commit, which may be
// nil, if that has the subscription's state version. Otherwise, it folds the events. The state is JSON if possible. The
// error is Gone if the entity was deleted at that revision, and Unavailable if no handler can compute the state now.
type StateOf func(ctx context.Context, kind, key string, revision uint64, snapshot *event.State) (*event.State, error)

// storedSnapshot is the StateOf for sinks that accept snapshots exactly as stored.
func storedSnapshot(_ context.Context, kind, key string, revision uint64, snapshot *event.State) (*event.State, error) {
	if snapshot == nil {
		return nil, errs.New(errs.Invalid, "revision %d of %s/%s was appended without a snapshot, but this sink requires the entity state", revision, kind, key)
	}
	return snapshot, nil
}

const (
	// stateConcurrency limits how many states a delivery computes at once, because commands share the same handlers.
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
	size := 0
	for chunk := range slices.Chunk(events, stateConcurrency) {
		if size > maxStateBytes {
			return &subscription.Failure{Fault: subscription.FaultSize, Message: "the entity states are too large for one delivery"}
		}
		failures := make([]error, len(chunk))
		var group sync.WaitGroup
		for i := range chunk {
			group.Go(func() {
				defer errs.Recover(&failures[i])
				chunk[i].State, failures[i] = w.stateAfter(ctx, &chunk[i].View, minVersions)
			})
		}
		group.Wait()
		if err := errors.Join(failures...); err != nil {
			return err
		}
		for i := range chunk {
			if s := chunk[i].State; s != nil {
				size += len(s.Data)
			}
		}
	}
	return nil
}

// stateAfter returns the entity's state after an event, or nil after a deletion.
func (w *worker) stateAfter(ctx context.Context, v *eventwire.View, minVersions map[string]uint32) (*event.State, error) {
	if string(v.Type) == event.Tombstone {
		return nil, nil
	}
	spec := event.LoadSpec{Topic: v.Topic, Key: v.Key, MaxRevision: v.Revision, SnapshotOnly: true}
	l, err := w.log.Load(ctx, spec)
	if err != nil {
		return nil, err
	}
	snapshot := l.Snapshot
	isOutdated := w.pipeline.AttachedVersions != nil && snapshot != nil && snapshot.Version < minVersions[string(v.Topic)]
	if l.Base != v.Revision || isOutdated {
		snapshot = nil
	}
	state, err := w.pipeline.State(ctx, string(v.Topic), string(v.Key), v.Revision, snapshot)
	switch {
	case errs.CodeOf(err) == errs.Gone:
		return nil, nil
	case err != nil:
		f := subscription.EntityFailure(err)
		switch errs.As(err).Details["reason"] {
		case "unreadable":
			f.Fault = subscription.FaultEvent
			f.MayBeOutage = false
		case "no_fitting_build":
			kind := string(v.Topic)
			w.awaitedKind.Store(&kind)
			f.Fault = subscription.FaultSink
			f.Partial = true
		}
		f.Partial = f.Partial && w.pipeline.Spec.Scope != event.ScopeTopic // the streams of a topic share their handlers
		f.Message = "cannot compute the entity state after the event: " + f.Message
		return nil, f
	}
	return state, nil
}
