package index

import (
	"bytes"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// removed describes the events that were removed from the model.
type removed struct {
	first, front uint64            // arguments of the last Drop
	floors       map[string]uint64 // per topic, the highest revision of any fully deleted stream
	generation   uint64
}

// newest reports whether an event is the last of its stream, which compaction never removes.
func (m *model) newest(i int) bool {
	e := &m.events[i]
	return !slices.ContainsFunc(m.events[i+1:], func(o Event) bool { return bytes.Equal(o.Topic, e.Topic) && bytes.Equal(o.Key, e.Key) })
}

// compact removes events from a sealed segment and exchanges its table.
func (m *model) compact(t *rapid.T) {
	if m.sealed == 0 {
		t.Skip("nothing is sealed")
	}
	at := rapid.IntRange(0, m.sealed-1).Draw(t, "compacted")
	from, cmds, sts := 0, 0, 0
	if at > 0 {
		from, cmds, sts = m.ends[at-1], m.cmdEnds[at-1], m.stEnds[at-1]
	}
	share := rapid.SampledFrom([]int{1, 2, 5}).Draw(t, "one stays of")
	end, ended := m.last(), m.time
	var left []Event
	for i := from; i < m.ends[at]; i++ {
		if i%share == 0 || m.newest(i) {
			left = append(left, m.events[i])
		}
	}
	d := m.ix.Draft(m.segments[at])
	d.Add(left)
	var commands []command // a command is removed with its event
	for _, c := range m.commands[cmds:m.cmdEnds[at]] {
		if slices.ContainsFunc(left, func(e Event) bool { return e.Offset == c.offset }) {
			d.AddCommand(c.hash, c.offset)
			commands = append(commands, c)
		}
	}
	for _, c := range m.states[sts:m.stEnds[at]] {
		d.AddState(c.topic, c.key, c.revision, c.loc)
	}
	m.generation++
	_, err := d.Write(m.file(at), RemovalInfo{Generation: m.generation, EndOffset: end, EndTime: ended})
	m.must(err)
	r, err := m.ix.Verify(m.segments[at], m.file(at))
	m.must(err)
	m.ix.WaitLoaded()
	hits := m.cached()
	m.must(m.ix.ReplaceTable(r))
	if m.cached() != hits {
		t.Fatalf("%d heads were cached, %d are after an exchange", hits, m.cached())
	}
	gone, less := m.ends[at]-from-len(left), m.cmdEnds[at]-cmds-len(commands)
	m.events = slices.Concat(m.events[:from], left, m.events[m.ends[at]:])
	m.commands = slices.Concat(m.commands[:cmds], commands, m.commands[m.cmdEnds[at]:])
	for i := at; i < len(m.ends); i++ {
		m.ends[i], m.cmdEnds[i] = m.ends[i]-gone, m.cmdEnds[i]-less
	}
}

func (m *model) cached() (n int) {
	for i := range m.ix.heads.parts {
		n += m.ix.heads.parts[i].n
	}
	return n
}

// drop removes leading segments, provided that later events remain.
func (m *model) drop(t *rapid.T) {
	if m.sealed == 0 {
		t.Skip("nothing is sealed")
	}
	n := rapid.IntRange(1, m.sealed).Draw(t, "dropped")
	gone := m.ends[n-1]
	if gone == len(m.events) {
		t.Skip("no event would be left")
	}
	for i := range gone {
		if e := &m.events[i]; m.newest(i) {
			m.floors[string(e.Topic)] = max(m.floors[string(e.Topic)], e.Revision)
		}
	}
	m.commands, m.states = m.commands[m.cmdEnds[n-1]:], m.states[m.stEnds[n-1]:]
	cmds, sts := m.cmdEnds[n-1], m.stEnds[n-1]
	m.events, m.segments, m.sealed = m.events[gone:], m.segments[n:], m.sealed-n
	m.ends, m.cmdEnds, m.stEnds = m.ends[n:], m.cmdEnds[n:], m.stEnds[n:]
	for i := range m.ends {
		m.ends[i], m.cmdEnds[i], m.stEnds[i] = m.ends[i]-gone, m.cmdEnds[i]-cmds, m.stEnds[i]-sts
	}
	m.first, m.front = m.segments[0], m.events[0].Offset
	m.ix.Drop(m.first, m.front)
}

func (m *model) free(*rapid.T) {
	m.ix.WaitLoaded()
	m.must(m.ix.Free())
}

// checkNear calls LocateNear for an offset whose event may have been removed.
func (m *model) checkNear(t *rapid.T) {
	at := rapid.Uint64Range(0, m.last()+2).Draw(t, "near")
	for _, backwards := range []bool{false, true} {
		var want *Event
		for i := range m.events {
			if e := &m.events[i]; backwards && e.Offset <= at || !backwards && e.Offset >= at && want == nil {
				want = e
			}
		}
		loc, err := m.ix.LocateNear(at, backwards)
		if want == nil && errs.CodeOf(err) == errs.NotFound {
			continue
		}
		if want == nil || err != nil || loc != want.Loc {
			t.Fatalf("LocateNear(%d, %v): %+v, %v; want %+v", at, backwards, loc, err, want)
		}
	}
}

// TestCompactedUnderMerged compacts the segments under merged tables one by one. The tables must remain, also across a
// restart, until half of their segments are compacted, and counts must reflect the remaining events.
func TestCompactedUnderMerged(t *testing.T) {
	s := newSmallLog(8, 200)
	o := Options{Dir: "index", FS: vfs.NewMem(), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 64 << 10}
	ix, err := Open(o)
	ok(t, err)
	for i := range s.firsts {
		s.add(ix, i)
		_, err := ix.Build(s.firsts[i], file(i))
		ok(t, err)
		ok(t, ix.Ingest(s.firsts[i], file(i)))
	}
	ok(t, mergeAll(ix))
	if v := ix.view.Load(); len(v.merged) != 2 {
		t.Fatalf("%d merged tables", len(v.merged))
	}
	all, err := ix.TopicEvents(benchTopic)
	ok(t, err)
	for i, merged := range []int{2, 1, 2} {
		if i < 2 {
			left := s.batches[4+i][0][:1]
			d := ix.Draft(s.firsts[4+i])
			d.Add(left)
			_, err := d.Write(file(4+i), RemovalInfo{Generation: 1000})
			ok(t, err)
			r, err := ix.Verify(s.firsts[4+i], file(4+i))
			ok(t, err)
			ix.WaitLoaded()
			ok(t, ix.ReplaceTable(r))
			all -= 199
			if v := ix.view.Load(); len(v.merged) != 2 || v.outdated[1] != i+1 {
				t.Fatalf("%d merged tables, outdated: %v", len(v.merged), v.outdated)
			}
		}
		for range 2 {
			if n, err := ix.TopicEvents(benchTopic); n != all || err != nil {
				t.Fatalf("%d events, want %d (%v)", n, all, err)
			}
			ok(t, ix.Close())
			ix, err = Open(o)
			ok(t, err)
		}
		if outdated := ix.dropOutdated(streamTables); outdated != (i == 1) || len(ix.view.Load().merged) != merged {
			t.Fatalf("%d merged tables are left, %v", len(ix.view.Load().merged), outdated)
		}
		ok(t, mergeAll(ix))
	}
	ok(t, ix.Close())
}

// TestTableVersion checks that a table has the newer version only if its segment has removals, so that a downgrade
// rebuilds as little as possible.
func TestTableVersion(t *testing.T) {
	for want, past := range map[byte]RemovalInfo{tableVersion: {}, compactedTableVersion: {Removal: 7}} {
		if got := (&layout{SegmentSummary: SegmentSummary{RemovalInfo: past}}).append(nil)[0]; got != want {
			t.Errorf("%+v has version %d, want %d", past, got, want)
		}
	}
}
