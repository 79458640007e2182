package source

import (
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

// spanSet holds the coverage records of one source, including the changes that are not committed yet. Each stream has
// at most one open span for each reason.
//
// A span opens in a commit that precedes the first affected row. It closes in a commit that follows the last one,
// because the record must state that row's offset: a copy made by a trim would not have its own commit's. A crash
// between the commits leaves the span open, and the next worker closes it.
type spanSet struct {
	records map[string]*coverage.Record // by stream key
	changed map[string]bool             // keys of the records that are not part of a write yet

	// These spans close once a revision of the checkpoint is committed, or a heartbeat with that number has completed.
	untilRevision, untilHeartbeat map[spanID]uint64
	// lastChange is the position after the latest commit that changed a table or opened a span.
	lastChange uint64
	// notBefore is the latest start of a span that is not part of a write yet, or 0.
	notBefore int64
}

// spanID identifies an open span.
type spanID struct {
	key    string
	reason coverage.Reason
}

// keyedRecord is the argument of coverage.NewCommit.
type keyedRecord struct {
	key string
	coverage.Record
}

func newSpanSet(stored map[string]*coverage.Record, end uint64) spanSet {
	return spanSet{
		records: stored, changed: map[string]bool{}, lastChange: end,
		untilRevision: map[spanID]uint64{}, untilHeartbeat: map[spanID]uint64{},
	}
}

// get returns the current record of a stream, which is empty if there is none.
func (s *spanSet) get(key string) coverage.Record {
	if r := s.records[key]; r != nil {
		return *r
	}
	return coverage.Record{}
}

// edit returns the record of a stream for modification, and schedules its write.
func (s *spanSet) edit(key string) *coverage.Record {
	if !s.changed[key] {
		s.records[key] = new(s.get(key).Next())
		s.changed[key] = true
	}
	return s.records[key]
}

func (id spanID) matches(s coverage.Span) bool { return s.Reason == id.reason && s.IsOpen() }

// isOpen reports whether a span is open, even if it is about to close.
func (s *spanSet) isOpen(id spanID) bool { return slices.ContainsFunc(s.get(id.key).Spans, id.matches) }

// isActive reports whether a span is open and its cause persists.
func (s *spanSet) isActive(id spanID) bool {
	return s.isOpen(id) && s.untilRevision[id] == 0 && s.untilHeartbeat[id] == 0
}

// open starts a span, or continues one that is about to close.
func (s *spanSet) open(id spanID, from int64) {
	delete(s.untilRevision, id)
	delete(s.untilHeartbeat, id)
	if !s.isOpen(id) {
		s.edit(id.key).Add(coverage.Span{Reason: id.reason, From: from})
		s.notBefore = max(s.notBefore, from, 1)
	}
}

// close ends an open span. offset is its Span.UntilOffset.
func (s *spanSet) close(id spanID, now time.Time, offset uint64) {
	spans := s.edit(id.key).Spans
	span := &spans[slices.IndexFunc(spans, id.matches)]
	span.Until = max(now.UnixNano(), span.From+1)
	span.UntilOffset = offset
}

// closeDue closes the spans in untilRevision or untilHeartbeat that wait for no more than the given number.
func (s *spanSet) closeDue(waiting map[spanID]uint64, reached uint64, now time.Time) {
	for id, number := range waiting {
		if number <= reached {
			s.close(id, now, s.lastChange)
			delete(waiting, id)
		}
	}
}

// maxRecordsBytes limits the records in one commit, unless it has only one. A log entry always has that much room.
const maxRecordsBytes = 32 << 10

// takeWrites returns the writes that store the changed records.
func (s *spanSet) takeWrites() (all []*Write) {
	if len(s.changed) == 0 {
		return nil
	}
	room := 0
	for _, key := range slices.Sorted(maps.Keys(s.changed)) {
		r := keyedRecord{key, *s.records[key]}
		s.records[key].Sequence++
		if r.size() > room {
			all = append(all, &Write{internal: true, opens: s.notBefore != 0, notBefore: s.notBefore})
			room = maxRecordsBytes
		}
		room -= r.size()
		last := all[len(all)-1]
		last.records = append(last.records, r)
	}
	clear(s.changed)
	s.notBefore = 0
	return all
}

// size estimates the bytes that the record takes in a commit.
func (r *keyedRecord) size() int {
	const fixedBytes, itemBytes = 512, 160
	return fixedBytes + len(r.key) + itemBytes*(len(r.Spans)+len(r.Collations))
}
