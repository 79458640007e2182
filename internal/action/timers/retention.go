package timers

import (
	"context"
	"crypto/rand"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// CopyForward appends a copy of each pending timer that precedes an offset, so that the log can be trimmed up to there.
// It returns the number of events that it has written, even with an error.
//
// A copy expects the revision of its original, so it cannot revive a timer that is cancelled or fires meanwhile. After
// such a conflict, the timer's newest event is beyond the offset too.
func CopyForward(ctx context.Context, log Log, before uint64) (written uint64, err error) {
	for b, err := range logscan.Batches(ctx, log.Read, setEvents()) {
		if err != nil {
			return written, err
		}
		commits, err := copies(ctx, log, b.Events, before)
		for _, result := range submit(ctx, log, commits) {
			if result == nil {
				written++
			} else if errs.CodeOf(result) != errs.Conflict {
				err = result
			}
		}
		if err != nil || b.Position.Offset >= before {
			return written, err
		}
	}
	return written, nil
}

// copies returns the commits that copy the pending timers among events that precede an offset. The timers of deleted
// senders are cancelled instead, because the tombstones may be trimmed as well.
func copies(ctx context.Context, log Log, events [][]byte, before uint64) ([]*event.Commit, error) {
	all, err := decodeAll(events, func(t *Timer) bool { return t.Offset < before })
	if err != nil {
		return nil, err
	}
	pending, err := stillPending(ctx, log, all)
	if err != nil {
		return nil, err
	}
	deleted, err := sendersDeleted(ctx, log, pending)
	if err != nil {
		return nil, err
	}
	commits := make([]*event.Commit, len(pending))
	for i, t := range pending {
		if deleted[i] {
			commits[i] = t.Cancel()
		} else {
			e := t.SetEvent()
			e.ID = rand.Text()
			commits[i] = t.supersede(e)
		}
		commits[i].FreesSpace = true
	}
	return commits, nil
}
