package runner

import (
	"cmp"
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// maxAnnotated is the number of holds per lane that annotateHolds checks, in addition to those with a sealed reason.
// Each check costs a read.
const maxAnnotated = 100

// annotateHolds completes the reasons of a lane's holds with the consumer's reason. If detailed is set, it also adds
// the sink's message, or that the event was deleted or outlasted the retention hold.
func annotateHolds(ctx context.Context, r *laneRunner, all []lane.Held, detailed bool) {
	for i := range all {
		h := &all[i]
		if h.Refused || h.EncryptedReason == "" && (!detailed || i >= maxAnnotated) {
			continue
		}
		first, err := firstEvent(ctx, r.log, streamFrom([]byte(h.Topic), []byte(h.Key), h.Revision))
		switch next := first.View.Revision; {
		case err != nil && errs.CodeOf(err) != errs.NotFound:
		case next == 0:
			h.Reason = "the event has been deleted and there is nothing to replay; original error: " + h.Reason
		case next != h.Revision:
			h.Reason = fmt.Sprintf("the event has been deleted, so a replay starts at revision %d; original error: %s", next, h.Reason)
		case h.EncryptedReason != "":
			h.Reason = sensitive.Mark(lane.SubjectOf(&first.View), h.Reason, cmp.Or(lane.DecryptReason(first.View.Event, h.EncryptedReason), h.Reason))
		default:
			h.Reason = cmp.Or(h.Detail, h.Reason)
		}
	}
}
