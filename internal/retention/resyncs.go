package retention

import (
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
)

// If a source has missed the update of a key, the next snapshot finds one row and deletes another. Nothing links the
// two, so a receipt can only warn about every row that a snapshot other than the table's first has found or deleted,
// or may have found, because the event with which the row appeared is gone.

const (
	// maxSnapshotSearch limits the events that are examined in a stream, and in the topic after the row's appearance.
	maxSnapshotSearch = 4096
	// shortSnapshotSearch is the number of a stream's events that are examined even after the deadline.
	shortSnapshotSearch = 256
	// maxRereadLookups limits the other streams that are examined for one appearance.
	maxRereadLookups = 16
)

// firstSnapshot is what the coverage records state about a table's first snapshot. Tables that share a topic have none.
type firstSnapshot struct {
	// endOffset is the offset of its end, or 0 if that is not recorded.
	endOffset uint64
	// allRows is set if every row that existed at endOffset has a stream.
	allRows bool
	// takeover is the first recorded time at which a source continued an earlier capture of the table, or 0.
	takeover int64
	// isRepeated is set if another snapshot has followed it.
	isRepeated bool
}

// loadFirstSnapshot reads the records of the topic that has lost the given events.
func (w *Worker) loadFirstSnapshot(ctx context.Context, removed event.TopicRemoval) (first firstSnapshot, _ error) {
	err := w.eachCoverage(ctx, coverage.CaptureKey(removed.Topic, ""), func(_ string, r coverage.Record) error {
		i := slices.IndexFunc(r.Spans, func(s coverage.Span) bool { return s.Reason == coverage.Initial })
		first.isRepeated = first.isRepeated || hasLaterSnapshot(r, removed.DeletedUpTo)
		switch {
		case i < 0:
			if removed.DeletedUpTo == 0 && (first.takeover == 0 || r.Since < first.takeover) {
				first.takeover = r.Since
			}
		case r.Spans[i].UntilOffset > max(first.endOffset, removed.DeletedUpTo):
			initial := r.Spans[i]
			skipsRows := func(s coverage.Span) bool { return s.Reason == coverage.NotFollowed && s.From <= initial.Until }
			first.endOffset = initial.UntilOffset
			first.allRows = !slices.ContainsFunc(r.Spans, skipsRows) && (r.Earlier == nil || r.Earlier.From > initial.Until)
		}
		return nil
	})
	return first, err
}

// hasLaterSnapshot reports whether a record shows a snapshot other than the table's first, after an offset.
func hasLaterSnapshot(r coverage.Record, after uint64) bool {
	firstEnd := after + 1
	for _, s := range r.Spans {
		switch {
		case s.Reason == coverage.Initial && s.IsOpen():
			return false
		case s.Reason == coverage.Initial:
			firstEnd = max(firstEnd, s.UntilOffset)
		case s.Reason == coverage.Snapshot && (s.IsOpen() || s.UntilOffset > after):
			return true
		}
	}
	return r.SnapshotAfter >= firstEnd
}

// changedByLaterSnapshot reports whether a snapshot other than the table's first may have found or deleted a row.
// Once isLate returns true, it assumes so instead of searching further.
func (w *Worker) changedByLaterSnapshot(
	ctx context.Context, topic, key string, first firstSnapshot, isLate func() bool,
) (bool, error) {
	spec := streamSpec(topic, key)
	spec.Stale, spec.Limit = true, maxSnapshotSearch
	examined, deleted := 0, false
	for e, err := range logscan.Events(ctx, w.Log.Read, spec) {
		if err != nil || isSnapshotDeletion(e) || examined > shortSnapshotSearch && isLate() {
			return err == nil, err
		}
		appears := deleted || e.Revision == 1 || e.Begins
		originUnknown := examined == 0 && (!appears || lacksInsertion(e))
		switch {
		case originUnknown && (first.isRepeated || isSnapshotRead(e)):
			return true, nil
		case !appears:
		case isSnapshotRead(e):
			if later, err := w.isInLaterSnapshot(ctx, e, first, isLate); later || err != nil {
				return later, err
			}
		case e.Revision == 1 && first.allRows && e.Offset > first.endOffset && lacksInsertion(e):
			return true, nil // the row changed before the snapshot could read it
		}
		examined, deleted = examined+1, isRowDeletion(e)
	}
	if examined < maxSnapshotSearch {
		return false, nil
	}
	newest, err := logscan.Newest(ctx, w.Log.Read, spec)
	return newest != nil && isSnapshotDeletion(newest), err
}

// isInLaterSnapshot reports whether the event with which a row appears follows the table's first snapshot.
func (w *Worker) isInLaterSnapshot(
	ctx context.Context, read *logscan.Event, first firstSnapshot, isLate func() bool,
) (bool, error) {
	prefix, err := w.tablePrefix(ctx, string(read.Topic), string(read.Key))
	switch {
	case err != nil:
		return false, err
	case prefix != "":
	case first.endOffset > 0:
		return read.Offset > first.endOffset, nil
	case first.takeover > 0 && read.Recorded >= first.takeover:
		return true, nil
	}
	if isLate() {
		return true, nil
	}
	return w.inferLaterSnapshot(ctx, read, prefix)
}

// inferLaterSnapshot is isInLaterSnapshot for a table without a record. A later snapshot reads other rows again, and
// ends with its deletions. Any snapshot that follows it reads the same row again before it deletes others.
func (w *Worker) inferLaterSnapshot(ctx context.Context, read *logscan.Event, prefix string) (bool, error) {
	_, at, err := w.Log.Head(ctx, read.Topic, read.Key)
	if err != nil {
		return false, err
	}
	at.Offset = read.Offset
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: read.Topic, Stale: true, Limit: maxSnapshotSearch}
	spec.From = event.Point{Kind: event.AtPosition, Position: at}
	lookups := 0
	for e, err := range logscan.Events(ctx, w.Log.Read, spec) {
		switch {
		case err != nil:
			return false, err
		case !strings.HasPrefix(string(e.Key), prefix):
		case isSnapshotDeletion(e):
			return true, nil
		case string(e.Key) == string(read.Key) && (isSnapshotRead(e) || isRowDeletion(e)):
			return false, nil
		case lookups == maxRereadLookups:
		case e.Recorded == read.Recorded && e.Revision > 1 && !e.Begins && isSnapshotRead(e):
			lookups++
			other := streamSpec(string(e.Topic), string(e.Key))
			other.Stale = true
			oldest, err := logscan.First(ctx, w.Log.Read, other)
			if err != nil || oldest != nil && oldest.Offset < e.Offset && isSnapshotRead(oldest) {
				return err == nil, err
			}
		}
	}
	return false, nil
}

// tablePrefix returns the part of a stream's key that names its table in a shared topic, or "".
func (w *Worker) tablePrefix(ctx context.Context, topic, key string) (string, error) {
	table, _, _ := strings.Cut(key, "/")
	definition, _, err := w.Log.Head(ctx, []byte(event.Tables), []byte(topic+"/"+table+"/"))
	if err != nil || definition.Revision == 0 {
		return "", err
	}
	return table + "/", nil
}

// lacksInsertion reports whether an event is a streamed change of a row that must have existed before.
func lacksInsertion(e *logscan.Event) bool {
	return (string(e.Type) == "RowUpdated" || isRowDeletion(e)) && fallback.IsSourceEventID(e.ID)
}

func isRowDeletion(e *logscan.Event) bool {
	return string(e.Type) == "RowDeleted" || string(e.Type) == resource.TypeDelete
}

func isSnapshotDeletion(e *logscan.Event) bool { return isRowDeletion(e) && isFromSnapshot(e) }

func isSnapshotRead(e *logscan.Event) bool {
	return (string(e.Type) == "RowRead" || string(e.Type) == resource.TypeUpsert) && isFromSnapshot(e)
}

// isFromSnapshot reports whether a source has written an event without the time of an upstream transaction.
func isFromSnapshot(e *logscan.Event) bool {
	var r eventwire.Recorded
	return eventwire.AliasRecorded(e.Encoded, &r) == nil && r.Time.IsZero() && fallback.IsSourceEventID(e.ID)
}
