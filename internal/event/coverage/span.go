package coverage

import (
	"cmp"
	"slices"
)

// The keys of the streams that hold spans start with SpansPrefix.
const (
	SpansPrefix   = KeyPrefix + "spans/"
	CapturePrefix = SpansPrefix + "capture/"
)

// SourceKey returns the key of the stream whose spans apply to all of a source's tables.
func SourceKey(sourceID string) string { return SpansPrefix + "source/" + sourceID }

// CaptureKey returns the key of the stream that describes the table that a source captures into a topic.
func CaptureKey(topic, sourceID string) string { return CapturePrefix + topic + "/" + sourceID }

// ImportKey returns the key of the stream that has a topic's Imported spans.
func ImportKey(topic string) string { return SpansPrefix + "import/" + topic }

// Reason is why the log does not cover a span. A reader must accept reasons that it does not know.
type Reason string

// The reasons of spans.
const (
	Initial     Reason = "initial"      // the table's first snapshot has not ended
	Unrecorded  Reason = "unrecorded"   // an earlier release captured the table, and recorded no spans
	Gap         Reason = "gap"          // upstream changes are missing
	NotFollowed Reason = "not_followed" // the source skips some of the table's rows or changes
	Snapshot    Reason = "snapshot"     // a later snapshot is required or running
	Behind      Reason = "behind"       // the source lags by more than Window, or does not run
	Transaction Reason = "transaction"  // the log has only some parts of an upstream transaction
	ReadAhead   Reason = "read_ahead"   // a row has values that were queried after its transaction
	ForeignRows Reason = "foreign_rows" // the topic has rows of another source that the last snapshot did not find
	Imported    Reason = "imported"     // events of that time were imported later
	Summarized  Reason = "summarized"   // the span encloses others whose own records have been trimmed
)

// Span is a range of recorded time that the log does not cover. Its times are in Unix nanoseconds.
type Span struct {
	// Number identifies the span within its stream.
	Number uint64 `json:"number,omitempty"`
	Reason Reason `json:"reason"`
	// From is the first time in the span, or 0 for the beginning.
	From int64 `json:"from,omitempty"`
	// Until is the first time after the span, or 0 while it is open.
	Until int64 `json:"until,omitempty"`
	// UntilOffset is the first position after the span, or 0. It takes precedence over Until, which is slightly later.
	UntilOffset uint64 `json:"until_offset,omitempty"`
	// Import identifies the import that extends an Imported span.
	Import string `json:"import,omitempty"`
	// Unfinished is set until that import reports its end. A write that it has sent can still follow the span.
	Unfinished bool `json:"unfinished,omitempty"`
}

// IsOpen reports whether the span has no end yet.
func (s Span) IsOpen() bool { return s.Until == 0 }

// maxClosedSpans is the number of closed spans that Next retains.
const maxClosedSpans = 4

// Next returns a copy of a stored record, to be changed and passed to NewCommit. It bounds the record's size by merging
// the spans that ended first into Earlier.
func (r Record) Next() Record {
	closed := slices.DeleteFunc(slices.Clone(r.Spans), func(s Span) bool { return s.IsOpen() || s.Reason == Initial })
	slices.SortStableFunc(closed, func(a, b Span) int { return cmp.Compare(a.Until, b.Until) })
	merged := closed[:max(len(closed)-maxClosedSpans, 0)]
	for _, s := range merged {
		earlier := cmp.Or(r.Earlier, &s)
		r.Earlier = &Span{
			Reason:      Summarized,
			From:        min(earlier.From, s.From),
			Until:       max(earlier.Until, s.Until),
			UntilOffset: max(earlier.UntilOffset, s.UntilOffset),
			Unfinished:  earlier.Unfinished || s.Unfinished,
		}
	}
	r.Spans = slices.DeleteFunc(slices.Clone(r.Spans), func(s Span) bool { return slices.Contains(merged, s) })
	return r
}

// Add numbers a new span and appends it to the record.
func (r *Record) Add(s Span) {
	r.LastSpan++
	s.Number = r.LastSpan
	r.Spans = append(r.Spans, s)
}
