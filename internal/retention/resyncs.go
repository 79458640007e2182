package retention

import (
	"context"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// A key update that a source has missed has no link. The next snapshot shows it as a new and a deleted row or, if both
// keys remain in use, as two changed rows. A receipt therefore warns about every row that precedes the end of a resync.

// tableResync is one source's record for the table that has a key prefix.
type tableResync struct {
	coverage.Resync
	keyPrefix string
}

// loadResyncs reads the records of the topic that has lost the given events.
func (w *Worker) loadResyncs(ctx context.Context, removed event.TopicRemoval) (all []tableResync, _ error) {
	prefix := coverage.ResyncKey(coverage.Rows{Topic: removed.Topic}, "")
	err := w.eachCoverage(ctx, prefix, func(rest string, r coverage.Record) error {
		rows, _, _ := coverage.SplitResyncKey(prefix + rest)
		if r.Resync.IsOpen() || r.Resync.UpTo > removed.DeletedUpTo {
			all = append(all, tableResync{r.Resync, rows.KeyPrefix})
		}
		return nil
	})
	return all, err
}

// mayHaveMissedChanges reports whether a row may have existed while its table's changes were not streamed. oldest is
// the oldest event of its stream, or nil.
func mayHaveMissedChanges(key string, oldest *logscan.Event, resyncs []tableResync) bool {
	var upTo uint64
	for _, r := range resyncs {
		if !strings.HasPrefix(key, r.keyPrefix) {
			continue
		}
		if r.IsOpen() {
			return true
		}
		upTo = max(upTo, r.UpTo)
	}
	if upTo == 0 {
		return false
	}
	if oldest == nil || oldest.Offset <= upTo {
		return true
	}
	// A stream also begins with an update if all of the row's earlier events have expired.
	startsRow := oldest.Revision == 1 || oldest.Begins && string(oldest.Type) == tabledef.RowInserted
	return !startsRow
}
