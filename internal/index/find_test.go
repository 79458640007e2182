package index

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"
)

// drawQuery generates a query for values that may or may not exist.
func (m *model) drawQuery(t *rapid.T) (q Query) {
	topic, key := m.pick(t)
	switch rapid.IntRange(0, 3).Draw(t, "names") {
	case 0:
		q.Topic, q.Key, q.HasKey = topic, key, true
	case 1:
		q.Topic, q.KeyPrefix = topic, key[:rapid.IntRange(0, len(key)).Draw(t, "prefix")]
	case 2:
		q.Topic = topic
	}
	terms := drawTerms(t)
	q.Types, q.Tags = terms.Types, terms.Tags
	for range rapid.SampledFrom([]int{0, 0, 1, 3}).Draw(t, "alternatives") {
		q.AnyOf = append(q.AnyOf, drawTerms(t))
	}
	if rapid.IntRange(0, 2).Draw(t, "or") == 0 {
		q.OrType = []byte{byte('A' + rapid.IntRange(0, 5).Draw(t, "or type"))}
	}
	return q
}

func (q *Query) matchesEvent(e *Event) bool {
	if q.Topic != nil && !bytes.Equal(e.Topic, q.Topic) || q.HasKey && !bytes.Equal(e.Key, q.Key) || !bytes.HasPrefix(e.Key, q.KeyPrefix) {
		return false
	}
	if q.OrType != nil && bytes.Equal(q.OrType, e.Type) {
		return true
	}
	return e.has(Terms{q.Types, q.Tags}) && (len(q.AnyOf) == 0 || slices.ContainsFunc(q.AnyOf, e.has))
}

func drawTerms(t *rapid.T) (q Terms) {
	for range rapid.IntRange(0, 2).Draw(t, "types") {
		q.Types = append(q.Types, []byte{byte('A' + rapid.IntRange(0, 5).Draw(t, "type"))})
	}
	for range rapid.IntRange(0, 2).Draw(t, "tags") {
		q.Tags = append(q.Tags, []byte{byte(rapid.SampledFrom([]int{0, 1, 7, 201}).Draw(t, "tag"))})
	}
	return q
}

func (e *Event) has(q Terms) bool {
	for _, tag := range q.Tags {
		if !slices.Contains(e.Tags, TagHash(tag)) {
			return false
		}
	}
	return len(q.Types) == 0 || slices.ContainsFunc(q.Types, func(t []byte) bool { return bytes.Equal(t, e.Type) })
}

// checkFind checks that a Finder returns every matching event once, in order and with the right location, and that it
// reports its progress correctly.
func (m *model) checkFind(t *rapid.T) {
	q := m.drawQuery(t)
	from := rapid.Uint64Range(0, m.last()+2).Draw(t, "find from")
	for _, backwards := range []bool{false, true} {
		what := fmt.Sprintf("%+v from %d, backwards %v", q, from, backwards)
		f := m.ix.Find(q, from, backwards)
		scratch := make([]Posting, rapid.SampledFrom([]int{1, 3, 64, 1000}).Draw(t, "find room"))
		found := map[uint64]bool{}
		for at := from; ; {
			n, more, err := f.Next(scratch)
			m.must(err)
			for i := range m.events {
				if o := m.events[i].Offset; f.ScanEnd() > 0 && o >= at && o <= f.ScanEnd() {
					found[o] = true
				}
			}
			for _, p := range scratch[:n] {
				i, ok := slices.BinarySearchFunc(m.events, p.Offset, func(e Event, at uint64) int { return compare(e.Offset, at) })
				if !ok || m.events[i].Loc != p.Loc || !backwards && p.Offset < at || backwards && p.Offset > at {
					t.Fatalf("%s: found %+v after %d", what, p, at)
				}
				if found[p.Offset] = true; backwards {
					at = p.Offset - 1
				} else {
					at = p.Offset + 1
				}
			}
			if !backwards && f.At() < at || backwards && f.At() > at {
				t.Fatalf("%s: went back from %d to %d", what, at, f.At())
			}
			if at = f.At(); !more {
				break
			}
		}
		for i := range m.events {
			e := &m.events[i]
			if q.matchesEvent(e) && (!backwards && e.Offset >= from || backwards && e.Offset <= from) && !found[e.Offset] {
				t.Fatalf("%s: lacks %d", what, e.Offset)
			}
		}
	}
}

// checkCounts checks the event counts between random times, for one topic or all.
func (m *model) checkCounts(t *rapid.T) {
	topic, _ := m.pick(t)
	if rapid.Bool().Draw(t, "all topics") {
		topic = nil
	}
	times := rapid.SliceOfN(rapid.Int64Range(0, m.time+3), 0, 20).Draw(t, "times")
	slices.Sort(times)
	want := make([]uint64, max(len(times), 1)-1)
	for i := range m.events {
		e := &m.events[i]
		for j := range want {
			if (topic == nil || bytes.Equal(topic, e.Topic)) && e.Time >= times[j] && e.Time < times[j+1] {
				want[j]++
			}
		}
	}
	got, err := m.ix.Counts(topic, times)
	m.must(err)
	if !slices.Equal(got, want) {
		t.Fatalf("Counts(%s, %d): %d, want %d", topic, times, got, want)
	}
}

// TestManyUniqueTags adds events with 32 unique tags each. The table's terms must stay within their budget, and events
// with unindexed terms must still be candidates.
func TestManyUniqueTags(t *testing.T) {
	h := newHistory(10)
	ix, err := Open(Options{Dir: "index", FS: vfs.NewMem(), BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20})
	ok(t, err)
	ix.Begin(1)
	ix.current.terms.budget = 1 << 20
	tag := []byte("wanted")
	next := uint64(0)
	for range 100 {
		batch := h.batch(100)
		for i := range batch {
			for range 32 {
				next++
				batch[i].Tags = append(batch[i].Tags, TagHash(binary.BigEndian.AppendUint64(nil, next)))
			}
		}
		batch[50].Tags[7] = TagHash(tag)
		ix.Add(batch)
	}
	s := &ix.current.terms
	if n := s.rows.len(); s.used > s.budget || n > uint32(s.budget/termCost) || s.firstUnindexed == 0 {
		t.Fatalf("%d terms of %d bytes, until %d", n, s.used, s.firstUnindexed)
	}
	for _, sealed := range []bool{false, true} {
		if sealed {
			ix.Begin(1 << 20)
			_, err := ix.Build(1, "1.idx")
			ok(t, err)
			ok(t, ix.Ingest(1, "1.idx"))
		}
		f, found := ix.Find(Query{Tags: [][]byte{tag}}, 10_000, true), map[uint64]bool{}
		scratch := make([]Posting, 1000)
		for more := true; more; {
			var n int
			n, more, err = f.Next(scratch)
			ok(t, err)
			for _, p := range scratch[:n] {
				found[p.Offset] = true
			}
		}
		for offset := uint64(51); offset <= 10_000; offset += 100 {
			if !found[offset] {
				t.Fatalf("sealed %v: lacks %d", sealed, offset)
			}
		}
	}
	ok(t, ix.Close())
}

// TestSize checks a table's size per 256-byte event, which takes about 340 bytes in the log.
func TestSize(t *testing.T) {
	for _, c := range []struct {
		name    string
		tags    int // per event; the first is unique, and the others occur on one event in 50
		highest int64
	}{{"types", 0, 24}, {"types and a tag of one", 1, 36}, {"types and three tags", 3, 40}} {
		h, fs := newHistory(benchStreams), vfs.NewMem()
		ix, err := Open(Options{Dir: "index", FS: fs, BlockCacheBytes: 1 << 20, HeadsCacheBytes: 1 << 20})
		ok(t, err)
		ix.Begin(1)
		const events = 10_000
		for range events / 100 {
			batch := h.batch(100)
			for i := range batch {
				for n := range c.tags {
					own := batch[i].Offset
					if n > 0 {
						own = h.random.Uint64N(50)
					}
					batch[i].Tags = append(batch[i].Tags, TagHash(fmt.Appendf(nil, "%d:%d", n, own)))
				}
			}
			ix.Add(batch)
		}
		built, err := ix.Build(1, "1.idx")
		ok(t, err)
		if t.Logf("%s: %.1f bytes for an event", c.name, float64(built.Bytes)/events); built.Bytes > c.highest*events {
			t.Errorf("%s: %d bytes for an event, more than %d", c.name, built.Bytes/events, c.highest)
		}
		ok(t, ix.Close())
	}
}
