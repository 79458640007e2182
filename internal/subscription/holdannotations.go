package subscription

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// maxDeletedChecks is the maximum number of holds per lane that annotateDeleted checks. Each check costs a read.
const maxDeletedChecks = 100

// annotateDeleted extends the reason of each hold whose event is no longer in the log, because it was deleted or
// outlasted the retention hold.
func annotateDeleted(ctx context.Context, log Log, all []Held) {
	for i := range all[:min(len(all), maxDeletedChecks)] {
		h := &all[i]
		if h.Refused {
			continue
		}
		next, err := firstRevisionFrom(ctx, log, h)
		switch {
		case err != nil || next == h.Revision:
		case next == 0:
			h.Reason = "the event has been deleted and there is nothing to replay; original error: " + h.Reason
		default:
			h.Reason = fmt.Sprintf("the event has been deleted, so a replay starts at revision %d; original error: %s", next, h.Reason)
		}
	}
}

// firstRevisionFrom returns the stream's first remaining revision at or after the held one, or 0 if there is none.
func firstRevisionFrom(ctx context.Context, log Log, h *Held) (uint64, error) {
	r, err := log.Read(ctx, event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(h.Topic), Key: []byte(h.Key),
		From: event.Point{Kind: event.Number, Number: h.Revision}, Limit: 1, Stale: true})
	if code := errs.CodeOf(err); code == errs.NotFound {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return 0, nil
		}
		if err != nil {
			return 0, err
		}
		if len(b.Events) > 0 {
			var v eventwire.View
			err := eventwire.ViewRecorded(b.Events[0], &v)
			return v.Revision, err
		}
	}
}
