package source

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event/coverage"
)

// recorder is the part of a Core that decides which spans a database source records. It derives them from the
// checkpoint, so that no path through a connector can schedule a snapshot without one, and a new worker reaches the
// same result after a crash.
type recorder struct {
	spanSet
	heartbeats
	sourceID, name string
	history        topicHistory
	unlinked       bool // an earlier release may have written since coverage.Record.KeyLinksFrom

	viewed    []string          // the topics of the captured views
	describer TableDescriber    // the open feed, or nil
	atOpen    document          // the checkpoint at which it opened, until all of its tables have been examined
	topics    map[string]string // by table name
	tables    map[string]string // the inverse of topics
	resyncs   map[coverage.Rows]resyncProgress
}

// topicHistory describes what other sources and earlier releases have captured, by topic.
type topicHistory struct {
	hasRows map[coverage.Rows]bool
	since   map[string]int64 // the highest coverage.Record.Since of another source
}

// moment is the place of a checkpoint update among a worker's actions.
type moment struct {
	now       time.Time
	revision  uint64 // the revision of the checkpoint that includes the update
	heartbeat uint64 // the first heartbeat that follows the update
}

// nextRevision stands for the revision of a batch's write, which is unknown until its records are queued.
const nextRevision = ^uint64(0)

// tableReasons lists the reasons of the spans in a table's own stream.
var tableReasons = []coverage.Reason{
	coverage.Initial, coverage.Unrecorded, coverage.Gap, coverage.NotFollowed, coverage.Snapshot,
}

func (r *recorder) sourceSpan(reason coverage.Reason) spanID {
	return spanID{coverage.SourceKey(r.sourceID), reason}
}

// recordKeyLinks records that the following key updates have links, unless the earlier ones have too.
func (r *recorder) recordKeyLinks() {
	if key := coverage.SourceKey(r.sourceID); r.get(key).KeyLinksFrom == 0 || r.unlinked {
		r.edit(key).Source = r.name
		r.edit(key).KeyLinksFrom = r.lastChange + 1
	}
	r.unlinked = false
}

// isViewed reports whether a captured view reads one of the source's tables.
func (r *recorder) isViewed() bool {
	return slices.ContainsFunc(r.viewed, func(topic string) bool { return r.tables[topic] != "" })
}

// concerns reports whether a batch can open or close a span. It is false for an ordinary transaction.
func (r *recorder) concerns(b *Batch) bool {
	if r == nil || r.describer == nil {
		return false
	}
	for i := range b.Events {
		if b.Events[i].ReadAhead {
			return true
		}
	}
	return r.atOpen != nil || len(b.Tables) > 0 || b.Reread != nil ||
		bytes.Contains(b.Patch, []byte(`"tables"`)) || bytes.Contains(b.Patch, []byte(`"part"`))
}

// examineBatch updates the spans for a batch that is about to be applied to the checkpoint.
func (r *recorder) examineBatch(checkpoint document, b *Batch, at moment) error {
	var patch struct {
		Tables map[string]json.RawMessage `json:"tables"`
	}
	_ = json.Unmarshal(b.Patch, &patch) // apply reports a malformed patch
	names := slices.Sorted(maps.Keys(patch.Tables))
	for _, t := range b.Tables { // the collations may have changed
		names = append(names, r.tables[t.Topic])
	}
	next := checkpoint.only("part", "tables")
	if r.atOpen == nil {
		next["tables"] = next.object("tables").only(names...)
	}
	next = next.clone()
	if err := next.apply(b.Patch); err != nil {
		return err
	}
	if r.atOpen != nil {
		r.examineAll(next, at)
	} else {
		r.examine(next, names, at)
	}
	r.examineReadAhead(b.Events, at)
	if b.Reread != nil {
		r.examineForeignRows(b.Reread, at.now)
		r.examineReread(b.Reread.Rows)
	}
	return nil
}

// examineForeignRows records Reread.HasForeignRows. The snapshot's span is still open, so a closing needs no offset.
func (r *recorder) examineForeignRows(reread *Reread, now time.Time) {
	id := spanID{coverage.CaptureKey(reread.Topic, r.sourceID), coverage.ForeignRows}
	if reread.HasForeignRows && r.tables[reread.Topic] != "" {
		r.open(id, now.UnixNano())
	} else if r.isOpen(id) {
		r.close(id, now, 0)
	}
}

// examineReadAhead opens the spans of rows with queried values, which last until the stream has passed those queries.
// It requests no heartbeat, so that a table gets at most one such span in each interval.
func (r *recorder) examineReadAhead(events []Event, at moment) {
	for i := range events {
		if e := &events[i]; e.ReadAhead && r.tables[e.Topic] != "" {
			id := spanID{coverage.CaptureKey(e.Topic, r.sourceID), coverage.ReadAhead}
			r.open(id, at.now.UnixNano())
			r.untilHeartbeat[id] = at.heartbeat
		}
	}
}

// examineAll updates the spans of all tables, including those that the source no longer captures.
func (r *recorder) examineAll(checkpoint document, at moment) {
	r.topics = map[string]string{}
	r.tables = map[string]string{}
	r.examine(checkpoint, slices.Sorted(maps.Keys(checkpoint.object("tables"))), at)
	for key := range r.records {
		if topic, _, ok := coverage.SplitCaptureKey(key); ok && r.tables[topic] == "" {
			r.setReason(key, coverage.NotFollowed, r.causeTime(at.now), at, false)
		}
	}
	r.atOpen = nil
}

// examine updates the span of a split transaction, and the spans of the named tables.
func (r *recorder) examine(checkpoint document, names []string, at moment) {
	if split := r.sourceSpan(coverage.Transaction); checkpoint["part"] != nil {
		r.open(split, at.now.UnixNano())
	} else if r.isActive(split) {
		r.untilRevision[split] = at.revision
	}
	for _, name := range names {
		var t TableCoverage
		if entry := checkpoint.object("tables").object(name); entry != nil {
			t = r.describer.DescribeTable(name, entry.encode())
		}
		if former := r.topics[name]; former != "" && former != t.Topic && r.tables[former] == name {
			r.setReason(coverage.CaptureKey(former, r.sourceID), coverage.NotFollowed, r.causeTime(at.now), at, false)
			delete(r.tables, former)
		}
		delete(r.topics, name)
		if t.Topic != "" {
			r.topics[name] = t.Topic
			r.tables[t.Topic] = name
			r.examineTable(name, t, at)
		}
		if t.Rows != (coverage.Rows{}) {
			r.examineResync(name, t)
		}
	}
}

// examineTable updates the record of a table that the source captures.
func (r *recorder) examineTable(name string, t TableCoverage, at moment) {
	key := coverage.CaptureKey(t.Topic, r.sourceID)
	isActive := func(reason coverage.Reason) bool { return r.isActive(spanID{key, reason}) }
	isNew := r.records[key] == nil
	if r.get(key).Since <= r.history.since[t.Topic] {
		r.edit(key).Since = max(at.now.UnixNano(), r.history.since[t.Topic]+1)
		r.notBefore = max(r.notBefore, r.get(key).Since)
	}
	if r.get(key).Source != r.name || !reflect.DeepEqual(r.get(key).Collations, t.Collations) {
		r.edit(key).Source = r.name
		r.edit(key).Collations = t.Collations
	}
	if zone := coverage.TimeZoneOf(t.TimeZone); r.get(key).TimeZone != zone {
		r.edit(key).TimeZone = zone
	}
	if isActive(coverage.ReadAhead) { // an earlier worker has opened it
		r.untilHeartbeat[spanID{key, coverage.ReadAhead}] = at.heartbeat
	}
	skipped := !t.NeedsSnapshot && r.skipsSnapshot(name, t, isNew)
	startsEmpty := !r.history.hasRows[coverage.Rows{Topic: t.Topic}] && (t.NeedsSnapshot || skipped)
	wasReading := isActive(coverage.Initial) || isActive(coverage.Snapshot) || isActive(coverage.Gap) ||
		isNew && r.atOpen.object("tables").object(name).has("unread", "true")
	if t.NeedsSnapshot && !t.NotStreamed && !wasReading {
		r.edit(key).SnapshotAfter = r.lastChange
	}
	if isNew && startsEmpty {
		r.open(spanID{key, coverage.Initial}, 0)
	} else if isNew {
		r.open(spanID{key, coverage.Unrecorded}, 0)
	}
	hasSnapshot := t.NeedsSnapshot || r.atOpen.object("tables").object(name).has("unread", "true")
	var reason coverage.Reason
	switch {
	case t.NeedsSnapshot && isActive(coverage.Initial):
		reason = coverage.Initial
	case t.NotStreamed, skipped, !hasSnapshot && isActive(coverage.NotFollowed):
		reason = coverage.NotFollowed
	case t.NeedsSnapshot && (isActive(coverage.Gap) || r.isOpen(r.sourceSpan(coverage.Gap))):
		reason = coverage.Gap
	case t.NeedsSnapshot:
		reason = coverage.Snapshot
	}
	awaitsStream := reason == "" && (t.SnapshotLeads || isActive(coverage.Unrecorded))
	r.setReason(key, reason, r.causeTime(at.now), at, awaitsStream)
}

// skipsSnapshot reports whether a table for which no snapshot is scheduled lacks one. isNew is set if its topic has no
// record yet.
func (r *recorder) skipsSnapshot(name string, t TableCoverage, isNew bool) bool {
	entry := r.atOpen.object("tables").object(name)
	added := isNew || r.atOpen != nil && entry == nil
	movedWithoutRows := isNew && entry.has("to", `""`) && !t.ContinuesImport
	abandoned := entry.has("unread", "true") && r.atOpen.has("resume", `"accept"`)
	return added && t.SkipsRows || movedWithoutRows || abandoned
}

// causeTime returns the start of a span whose cause is noticed now. If the stream does not report schema changes, that
// is the last clean comparison with the catalog, unless an operator has requested the snapshot.
func (r *recorder) causeTime(now time.Time) int64 {
	if r.checked == 0 || r.atOpen.has("resume", `"resync"`) {
		return now.UnixNano()
	}
	return min(time.UnixMilli(r.checked).UnixNano(), now.UnixNano())
}

// setReason makes a span with the given reason, if any, the only active one of a table. With awaitsStream, the others
// last until the stream has reached the current end of the upstream log.
func (r *recorder) setReason(key string, reason coverage.Reason, from int64, at moment, awaitsStream bool) {
	for _, other := range tableReasons {
		switch id := (spanID{key, other}); {
		case other == reason:
			r.open(id, from)
		case !r.isActive(id):
		case awaitsStream:
			r.untilHeartbeat[id] = at.heartbeat
			r.wanted = max(r.wanted, at.heartbeat)
		default:
			r.untilRevision[id] = at.revision
		}
	}
}
