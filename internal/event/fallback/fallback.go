// Package fallback infers the facts that releases up to 0.5 did not record. It holds all such inferences, and each
// decides only where the record is missing.
//
//	fact                                   record                      inference
//	the end of a table's initial snapshot  coverage.Initial            InitialSnapshot, HasPendingSnapshot
//	the times of an import                 coverage.Imported           Import, ImportEnd, ImportSearch
//	the rows of a former source            coverage.ForeignRows        ForeignRow
//	the times that a recovery has lost     meta.Fork                   ForkTimes
//	the cause of a removal                 coverage.Record.Removals    RemovedByPolicy, Removal
//	the release that created a cluster     meta.Shard.CreatedLevel     CreatedLevel
//	the update of a row's key              event.KeyLinks              KeyUpdates
package fallback

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/feature"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// InitialSnapshot is what the events of a captured table show about its first snapshot.
//
// A snapshot's event that starts a stream shows that the row was missing until then. The last such event counts as the
// end, unless it belongs to a later snapshot, which is recognized by reading a row for the second time.
type InitialSnapshot struct {
	Source string `json:"source"`
	// End is the offset of its last row or, if it has none, of the table's first definition. Recorded is that row's time.
	End      uint64 `json:"end"`
	Recorded int64  `json:"recorded,omitempty"`
	// Superseded is set once a later snapshot has begun, so that End is final.
	Superseded bool `json:"superseded,omitempty"`
}

// After returns what is known after the table's next commits.
func (s InitialSnapshot) After(
	ctx context.Context, read logscan.ReadFunc, events iter.Seq[*eventwire.View],
) (InitialSnapshot, error) {
	if s.Superseded {
		return s, nil
	}
	beforeCommit := s // the first rows of a commit may be new even in a later snapshot
	var commitTime int64
	for e := range events {
		if e.Recorded != commitTime {
			beforeCommit = s
			commitTime = e.Recorded
		}
		if string(e.Type) != tabledef.RowRead {
			continue
		}
		if e.Revision == 1 {
			s.End = max(s.End, e.Offset)
			s.Recorded = e.Recorded
			continue
		}
		spec := event.ReadSpec{Scope: event.ScopeStream, Topic: e.Topic, Key: e.Key, Types: [][]byte{e.Type}}
		first, err := logscan.First(ctx, read, spec)
		if err != nil {
			return s, err
		}
		if first != nil && first.Offset < e.Offset {
			beforeCommit.Superseded = true
			return beforeCommit, nil
		}
	}
	return s, nil
}

// HasPendingSnapshot reports whether a database source has yet to complete a snapshot of the table that it captures into
// a topic of its own. It reads the members that the checkpoints of all database connectors share.
func HasPendingSnapshot(checkpoint []byte, topic string) (bool, error) {
	if len(checkpoint) == 0 {
		return false, nil
	}
	var decoded struct {
		Tables map[string]struct {
			Target        string `json:"to"`
			NeedsSnapshot bool   `json:"unread"`
		} `json:"tables"`
	}
	if err := json.Unmarshal(checkpoint, &decoded); err != nil {
		return false, fmt.Errorf("cannot decode the checkpoint of the source of topic %s: %w", topic, err)
	}
	for _, t := range decoded.Tables {
		if t.NeedsSnapshot && t.Target == topic+"/" {
			return true, nil
		}
	}
	return false, nil
}

// Import returns the span from the time of a topic's first event until it was recorded, or the zero span if it is an
// ordinary write. began is its recorded time, or 0 if there is no first event yet.
func Import(ctx context.Context, read logscan.ReadFunc, topic string) (span coverage.Span, began int64, _ error) {
	first, err := logscan.First(ctx, read, event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)})
	if err != nil || first == nil {
		return span, 0, err
	}
	span, err = importOf(first, first.Recorded)
	return span, first.Recorded, err
}

// generatedID matches the IDs that gesta import gives to the events that have none.
var generatedID = regexp.MustCompile(`^(line|row)-\d+-[0-9a-f]{32}(-\d+)?$`)

// importOf returns the span from an imported event's time, if it has one, until it was recorded. It returns the zero span
// unless the event has an importer's mark, or happened before a time and was recorded more than coverage.Window later.
func importOf(recorded *logscan.Event, before int64) (coverage.Span, error) {
	e, err := recorded.Decode()
	if err != nil {
		return coverage.Span{}, err
	}
	span := coverage.Span{Reason: coverage.Imported, Until: recorded.Recorded}
	if e.Metadata["committed_index"] != "" { // Committed has no times
		return span, nil
	}
	delay := max(e.RecordedTime.Sub(e.Time), 0)
	span.From = max(recorded.Recorded-int64(delay), 0)
	isLate := !e.Time.IsZero() && delay > coverage.Window && span.From < before
	if isLate || generatedID.Match(recorded.ID) {
		return span, nil
	}
	return coverage.Span{}, nil
}

// ImportRange selects the events of an ImportSearch. Its times are in Unix nanoseconds.
type ImportRange struct {
	// From is the first recorded time. A late event counts as imported if it happened before Before.
	From, Before int64
}

// maxSearchedEvents limits an ImportSearch, which every node repeats after a restart.
const maxSearchedEvents = 10_000

// ImportSearch finds the imported events among the first events of a range. A copy continues independently.
type ImportSearch struct {
	ImportRange
	// Spans has the times from each such event until it was recorded, in order.
	Spans []coverage.Span

	examined int
	// reached and offset are the recorded time and the offset of the last event that has been examined.
	reached int64
	offset  uint64
}

// Continue examines the events that have been added since the last call.
func (s *ImportSearch) Continue(ctx context.Context, read logscan.ReadFunc, topic string) error {
	if s.examined == maxSearchedEvents {
		return nil
	}
	s.Spans = slices.Clone(s.Spans)
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}
	spec.From = event.Point{Kind: event.AtTime, Time: time.Unix(0, max(s.From, s.reached))}
	for b, err := range logscan.Resume(ctx, read, spec) {
		if err != nil {
			return err
		}
		for e, err := range logscan.EventsOf(b) {
			if err == nil && e.Offset > s.offset {
				err = s.examine(e)
			}
			if err != nil || s.examined == maxSearchedEvents {
				return err
			}
		}
	}
	return nil
}

func (s *ImportSearch) examine(e *logscan.Event) error {
	span, err := importOf(e, s.Before)
	if err != nil {
		return err
	}
	s.examined++
	s.reached, s.offset = e.Recorded, e.Offset
	if span.From == span.Until {
		return nil
	}
	for last := len(s.Spans) - 1; last >= 0 && s.Spans[last].Until >= span.From; last-- {
		span.From = min(span.From, s.Spans[last].From)
		s.Spans = s.Spans[:last]
	}
	s.Spans = append(s.Spans, span)
	return nil
}

// ImportEnd is how far the import that Import has found is known to extend. It may pause, and has ended once the topic
// has received only other events for coverage.Window.
type ImportEnd struct {
	// Until is the recorded time of its last known event.
	Until int64
	Final bool
}

// Extend returns what is known now about an import that began at a recorded time. It skips a window at a time.
func (end ImportEnd) Extend(
	ctx context.Context, read logscan.ReadFunc, topic string, began int64, now time.Time,
) (ImportEnd, error) {
	end.Until = max(end.Until, began)
	for !end.Final {
		spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}
		spec.From = event.Point{Kind: event.AtTime, Time: time.Unix(0, end.Until+1)}
		next, err := logscan.First(ctx, read, spec)
		if err != nil || next == nil {
			return end, err
		}
		spec.From.Time = time.Unix(0, next.Recorded).Add(coverage.Window)
		spec.Backwards = true
		last, err := lastImported(logscan.Events(ctx, read, spec), began, end.Until)
		if err != nil {
			return end, err
		}
		if last == end.Until {
			end.Final = now.After(spec.From.Time)
			break
		}
		end.Until = last
	}
	return end, nil
}

// lastImported returns the recorded time of an import's last event in a backward read, but at least known.
func lastImported(events iter.Seq2[*logscan.Event, error], began, known int64) (int64, error) {
	for e, err := range events {
		if err != nil || e.Recorded <= known {
			return known, err
		}
		span, err := importOf(e, began)
		if err != nil || span.Until != 0 {
			return e.Recorded, err
		}
	}
	return known, nil
}

// ForkTimes returns the recorded times of the events before and after a fork, in Unix nanoseconds. Each is 0 if there is
// no such event.
func ForkTimes(ctx context.Context, read logscan.ReadFunc, fork position.Position) (before, after int64, err error) {
	timeOfFirst := func(from event.Point, backwards bool) (int64, error) {
		spec := event.ReadSpec{Scope: event.ScopeAll, Shard: fork.Shard, From: from, Backwards: backwards}
		e, err := logscan.First(ctx, read, spec)
		if err != nil || e == nil {
			return 0, err
		}
		return e.Recorded, nil
	}
	at := event.Point{Kind: event.AtPosition, Position: fork}
	before, err = timeOfFirst(at, true)
	if err != nil && errs.CodeOf(err) != errs.Trimmed {
		return 0, 0, err
	}
	after, err = timeOfFirst(at, false)
	if errs.CodeOf(err) == errs.Trimmed {
		after, err = timeOfFirst(event.Point{Kind: event.Start}, false)
	}
	return before, after, err
}

// StreamLister lists the streams of one shard.
type StreamLister interface {
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// ForeignRow searches for a row that a source did not find in the table that it took over from a source of another name.
// Its snapshot has written all other rows again.
type ForeignRow struct {
	Topic, Source string
	// Takeover is the offset of the source's first definition of the table.
	Takeover uint64

	checked        []byte // the streams up to this key have no such row, and cannot gain one
	replaced       uint64 // an offset by which they have lost their former rows; FindAt finds the lowest
	started, ended bool
}

// Find reports whether such a row exists. It continues where the previous call has stopped.
func (f *ForeignRow) Find(ctx context.Context, log StreamLister, read logscan.ReadFunc) (bool, error) {
	return f.search(log, func(stream event.StreamHead) (bool, error) {
		if stream.Offset > f.Takeover {
			f.replaced = max(f.replaced, stream.Offset)
			return false, nil
		}
		return f.isIn(ctx, read, stream.Key, event.Point{Kind: event.End})
	})
}

// NoneSince returns an offset from which no such row exists, once Find has found none.
func (f *ForeignRow) NoneSince() uint64 { return f.replaced }

// FindAt is like Find for a past position that follows the takeover. A search must use only one of the two methods.
func (f *ForeignRow) FindAt(ctx context.Context, log StreamLister, read logscan.ReadFunc, at position.Position) (bool, error) {
	takeover := event.Point{Kind: event.AtPosition, Position: at}
	takeover.Position.Offset = f.Takeover
	remains, err := f.search(log, func(stream event.StreamHead) (bool, error) {
		if f.Takeover < stream.Offset && stream.Offset <= f.replaced {
			return false, nil
		}
		found, err := f.isIn(ctx, read, stream.Key, takeover)
		if err != nil || !found {
			return false, err
		}
		spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(f.Topic), Key: stream.Key, From: takeover}
		next, err := logscan.First(ctx, read, spec)
		if next != nil {
			f.replaced = max(f.replaced, next.Offset)
		}
		return next == nil, cmp.Or(err, ctx.Err())
	})
	return remains || at.Offset < f.replaced, err
}

// search stops before the next stream that matches, and reports whether there is one.
func (f *ForeignRow) search(log StreamLister, matches func(event.StreamHead) (bool, error)) (bool, error) {
	const streamsPerPage = 1000
	for limit := 1; !f.ended; limit = streamsPerPage { // the row that was found last usually remains
		streams, more, err := log.Streams([]byte(f.Topic), nil, f.checked, f.started, limit)
		if err != nil {
			return false, err
		}
		for _, stream := range streams {
			found, err := matches(stream)
			if err != nil || found {
				return found, err
			}
			f.checked, f.started = stream.Key, true
		}
		f.ended = !more || len(streams) == 0
	}
	return false, nil
}

// isIn reports whether a stream has another source's row at a point.
func (f *ForeignRow) isIn(ctx context.Context, read logscan.ReadFunc, key []byte, at event.Point) (bool, error) {
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(f.Topic), Key: key, From: at, Backwards: true}
	newest, err := logscan.First(ctx, read, spec)
	if errs.CodeOf(err) == errs.Trimmed {
		return false, nil
	}
	if err != nil || newest == nil {
		return false, err
	}
	f.replaced = max(f.replaced, newest.Offset)
	e, err := newest.Decode()
	if err != nil {
		return false, err
	}
	hasRow := e.Type == tabledef.RowRead || e.Type == tabledef.RowInserted || e.Type == tabledef.RowUpdated
	return e.Source != f.Source && hasRow, nil
}

// RemovedByPolicy returns the highest offset of a topic that a retention policy may have removed, or 0. Only deletions
// and erasures in a topic without any known policy rule that out.
func RemovedByPolicy(log StreamLister, removed event.TopicRemoval, hadPolicy bool) (uint64, error) {
	if removed.Offset <= removed.DeletedUpTo {
		return 0, nil
	}
	if removed.ExpiredUpTo > removed.DeletedUpTo || hadPolicy {
		return removed.Offset, nil
	}
	for _, separator := range []string{"/", ":"} { // see event.Erasure.Name
		found, _, err := log.Streams([]byte(event.Erasures), []byte(removed.Topic+separator), nil, false, 1)
		if err != nil || len(found) > 0 {
			return 0, err
		}
	}
	return removed.Offset, nil
}

// Removal describes the events that a topic has lost.
type Removal struct {
	event.TopicRemoval
	// TrimmedUpTo is the offset up to which the shard's segments have been deleted.
	TrimmedUpTo uint64
	// HadPolicy is set if a known version of the topic has a retention policy, and HadLimit if one has a limit.
	HadPolicy, HadLimit bool
}

// ByLimit returns the offset up to which a result of RemovedByPolicy may be due to a trim under a retention limit, or 0.
// Only a topic whose known policies all compact rules that out.
func (r Removal) ByLimit(byPolicy uint64) uint64 {
	if r.HadPolicy && !r.HadLimit {
		return 0
	}
	return min(byPolicy, r.TrimmedUpTo)
}

// CreatedLevel returns a lower bound for the feature level of the release that created a cluster.
func CreatedLevel(compressesByDefault bool) uint32 {
	if compressesByDefault {
		return feature.Deployments
	}
	return feature.Cluster
}
