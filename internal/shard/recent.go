package shard

import (
	"bytes"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

const (
	// maxRecentEvents and maxRecentBytes limit the applied events in recentEvents. They cover the time that a task
	// spends in the queue. Events in flight are always kept.
	maxRecentEvents = 16 << 10
	maxRecentBytes  = 8 << 20
	// rowBytes and linkBytes estimate the memory of a row without its data, and of a link with its map entry.
	rowBytes  = 72
	linkBytes = 48
	// recentIdleTimeout is how long a leader keeps recentEvents after the last condition.
	recentIdleTimeout = time.Minute
	// tagField is the field number of a tag in gesta.v1.Event.
	tagField = 9
)

// recentEvents indexes the newest events to which this leader has assigned offsets, including those that are not
// applied yet. The core searches it for the events that arrived after the resolver's search. It exists only while
// commits have conditions, so that other workloads do not pay for it.
//
// A row is in one chain for its topic, one for its type in that topic, and one for each of its tags in that topic.
type recentEvents struct {
	from   uint64            // every event after this offset has a row
	rows   []recentRow       // by offset
	newest map[uint64]uint64 // the offset of the newest row of each chain
	bytes  int               // estimated memory of rows and newest
	usedAt time.Time         // when a condition was last validated

	data  []byte // scratch space for the next row
	links []link
}

// recentRow is a copy of the parts of an event that a condition examines or reports. It is empty for a system event.
type recentRow struct {
	data                      []byte // the topic, key and type, followed by the tags as fields of a gesta.v1.Event
	topicEnd, keyEnd, typeEnd uint32
	id                        uint64 // hash of the event's ID
	links                     []link
}

// link refers to the previous row of a chain by its offset, which may no longer have a row.
type link struct{ chain, previous uint64 }

// newRecentEvents returns an empty index of the events after an offset.
func newRecentEvents(from uint64) *recentEvents {
	return &recentEvents{from: from, newest: map[uint64]uint64{}}
}

// topicChain returns the ID of a topic's chain. Its XOR with the hash of a type or tag identifies that chain.
func topicChain(topic []byte) uint64 { return index.TypeHash(topic) * 31 }

// last returns the offset of the newest row.
func (r *recentEvents) last() uint64 { return r.from + uint64(len(r.rows)) }

// add adds the events of an append, which have the next offsets. ids holds the hashes of their IDs.
func (r *recentEvents) add(s *event.Append, ids []uint64) {
	topic := topicChain(s.Topic)
	for i := range s.Events {
		var row recentRow
		if !event.IsSystem(s.Topic) {
			row = r.newRow(s, &s.Events[i], topic)
			row.id = ids[i]
		}
		r.rows = append(r.rows, row)
		r.bytes += row.size()
	}
}

// newRow returns the row for the next offset, and makes it the newest of its chains.
func (r *recentEvents) newRow(s *event.Append, e *event.Prepared, topic uint64) (row recentRow) {
	r.data, r.links = append(append(append(r.data[:0], s.Topic...), s.Key...), e.Type...), r.links[:0]
	row.topicEnd, row.keyEnd, row.typeEnd = uint32(len(s.Topic)), uint32(len(s.Topic)+len(s.Key)), uint32(len(r.data))
	r.link(topic)
	r.link(topic ^ index.TypeHash(e.Type))
	for tags := eventwire.WalkTags(e.Bytes); tags.Next(); {
		r.data = protowire.AppendBytes(protowire.AppendTag(r.data, tagField, protowire.BytesType), tags.Tag())
		r.link(topic ^ index.TagHash(tags.Tag()))
	}
	row.data, row.links = bytes.Clone(r.data), slices.Clone(r.links)
	return row
}

// link adds the next row to a chain, unless it is already in it because two hashes collide.
func (r *recentEvents) link(chain uint64) {
	if previous, offset := r.newest[chain], r.last()+1; previous != offset {
		r.links, r.newest[chain] = append(r.links, link{chain, previous}), offset
	}
}

// size returns the estimated memory of the row.
func (row *recentRow) size() int { return rowBytes + len(row.data) + linkBytes*len(row.links) }

// trim drops the oldest rows that exceed the limits, but none after the applied offset.
func (r *recentEvents) trim(applied uint64) {
	for r.from < applied && (applied-r.from > maxRecentEvents || r.bytes > maxRecentBytes) {
		r.from++
		for _, l := range r.rows[0].links {
			if r.newest[l.chain] == r.from {
				delete(r.newest, l.chain)
			}
		}
		r.bytes -= r.rows[0].size()
		r.rows[0], r.rows = recentRow{}, r.rows[1:]
	}
}

// truncate drops the rows after an offset, because the next events get their offsets.
func (r *recentEvents) truncate(last uint64) {
	for n := len(r.rows) - 1; n >= 0 && r.last() > last; n-- {
		for _, l := range r.rows[n].links {
			if r.newest[l.chain] = l.previous; l.previous <= r.from {
				delete(r.newest, l.chain)
			}
		}
		r.bytes -= r.rows[n].size()
		r.rows[n], r.rows = recentRow{}, r.rows[:n]
	}
	r.from = min(r.from, last)
}

// firstMatch returns the first event of a topic after an offset that matches a query. The offset must not be less than
// r.from, and the query must have items.
func (r *recentEvents) firstMatch(topic []byte, q event.Query, after uint64) (m queryMatch) {
	base := topicChain(topic)
	var first *recentRow
	follow := func(item int, chain uint64) {
		for offset := r.newest[chain]; offset > after; {
			row := &r.rows[offset-r.from-1]
			if (first == nil || offset < m.offset) && row.matches(topic, &q[item]) {
				first, m.offset, m.item = row, offset, item
			}
			offset = row.links[slices.IndexFunc(row.links, func(l link) bool { return l.chain == chain })].previous
		}
	}
	for i, item := range q {
		switch {
		case len(item.Tags) > 0:
			follow(i, r.oldestChain(base, item.Tags))
		case len(item.Types) > 0:
			for _, typ := range item.Types {
				follow(i, base^index.TypeHash(typ))
			}
		default:
			follow(i, base)
		}
	}
	if first != nil {
		m.id, m.key, m.typ = first.id, string(first.data[first.topicEnd:first.keyEnd]), string(first.data[first.keyEnd:first.typeEnd])
	}
	return m
}

// oldestChain returns the chain of the tag that was used least recently, which is likely the shortest.
func (r *recentEvents) oldestChain(topic uint64, tags [][]byte) uint64 {
	oldest := topic ^ index.TagHash(tags[0])
	for _, tag := range tags[1:] {
		if chain := topic ^ index.TagHash(tag); r.newest[chain] < r.newest[oldest] {
			oldest = chain
		}
	}
	return oldest
}

// matches reports whether the row is in a topic and matches an item.
func (row *recentRow) matches(topic []byte, item *event.QueryItem) bool {
	ok, _ := item.Matches(row.data[row.keyEnd:row.typeEnd], row.data[row.typeEnd:]) // newRow encoded the tags
	return ok && bytes.Equal(row.data[:row.topicEnd], topic)
}
