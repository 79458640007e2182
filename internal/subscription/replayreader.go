package subscription

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// replay reads a held stream and passes the result to the core. units is nil unless the sink is a SQL sink.
func (w *worker) replay(ctx context.Context, ask StreamRead, units *unitReader) {
	events, more, err := w.readStream(ctx, ask, units)
	if errs.Escalate(ctx, err) {
		return
	}
	w.post(func() {
		if err != nil {
			w.core.ReplayFailed(time.Now(), ask)
			return
		}
		w.core.Replayed(time.Now(), ask, events, more)
	})
}

// readStream reads one batch of a held stream's events. more is true if the requested range has further events.
func (w *worker) readStream(ctx context.Context, ask StreamRead, units *unitReader) (events []Event, more bool, err error) {
	spec := w.src.Spec
	spec.Scope, spec.Topic, spec.Key = event.ScopeStream, []byte(ask.HoldKey.Topic), []byte(ask.HoldKey.Key)
	spec.KeyPrefix, spec.Stale = nil, true
	spec.From = event.Point{Kind: event.Number, Number: ask.Revision}
	releaseReader, err := w.account.budget.acquireReader(ctx)
	if err != nil {
		return nil, false, err
	}
	defer releaseReader()
	r, err := w.log.Read(ctx, spec)
	if err != nil {
		return nil, false, err
	}
	defer r.Close()
	limit := min(replayBytes, w.account.budget.share()/maxReplays)
	beyond := func(v *eventwire.View) bool {
		return v.Offset > ask.UpTo || ask.HoldKey.Alone != 0 && v.Revision > ask.Revision
	}
	for size, over := 0, false; !over; {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return events, false, nil
		}
		if err != nil {
			return nil, false, err
		}
		some, _, err := w.src.take(b.Events, func(v *eventwire.View) bool {
			over = over || beyond(v)
			return !over && (w.src.Keep == nil || w.src.Keep(v))
		})
		if err == nil && units != nil {
			err = units.describe(ctx, &b, some)
		}
		if err != nil {
			return nil, false, err
		}
		for _, e := range some {
			size += len(e.Recorded)
		}
		if events = append(events, some...); !over && (size >= limit || len(events) >= replayEvents) {
			return events, true, nil
		}
	}
	return events, false, nil
}
