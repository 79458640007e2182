package coveragelog

import (
	"context"
	"iter"
	"regexp"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// These searches recognize imported events by their IDs, metadata and times. A killed import can leave a write after the
// end of its span, and releases up to 0.5 recorded no spans, as in test/compat/testdata/804d742c/imports.tar.gz.

// importOfFirst returns the span from the time of a topic's first event until it was recorded, or the zero span if it is an
// ordinary write. began is its recorded time, or 0 if there is no first event yet.
func importOfFirst(ctx context.Context, read logscan.ReadFunc, topic string) (span coverage.Span, began int64, _ error) {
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

// importRange selects the events of an importSearch. Its times are in Unix nanoseconds.
type importRange struct {
	// from is the first recorded time. A late event counts as imported if its time precedes before.
	from, before int64
}

// maxSearchedEvents limits an importSearch, which every node repeats after a restart.
const maxSearchedEvents = 10_000

// importSearch finds the imported events among the first events of a range. A copy continues independently.
type importSearch struct {
	importRange
	// spans has the times from each such event until it was recorded, in order.
	spans []coverage.Span

	examined int
	// reached and offset are the recorded time and the offset of the last event that has been examined.
	reached int64
	offset  uint64
}

// resume examines the events that have been added since the last call.
func (s *importSearch) resume(ctx context.Context, read logscan.ReadFunc, topic string) error {
	if s.examined == maxSearchedEvents {
		return nil
	}
	s.spans = slices.Clone(s.spans)
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}
	spec.From = event.Point{Kind: event.AtTime, Time: time.Unix(0, max(s.from, s.reached))}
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

func (s *importSearch) examine(e *logscan.Event) error {
	span, err := importOf(e, s.before)
	if err != nil {
		return err
	}
	s.examined++
	s.reached, s.offset = e.Recorded, e.Offset
	if span.From == span.Until {
		return nil
	}
	for last := len(s.spans) - 1; last >= 0 && s.spans[last].Until >= span.From; last-- {
		span.From = min(span.From, s.spans[last].From)
		s.spans = s.spans[:last]
	}
	s.spans = append(s.spans, span)
	return nil
}

// importEnd is how far the import that importOfFirst has found is known to extend. It may pause, and has ended once the topic
// has received only other events for coverage.Window.
type importEnd struct {
	// until is the recorded time of its last known event.
	until int64
	final bool
}

// extend returns what is known now about an import that began at a recorded time. It skips a window at a time.
func (end importEnd) extend(
	ctx context.Context, read logscan.ReadFunc, topic string, began int64, now time.Time,
) (importEnd, error) {
	end.until = max(end.until, began)
	for !end.final {
		spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(topic)}
		spec.From = event.Point{Kind: event.AtTime, Time: time.Unix(0, end.until+1)}
		next, err := logscan.First(ctx, read, spec)
		if err != nil || next == nil {
			return end, err
		}
		spec.From.Time = time.Unix(0, next.Recorded).Add(coverage.Window)
		spec.Backwards = true
		last, err := lastImported(logscan.Events(ctx, read, spec), began, end.until)
		if err != nil {
			return end, err
		}
		if last == end.until {
			end.final = now.After(spec.From.Time)
			break
		}
		end.until = last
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
