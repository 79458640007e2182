package subscription

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// StateOf is the state of an entity after one of its events: what the event's commit carried, where that is as the
// entity's handlers write states now, else what their fold makes, as JSON where that can be. Carried may be nil. The error is gone for one that is deleted by
// then, and unavailable where no handler can make it now.
type StateOf func(ctx context.Context, kind, key string, revision uint64, carried *event.State) (*event.State, error)

// asCarried is the StateOf of a receiver that takes states as they are stored.
func asCarried(_ context.Context, kind, key string, revision uint64, carried *event.State) (*event.State, error) {
	if carried == nil {
		return nil, errs.New(errs.Invalid, "revision %d of %s/%s was appended without a snapshot", revision, kind, key)
	}
	return carried, nil
}

const (
	// statesAtOnce is how many states a delivery has made at a time: commands wait for the same handlers.
	statesAtOnce = 32
	// mostStates bounds the states of one delivery; with more it is made smaller.
	mostStates = 16 << 20
)

// StateData is the state for expressions: nil after a deletion alone.
func (e *Event) StateData() []byte {
	switch {
	case e.State == nil:
		return nil
	case e.State.Data == nil:
		return []byte{}
	}
	return e.State.Data
}

// addStates gives events the states after them. None goes out without.
func (w *worker) addStates(ctx context.Context, events []Event) error {
	if w.src.State == nil {
		return nil
	}
	size := 0
	for chunk := range slices.Chunk(events, statesAtOnce) {
		if size > mostStates {
			return &Failure{Fault: FaultSize, Words: "the entity states are too large for one delivery"}
		}
		if len(chunk) == 1 {
			var err error
			if chunk[0].State, err = w.stateAfter(ctx, &chunk[0].View); err != nil {
				return err
			}
			continue
		}
		failures := make([]error, len(chunk))
		var group sync.WaitGroup
		for i := range chunk {
			group.Go(func() {
				defer errs.Recover(&failures[i])
				chunk[i].State, failures[i] = w.stateAfter(ctx, &chunk[i].View)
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

// stateAfter is the state after an event; nil after a deletion.
func (w *worker) stateAfter(ctx context.Context, v *eventwire.View) (*event.State, error) {
	if string(v.Type) == event.Tombstone {
		return nil, nil
	}
	spec := event.LoadSpec{Topic: v.Topic, Key: v.Key, AtMost: v.Revision, StateAlone: true}
	l, err := w.log.Load(ctx, spec)
	if err != nil {
		return nil, err
	}
	carried := l.Carried
	if l.Base != v.Revision {
		carried = nil
	}
	state, err := w.src.State(ctx, string(v.Topic), string(v.Key), v.Revision, carried)
	switch {
	case errs.CodeOf(err) == errs.Gone:
		return nil, nil
	case err != nil:
		f := EntityFailure(err)
		f.Words = "cannot compute the entity state after the event: " + f.Words
		return nil, f
	}
	return state, nil
}
