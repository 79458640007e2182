package retention

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Only the IDs of two events link the streams of a row whose key was updated; see tabledef.KeyUpdateID. A removal
// therefore records the other key before it hides the events.

const (
	typeRowInserted = "RowInserted"
	typeRowDeleted  = "RowDeleted"
	// maxRowKeys limits event.Erasure.RowKeys.
	maxRowKeys = 16
	// keySearchTimeout limits the searches of one call, so that they cannot make its erasures time out.
	keySearchTimeout = leaderTimeout / 5
	// shortStreamEvents is the number of a stream's events that are examined even after that timeout.
	shortStreamEvents = 256
	// maxOutsideCommit is the number of events that are examined beyond a commit, because a transaction may be split.
	maxOutsideCommit = 8
)

// mayBeCapturedRow reports whether a stream may belong to a captured row, given its newest event or nil.
func mayBeCapturedRow(newest *eventwire.Recorded) bool {
	return newest != nil && (strings.HasPrefix(newest.Type, "Row") || newest.Type == "gesta.refused")
}

// findRowKeys sets e.RowKeys and e.RowKeysIncomplete. It returns no error, because an unreadable event must not prevent
// an erasure. A zero deadline means none.
func (w *Worker) findRowKeys(ctx context.Context, e *event.Erasure, deadline time.Time) {
	isLate := func() bool { return !deadline.IsZero() && w.Clock.Now().After(deadline) }
	spec := streamSpec(e.Topic, e.Key)
	spec.Stale = true // the caller has just read the newest event
	examined := 0
	for change, err := range logscan.Events(ctx, w.Log.Read, spec) {
		examined++
		if err != nil || examined > shortStreamEvents && isLate() {
			e.RowKeysIncomplete = true
			return
		}
		isInsertion := string(change.Type) == typeRowInserted
		if !isInsertion && string(change.Type) != typeRowDeleted {
			continue
		}
		id, updatesKey := tabledef.OtherKeyUpdateID(string(change.ID), isInsertion)
		if !updatesKey {
			continue
		}
		if isLate() {
			e.RowKeysIncomplete = true
			return
		}
		if key, found := w.findOtherKey(ctx, change, id); found {
			addRowKeys(e, key)
		} else {
			e.RowKeysIncomplete = true
		}
	}
}

// findOtherKey returns the key of the other event of a key update, which has the given ID. A commit groups its events by
// stream, so that event can be on either side.
func (w *Worker) findOtherKey(ctx context.Context, e *logscan.Event, id string) (key string, found bool) {
	spec := event.ReadSpec{Scope: event.ScopeAll, From: event.Point{Kind: event.Number, Number: e.Offset}, Stale: true}
	isInsertion := string(e.Type) == typeRowInserted
	spec.Backwards = isInsertion
	adjacent, opposite := spec, spec
	adjacent.Limit = 2 // the usual case needs no full batch
	opposite.Backwards = !isInsertion
	for _, spec := range []event.ReadSpec{adjacent, spec, opposite} {
		outside := 0
		for other, err := range logscan.Events(ctx, w.Log.Read, spec) {
			if err != nil || outside == maxOutsideCommit {
				break
			}
			if string(other.ID) == id && string(other.Topic) == string(e.Topic) {
				return string(other.Key), true
			}
			if other.Recorded != e.Recorded {
				outside++
			}
		}
	}
	return "", false
}

// addRowKeys adds keys to e.RowKeys, up to the limit.
func addRowKeys(e *event.Erasure, keys ...string) {
	for _, key := range keys {
		switch {
		case key == e.Key || slices.Contains(e.RowKeys, key):
		case len(e.RowKeys) == maxRowKeys:
			e.RowKeysIncomplete = true
		default:
			e.RowKeys = append(e.RowKeys, key)
		}
	}
}
