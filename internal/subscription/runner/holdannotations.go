package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// maxAnnotated is the number of holds per lane that annotateHolds checks, in addition to those with a sealed reason.
// Each check costs a read.
const maxAnnotated = 100

// annotateHolds completes the reasons of a lane's holds with the consumer's reason. If detailed is set, it also adds
// the sink's message, or that the event was deleted or outlasted the retention hold.
func annotateHolds(ctx context.Context, r *laneRunner, all []lane.Held, detailed bool) {
	var messages map[subscription.HoldKey]string
	if detailed && len(all) > 0 {
		messages = r.holdMessages()
	}
	for i := range all {
		h := &all[i]
		if h.Refused || h.EncryptedReason == "" && (!detailed || i >= maxAnnotated) {
			continue
		}
		next, stored, err := firstEventFrom(ctx, r.log, h)
		subject, message := sensitive.Event(h.Topic, h.Key, h.Revision), messages[h.Event(h.Revision)]
		switch {
		case err != nil:
		case next == 0:
			h.Reason = "the event has been deleted and there is nothing to replay; original error: " + h.Reason
		case next != h.Revision:
			h.Reason = fmt.Sprintf("the event has been deleted, so a replay starts at revision %d; original error: %s", next, h.Reason)
		case h.EncryptedReason != "":
			h.Reason = sensitive.Mark(subject, h.Reason, cmp.Or(lane.DecryptReason(stored, h.EncryptedReason), h.Reason))
		case !strings.Contains(h.Reason, message):
			h.Reason = sensitive.Mark(subject, h.Reason, h.Reason+": "+message)
		}
	}
}

// firstEventFrom returns the revision and encoding of the stream's first remaining event at or after the held one. The
// revision is 0 if there is none.
func firstEventFrom(ctx context.Context, log Log, h *lane.Held) (revision uint64, stored []byte, err error) {
	r, err := log.Read(ctx, event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(h.Topic), Key: []byte(h.Key),
		From: event.Point{Kind: event.Number, Number: h.Revision}, Limit: 1, Stale: true})
	if code := errs.CodeOf(err); code == errs.NotFound {
		return 0, nil, nil
	} else if err != nil {
		return 0, nil, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return 0, nil, nil
		}
		if err != nil {
			return 0, nil, err
		}
		if len(b.Events) > 0 {
			var v eventwire.View
			err := eventwire.ViewRecorded(b.Events[0], &v)
			return v.Revision, slices.Clone(v.Event), err
		}
	}
}

// holdMessages returns the sink's messages about the lane's held events.
func (r *laneRunner) holdMessages() map[subscription.HoldKey]string {
	w, _ := r.state()
	got := make(chan map[subscription.HoldKey]string, 1)
	if w == nil || !w.post(func() { got <- w.core.HoldMessages() }) {
		return nil
	}
	return <-got
}
