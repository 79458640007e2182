package runner

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// The erasure of single events leaves no tombstone that a lane could read. A lane therefore checks whether its parked
// and delayed events still exist, so that a stream does not wait for an event that cannot be replayed.

// erasureCheckInterval is how often a lane with holds looks for removals.
const erasureCheckInterval = 5 * time.Second

// erasureCheck is the state of a worker's search for erased events.
type erasureCheck struct {
	job
	// checked has the log's mark at the last check of each event, by offset. Only the job uses it.
	checked map[uint64]removalMark
}

// unparkErased resumes the holds whose event has been erased. It returns the time at which to call it again.
func (w *worker) unparkErased(ctx context.Context) time.Time {
	if !w.core.MayBeBlocked(time.Now()) {
		return time.Time{}
	}
	next, due := w.erasures.next(erasureCheckInterval)
	if !due {
		return next
	}
	holds := w.core.Blockers(time.Now().Add(erasureCheckInterval))
	var erased []subscription.HoldKey
	w.runJob(&w.erasures.job, func() (err error) {
		erased, err = w.erasures.find(ctx, w.log, holds)
		return err
	}, func(error) { // the next run repeats a failed search
		for _, key := range erased {
			w.core.Erased(time.Now(), key, holds[key])
		}
	})
	return next
}

// find returns the holds whose event has been erased. An event that retention has deleted stays parked, because
// its loss must not go unnoticed. So does a commit, whose other events may remain.
func (c *erasureCheck) find(
	ctx context.Context, log Log, holds map[subscription.HoldKey]subscription.Hold,
) (erased []subscription.HoldKey, err error) {
	mark := lastRemoval(log)
	checked := map[uint64]removalMark{}
	for key, h := range holds {
		if h.Refused || h.FirstOffset != 0 {
			continue
		}
		if before, ok := c.checked[h.Offset]; ok && before == mark {
			checked[h.Offset] = mark
			continue
		}
		gone, err := isErased(ctx, log, key, h)
		if err != nil {
			return nil, err
		}
		if gone {
			erased = append(erased, key)
		}
		if gone && h.Parked() || !gone && mark.exact { // a delayed event may be parked before the core has this result
			checked[h.Offset] = mark
		}
	}
	c.checked = checked
	return erased, nil
}

// isErased reports whether the event of a hold has been erased, or deleted with its topic. Unless it is parked, an
// expired event counts too, because its retry would have the same result at any time.
func isErased(ctx context.Context, log Log, key subscription.HoldKey, h subscription.Hold) (bool, error) {
	lastErasure, err := firstLocalOffset(ctx, log, event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(event.Erasures), From: event.Point{Kind: event.End}, Backwards: true,
	})
	if err != nil {
		return false, err
	}
	var view eventwire.View
	view.Topic, view.Key = []byte(key.Topic), []byte(key.Key)
	view.Revision, view.Offset = h.Revision, h.Offset
	gone, err := isDeleted(ctx, log, &subscription.Event{View: view}, h.Offset < lastErasure, false)
	if err != nil && subscription.IsClassified(err) { // it has expired
		return !h.Parked(), nil
	}
	return gone, err
}
