package coverage

import (
	"cmp"
	"slices"
	"strings"
)

// Index holds the spans of one shard. The zero value is empty. Add must not run concurrently with any other method.
type Index struct {
	streams map[string]stream
	sources map[string][]string // IDs by topic, in the order in which the sources took it over
}

// stream is the newest record of a stream, and what is known about the spans in its Earlier.
type stream struct {
	Record
	earlier []Span
}

// Add adds the data of an event whose key starts with SpansPrefix. It expects each stream's records in log order, and
// ignores copies. If records are missing, checks report more times as uncovered, but never fewer.
func (x *Index) Add(key string, data []byte) error {
	next, err := Parse(key, data)
	if err != nil {
		return err
	}
	if x.streams == nil {
		x.streams = map[string]stream{}
		x.sources = map[string][]string{}
	}
	x.streams[key] = x.streams[key].with(next)
	if topic, id, ok := SplitCaptureKey(key); ok {
		since := func(id string) int64 { return x.streams[CaptureKey(topic, id)].Since }
		ids := append(slices.Clone(x.sources[topic]), id)
		slices.SortFunc(ids, func(a, b string) int { return cmp.Or(cmp.Compare(since(a), since(b)), cmp.Compare(a, b)) })
		x.sources[topic] = slices.Compact(ids)
	}
	return nil
}

// SplitCaptureKey returns the arguments of CaptureKey, or false for the key of another stream.
func SplitCaptureKey(key string) (topic, sourceID string, ok bool) {
	rest, ok := strings.CutPrefix(key, CapturePrefix)
	if !ok {
		return "", "", false
	}
	return strings.Cut(rest, "/")
}

// with returns the stream after one more record.
func (s stream) with(next Record) stream {
	switch {
	case next.Sequence <= s.Sequence:
		return s
	case next.Earlier == nil:
		return stream{Record: next}
	case next.Sequence > s.Sequence+1:
		return stream{next, []Span{*next.Earlier}}
	}
	for _, span := range s.Spans {
		if !slices.ContainsFunc(next.Spans, func(other Span) bool { return other.Number == span.Number }) {
			s.earlier = append(s.earlier, span)
		}
	}
	return stream{next, s.earlier}
}

// Sources returns the IDs of the sources that have captured a table into a topic. The current one is last.
func (x *Index) Sources(topic string) []string { return x.sources[topic] }

// Collations returns the Record.Collations of a topic's current source. The caller must not modify them.
func (x *Index) Collations(topic string) map[string]Collation {
	ids := x.sources[topic]
	if len(ids) == 0 {
		return nil
	}
	return x.streams[CaptureKey(topic, ids[len(ids)-1])].Collations
}

// TimeZone returns the Record.TimeZone of a topic's current source.
func (x *Index) TimeZone(topic string) string {
	ids := x.sources[topic]
	if len(ids) == 0 {
		return ""
	}
	return x.streams[CaptureKey(topic, ids[len(ids)-1])].TimeZone
}

// HasImports reports whether an import into a topic is recorded.
func (x *Index) HasImports(topic string) bool { return x.streams[ImportKey(topic)].Sequence > 0 }

// ResyncedAfter reports whether a snapshot of a captured table began after an offset.
func (x *Index) ResyncedAfter(topic string, offset uint64) bool {
	return x.hasCapture(topic, func(s stream) bool { return s.SnapshotAfter >= offset })
}

// hasCapture reports whether the stream of one of a topic's sources matches.
func (x *Index) hasCapture(topic string, matches func(stream) bool) bool {
	return slices.ContainsFunc(x.sources[topic], func(id string) bool { return matches(x.streams[CaptureKey(topic, id)]) })
}

// UnfinishedImports returns the ends of the spans of a topic's unfinished imports.
func (x *Index) UnfinishedImports(topic string) (ends []int64) {
	stream := x.streams[ImportKey(topic)]
	for _, s := range slices.Concat(stream.earlier, stream.Spans) {
		if s.Unfinished {
			ends = append(ends, s.Until)
		}
	}
	return ends
}
