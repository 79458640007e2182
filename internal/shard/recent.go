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
	// rowBytes and linkBytes are the sizes of a recentRow and a link.
	rowBytes  = 40
	linkBytes = 16
	// recentChains is the number of chains. Few terms share one within the short range of a search.
	recentChains = 8 << 10
	// recentIdleTimeout is how long a leader keeps recentEvents after the last condition.
	recentIdleTimeout = time.Minute
	// tagField is the field number of a tag in gesta.v1.Event.
	tagField = 9
)

// recentEvents indexes the newest events to which this leader has assigned offsets, including those that are not
// applied yet. The core searches it for the events that arrived after the resolver's search. It exists only while
// commits have conditions, so that other workloads do not pay for it.
//
// A row is in one chain for its topic, one for its type in that topic, and one for each of its tags in that topic. A
// hash selects the chain, so a search compares each of its rows. A chain ends at the first offset that is not after
// from, so dropping old rows changes no links.
type recentEvents struct {
	from   uint64                   // every event after this offset has a row
	rows   slidingWindow[recentRow] // by offset
	data   slidingWindow[byte]      // each row's topic, key and type, and its tags as fields of a gesta.v1.Event
	links  slidingWindow[link]      // each row's links
	usedAt time.Time                // when a condition was last validated
	newest [recentChains]uint64     // the offset of the newest row of each chain
}

// recentRow locates the parts of an event that a condition examines or reports. A system event has no data or links.
type recentRow struct {
	data, links                        uint64 // the positions of its first byte and its first link
	topicEnd, keyEnd, typeEnd, tagsEnd uint32 // relative to data
	id                                 uint64 // hash of the event's ID
}

// link refers to the previous row of a chain by its offset, which may no longer have a row.
type link struct{ chain, previous uint64 }

// newRecentEvents returns an empty index of the events after an offset.
func newRecentEvents(from uint64) *recentEvents {
	return &recentEvents{from: from, rows: slidingWindow[recentRow]{base: from + 1}}
}

// topicHash returns the hash of a topic.
func topicHash(topic []byte) uint64 { return index.TypeHash(topic) * 31 }

// chainOf returns the chain for the hashes of a topic and of a type or tag. Term 0 selects the whole topic.
func chainOf(topic, term uint64) uint64 { return (topic ^ term) % recentChains }

// last returns the offset of the newest row.
func (r *recentEvents) last() uint64 { return r.rows.end() - 1 }

// row returns the row at an offset. For the next offset, it returns an empty row at the end of the data and links.
func (r *recentEvents) row(offset uint64) recentRow {
	if offset > r.last() {
		return recentRow{data: r.data.end(), links: r.links.end()}
	}
	return r.rows.from(offset)[0]
}

// add adds the events of an append, which have the next offsets. ids holds the hashes of their IDs.
func (r *recentEvents) add(s *event.Append, ids []uint64) {
	topic := topicHash(s.Topic)
	for i := range s.Events {
		row := r.row(r.last() + 1)
		if !event.IsSystem(s.Topic) {
			r.fill(&row, s, &s.Events[i], topic)
			row.id = ids[i]
		}
		r.rows.push(row)
	}
}

// fill stores the data of the next row, and makes it the newest of its chains.
func (r *recentEvents) fill(row *recentRow, s *event.Append, e *event.Prepared, topic uint64) {
	r.data.push(s.Topic...)
	r.data.push(s.Key...)
	r.data.push(e.Type...)
	r.link(chainOf(topic, 0))
	r.link(chainOf(topic, index.TypeHash(e.Type)))
	for tags := eventwire.WalkTags(e.Bytes); tags.Next(); {
		r.data.items = protowire.AppendTag(r.data.items, tagField, protowire.BytesType)
		r.data.items = protowire.AppendBytes(r.data.items, tags.Tag())
		r.link(chainOf(topic, index.TagHash(tags.Tag())))
	}
	row.topicEnd = uint32(len(s.Topic))
	row.keyEnd = row.topicEnd + uint32(len(s.Key))
	row.typeEnd = row.keyEnd + uint32(len(e.Type))
	row.tagsEnd = uint32(r.data.end() - row.data)
}

// link adds the next row to a chain, unless another of its terms has the same chain.
func (r *recentEvents) link(chain uint64) {
	if offset := r.last() + 1; r.newest[chain] != offset {
		r.links.push(link{chain, r.newest[chain]})
		r.newest[chain] = offset
	}
}

// size returns the bytes that the rows use.
func (r *recentEvents) size() uint64 {
	first := r.row(r.from + 1)
	return rowBytes*(r.last()-r.from) + (r.data.end() - first.data) + linkBytes*(r.links.end()-first.links)
}

// trim drops the oldest rows that exceed the limits, but none after the applied offset.
func (r *recentEvents) trim(applied uint64) {
	for r.from < applied && (applied-r.from > maxRecentEvents || r.size() > maxRecentBytes) {
		r.from++
	}
	first := r.row(r.from + 1)
	r.rows.dropBefore(r.from + 1)
	r.data.dropBefore(first.data)
	r.links.dropBefore(first.links)
}

// truncate drops the rows after an offset, because the next events get their offsets.
func (r *recentEvents) truncate(last uint64) {
	if last < r.from {
		empty := newRecentEvents(last)
		empty.usedAt = r.usedAt
		*r = *empty
		return
	}
	first := r.row(last + 1)
	for _, l := range slices.Backward(r.links.from(first.links)) {
		r.newest[l.chain] = l.previous
	}
	r.rows.truncate(last + 1)
	r.data.truncate(first.data)
	r.links.truncate(first.links)
}

// firstMatch returns the first event of a topic after an offset that matches a query. The offset must not be less than
// r.from, and the query must have items.
func (r *recentEvents) firstMatch(topic []byte, q event.Query, after uint64) (m queryMatch) {
	hash := topicHash(topic)
	follow := func(item int, chain uint64) {
		for offset := r.newest[chain]; offset > after; {
			row := r.row(offset)
			if (m.offset == 0 || offset < m.offset) && r.matches(row, topic, &q[item]) {
				m.offset, m.item = offset, item
			}
			links := r.links.from(row.links)
			offset = links[slices.IndexFunc(links, func(l link) bool { return l.chain == chain })].previous
		}
	}
	for i, item := range q {
		switch {
		case len(item.Tags) > 0:
			follow(i, r.oldestChain(hash, item.Tags))
		case len(item.Types) > 0:
			for _, typ := range item.Types {
				follow(i, chainOf(hash, index.TypeHash(typ)))
			}
		default:
			follow(i, chainOf(hash, 0))
		}
	}
	if m.offset > 0 {
		row := r.row(m.offset)
		data := r.data.from(row.data)
		m.id = row.id
		m.key = string(data[row.topicEnd:row.keyEnd])
		m.typ = string(data[row.keyEnd:row.typeEnd])
	}
	return m
}

// oldestChain returns the chain of the tag that was used least recently, which is likely the shortest.
func (r *recentEvents) oldestChain(topic uint64, tags [][]byte) uint64 {
	oldest := chainOf(topic, index.TagHash(tags[0]))
	for _, tag := range tags[1:] {
		if chain := chainOf(topic, index.TagHash(tag)); r.newest[chain] < r.newest[oldest] {
			oldest = chain
		}
	}
	return oldest
}

// matches reports whether a row is in a topic and matches an item.
func (r *recentEvents) matches(row recentRow, topic []byte, item *event.QueryItem) bool {
	data := r.data.from(row.data)
	ok, _ := item.Matches(data[row.keyEnd:row.typeEnd], data[row.typeEnd:row.tagsEnd]) // fill encoded the tags
	return ok && bytes.Equal(data[:row.topicEnd], topic)
}
