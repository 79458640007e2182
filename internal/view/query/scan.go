package query

import (
	"cmp"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/router"
)

// maxOpenReads limits the reads that a query has open, because their buffers are not part of SQLite's memory.
const maxOpenReads = 128

// eventSource is the state that the cursors of one query share.
type eventSource struct {
	// ends holds the position up to which each shard is read, so that all cursors see the same commits.
	ends map[uint32]shardEnd
	// allEnds and refreshErr are the result of fixTopics.
	allEnds    map[uint32]foundEnd
	refreshErr error

	// lost holds, for a query of the past, the removals of each shard.
	lost map[uint32]*retention.ShardLosses
	// checked has the parts whose past has been checked, and uncovered counts those with a warning.
	checked   map[topicShard]bool
	uncovered int

	permitted map[string]bool // by topic
	openReads int

	unmigrated, unconverted failures
	// sawTime and sawNullTime describe the values that the column time has returned.
	sawTime, sawNullTime bool
}

type failures struct {
	count int
	first string
}

func (f *failures) add(cause string) { f.count, f.first = f.count+1, cmp.Or(f.first, cause) }

func (s *eventSource) warnings() (warnings []notice.Notice) {
	if f := s.unmigrated; f.count > 0 {
		warnings = append(warnings, notice.New(notice.UnmigratedEvents,
			"events that could not be migrated appear as stored (%d); the first: %s", f.count, f.first))
	}
	if f := s.unconverted; f.count > 0 {
		warnings = append(warnings, notice.New(notice.UnconvertedData,
			"data that could not be converted to JSON is NULL (%d); the first: %s", f.count, f.first))
	}
	return warnings
}

func (s *eventSource) topicsRead() (topics []string) {
	for topic, permitted := range s.permitted {
		if permitted {
			topics = append(topics, topic)
		}
	}
	return topics
}

func comparePositions(a, b position.Position) int {
	return cmp.Or(cmp.Compare(a.Shard, b.Shard), cmp.Compare(a.Offset, b.Offset))
}

// permits reports whether the table events contains a topic.
func (x *execution) permits(topic []byte) bool {
	permitted, ok := x.events.permitted[string(topic)]
	if !ok {
		if x.events.permitted == nil {
			x.events.permitted = map[string]bool{}
		}
		permitted = x.mayRead(string(topic))
		x.events.permitted[string(topic)] = permitted
	}
	return permitted
}

// scans returns the scans that cover a selection. They have not been opened.
func (x *execution) scans(s *selection) (scans []*scan, err error) {
	if err := x.prepareMetadata(s); err != nil {
		return nil, err
	}
	add := func(shard uint32, scope event.Scope, topic []byte) {
		spec := event.ReadSpec{Scope: scope, Shard: shard, Topic: topic, Key: s.key, Types: s.types, Tags: s.tags, Backwards: s.backwards}
		scans = append(scans, &scan{x: x, selection: s, spec: spec, offsets: s.offset})
	}
	var topics []string
	switch {
	case s.topic != nil:
		topics = []string{string(s.topic)}
	case s.key != nil:
		topics = x.Meta.TopicNames()
	default:
		for _, shard := range x.Log.Shards() {
			add(shard, event.ScopeAll, nil)
		}
	}
	for _, topic := range topics {
		name := []byte(topic)
		switch t, exists := x.Topic(name); {
		case !exists, event.IsSystem(name), !x.permits(name):
		case s.key != nil:
			add(t.ShardOf(s.key), event.ScopeStream, name)
		default:
			for _, shard := range t.Shards() {
				add(shard, event.ScopeTopic, name)
			}
		}
	}
	if len(scans) == 0 {
		return nil, x.checkLog("table", eventsName, router.FirstShard)
	}
	return scans, nil
}

// scan reads a selection from one shard.
type scan struct {
	*selection
	x    *execution
	spec event.ReadSpec
	end  shardEnd
	// offsets is the part of the shard that remains to be read.
	offsets span
	reader  event.Reader
	opened  bool
	trimmed bool   // the last read started at, or reached, deleted events
	unread  uint64 // the events that remain until spec.Limit
	batch   [][]byte
	// passed is the offset up to which the reader has examined the shard.
	passed int64

	hasEvent bool
	recorded []byte
	view     eventwire.View
}

// next advances to the next event, and sets hasEvent if there is one.
func (s *scan) next() error {
	for s.offsets.low <= s.offsets.high {
		if len(s.batch) == 0 {
			if err := s.fetch(); err != nil {
				return err
			}
			continue
		}
		s.recorded, s.batch = s.batch[0], s.batch[1:]
		if err := eventwire.ViewRecorded(s.recorded, &s.view); err != nil {
			return errs.New(errs.Corrupt, "cannot decode a stored event of shard %d: %w", s.spec.Shard, err)
		}
		// Offsets, recorded times and the revisions of a stream all grow along the log.
		offset, revision, inStream := int64(s.view.Offset), int64(s.view.Revision), s.spec.Scope == event.ScopeStream
		below := offset < s.offsets.low || s.view.Recorded < s.selection.recorded.low || inStream && revision < s.revision.low
		above := offset > s.offsets.high || s.view.Recorded > s.selection.recorded.high || inStream && revision > s.revision.high
		switch {
		case above && !s.backwards, below && s.backwards:
			s.finish()
		case !above && !below:
			s.pass(offset)
			if s.hasEvent = s.spec.Scope != event.ScopeAll || s.x.permits(s.view.Topic); s.hasEvent {
				return nil
			}
		}
	}
	return nil
}

// pass removes the offsets up to and including offset, in the direction of the scan, from those that remain.
func (s *scan) pass(offset int64) {
	if s.backwards {
		s.offsets.high = min(s.offsets.high, offset-1)
	} else {
		s.offsets.low = max(s.offsets.low, offset+1)
	}
}

func (s *scan) finish() { s.offsets = span{1, 0} }

// fetch reads the next batch, which may be empty.
func (s *scan) fetch() error {
	s.x.yield()
	if err := s.x.ctx.Err(); err != nil {
		return err
	}
	if s.passed > 0 {
		if s.pass(s.passed); s.offsets.low > s.offsets.high {
			return nil
		}
	}
	var b event.Batch
	var err error
	if s.reader == nil {
		err = s.open()
	}
	if err == nil {
		b, err = s.nextBatch()
	}
	switch {
	case err == nil:
		s.batch, s.unread, s.passed = b.Events, s.unread-uint64(len(b.Events)), int64(b.Position.Offset)
		if s.backwards {
			s.passed++
		}
	case err == io.EOF && s.spec.Limit > 0 && s.unread == 0:
		s.close()
	case err == io.EOF:
		s.finish()
	case errs.CodeOf(err) == errs.Trimmed: // the table has no deleted events, so continue with the first retained one
		s.close()
		s.trimmed = true
	default:
		return err
	}
	return nil
}

func (s *scan) nextBatch() (event.Batch, error) {
	if !s.end.local {
		defer s.x.pause()()
	}
	return s.reader.Next(s.x.ctx)
}

// open starts a read of the remaining offsets. Only the first read has a limit.
func (s *scan) open() (err error) {
	if s.end, err = s.x.endOf(s.spec.Shard); err != nil {
		return err
	}
	if err := s.checkCoverage(); err != nil {
		return err
	}
	if s.offsets.high = min(s.offsets.high, int64(s.end.Offset)); s.offsets.low > s.offsets.high {
		return io.EOF
	}
	if s.x.at != nil && !s.opened {
		if err := s.checkRetained(); err != nil {
			return err
		}
	}
	if s.x.events.openReads >= maxOpenReads {
		return errLimit("query_reads", "the query needs more than %d reads of the log at once; use the table events less often in one statement", maxOpenReads)
	}
	s.spec.From, s.spec.Stale, s.spec.Limit = s.startingPoint(), s.end.local || s.x.stale, 0
	if !s.opened {
		s.spec.Limit = s.firstRead
	}
	s.opened, s.trimmed, s.unread = true, false, s.spec.Limit
	reader, err := s.end.log.Read(s.x.ctx, s.spec)
	if err == nil {
		s.reader = reader
		s.x.events.openReads++
	}
	return err
}

// startingPoint chooses among the bounds of the selection.
func (s *scan) startingPoint() event.Point {
	bound := func(of span) (n int64, isSet bool) {
		if s.backwards {
			return of.high, of.high < everything.high
		}
		return of.low, of.low > everything.low
	}
	_, byOffset := bound(s.offset)
	first := !s.opened && !byOffset
	if n, ok := bound(s.revision); ok && first && s.spec.Scope == event.ScopeStream {
		return event.Point{Kind: event.Number, Number: uint64(n)}
	}
	if n, ok := bound(s.selection.recorded); ok && first {
		return event.Point{Kind: event.AtTime, Time: time.Unix(0, n).UTC()}
	}
	at := s.end.Position
	switch {
	case s.backwards:
		at.Offset = uint64(s.offsets.high)
	case s.trimmed || s.offsets.low <= 1:
		return event.Point{Kind: event.Start}
	default:
		at.Offset = uint64(s.offsets.low - 1)
	}
	return event.Point{Kind: event.AtPosition, Position: at}
}

func (s *scan) close() {
	if s.reader != nil {
		s.reader.Close()
		s.reader = nil
		s.x.events.openReads--
	}
}
