package index

import (
	"bytes"
	"sync"
	"sync/atomic"
)

// table is the active table: the in-memory index of one unsealed segment. It takes about 75 bytes per event, and 65
// bytes plus the key per stream.
//
// There is one writer, which holds the lock for a whole Add, so readers see a commit completely or not at all. A frozen
// table no longer changes and is read without the lock.
type table struct {
	segment uint64
	frozen  atomic.Bool
	mu      sync.RWMutex

	base        uint64 // offset of the first event; 0 while the table is empty
	rows        chunks[row]
	skips       skipRows
	streams     chunks[streamRow]
	commands    chunks[commandRow]
	byStream    slots
	byID        slots // positions in rows, or in commands if commandBit is set
	keys        arena
	states      states
	terms       terms
	topics      []topicRow
	byTopic     map[string]uint32
	removalInfo RemovalInfo
}

// noRow is the row number that means "no row".
const noRow = ^uint32(0)

// commandBit marks a position in byID as a command.
const commandBit = 1 << 31

// row is one event. To save memory, its numbers are relative to the start of the segment.
type row struct {
	time       int64
	hash       uint64
	entry      uint32 // relative to the segment's first entry
	off, size  uint32
	offset     uint32 // relative to the table's base
	revision   uint32 // relative to the stream's first revision
	prev, next uint32 // the adjacent rows of the same stream
	stream     uint32
}

// streamRow is one stream in an active table. Its events form a linked list of rows.
type streamRow struct {
	hash               uint64
	firstRevision      uint64
	key                uint32 // position in the arena
	topic              uint32
	first, last, count uint32 // the stream's rows
	offset, revision   uint32 // copied from the last row
	keyLen             uint16
	gaps               bool // the revisions in this table are not contiguous
}

// commandRow is the hash of a command ID, with the offset of the first event of its commit.
type commandRow struct{ hash, offset uint64 }

// topicRow is one topic in an active table, with its rows in offset order and the number of its streams.
type topicRow struct {
	name    string
	rows    []uint32
	streams uint32
}

// newTable returns a table that is sized for the given counts. Callers pass those of the previous table, which is
// usually similar.
func newTable(segment uint64, events, streams, termBudget int) *table {
	return &table{
		segment: segment, byStream: newSlots(streams), byID: newSlots(events),
		byTopic: make(map[string]uint32), terms: terms{budget: termBudget},
		skips: skipRows{}, states: states{skips: skipRows{}},
	}
}

// rlock acquires the read lock unless the table is frozen. Pass the result to runlock.
func (t *table) rlock() bool {
	if t.frozen.Load() {
		return false
	}
	t.mu.RLock()
	return true
}

// runlock releases the read lock if rlock acquired it.
func (t *table) runlock(locked bool) {
	if locked {
		t.mu.RUnlock()
	}
}

// freeze ends all writes to the table, so that readers no longer need the lock.
func (t *table) freeze() {
	t.mu.Lock()
	t.frozen.Store(true)
	t.mu.Unlock()
}

// add indexes events, which become visible to readers together.
func (t *table) add(events []Event) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range events {
		t.addOne(&events[i])
	}
}

// addOne indexes one event by stream, topic, ID, type and tags. The caller must hold t.mu.
func (t *table) addOne(e *Event) {
	if t.rows.len() == 0 {
		t.base = e.Offset
	}
	hash := streamHash(e.Topic, e.Key)
	si, known := t.findStream(hash, e.Topic, e.Key)
	if !known {
		si = t.newStream(hash, e)
	}
	s := t.streams.at(si)
	i := t.rows.push(row{
		time: e.Time, hash: e.ID, entry: uint32(e.Loc.Entry - t.segment), off: e.Loc.Off, size: e.Loc.Size,
		offset: uint32(e.Offset - t.base), revision: uint32(e.Revision - s.firstRevision), prev: s.last, next: noRow, stream: si,
	})
	t.chain(s, i, e)
	t.topics[s.topic].rows = append(t.topics[s.topic].rows, i)
	t.byID.put(e.ID, i, t.idHash)
	t.addTerms(e, i)
}

// chain appends row i to its stream's linked list.
func (t *table) chain(s *streamRow, i uint32, e *Event) {
	if s.last == noRow {
		s.first = i
	} else {
		t.rows.at(s.last).next = i
	}
	if e.Revision != s.firstRevision+uint64(s.count) {
		s.gaps = true
	}
	s.last, s.offset, s.revision = i, uint32(e.Offset-t.base), uint32(e.Revision-s.firstRevision)
	s.count++
	t.skips.add(s.first, i, s.count)
}

// newStream adds the stream of e, which has the given hash, and returns its position in t.streams.
func (t *table) newStream(hash uint64, e *Event) uint32 {
	topic := t.topicOf(e.Topic)
	t.topics[topic].streams++
	si := t.streams.push(streamRow{
		hash: hash, firstRevision: e.Revision, key: t.keys.add(e.Key), keyLen: uint16(len(e.Key)), topic: topic,
		first: noRow, last: noRow,
	})
	t.byStream.put(hash, si, func(i uint32) uint64 { return t.streams.at(i).hash })
	return si
}

// topicOf returns the position of a topic in t.topics, and adds the topic if necessary.
func (t *table) topicOf(name []byte) uint32 {
	if n := len(t.topics); n > 0 && t.topics[n-1].name == string(name) {
		return uint32(n - 1)
	}
	if i, ok := t.byTopic[string(name)]; ok {
		return i
	}
	i := uint32(len(t.topics))
	t.topics = append(t.topics, topicRow{name: string(name)})
	t.byTopic[string(name)] = i
	return i
}

// addCommand indexes the hash of a command ID under the offset of its commit's first event.
func (t *table) addCommand(hash, offset uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := t.commands.push(commandRow{hash: hash, offset: offset})
	t.byID.put(hash, i|commandBit, t.idHash)
}

// idHash returns the ID hash of the event or command at a position from t.byID.
func (t *table) idHash(i uint32) uint64 {
	if i&commandBit != 0 {
		return t.commands.at(i &^ commandBit).hash
	}
	return t.rows.at(i).hash
}

// findStream returns the position of a stream in t.streams, or false if the table has no events of it.
func (t *table) findStream(hash uint64, topic, key []byte) (uint32, bool) {
	mask := uint64(len(t.byStream.words) - 1)
	for at := hash & mask; t.byStream.words[at] != 0; at = (at + 1) & mask {
		w := t.byStream.words[at]
		if w>>32 == hash>>32 && t.isStream(uint32(w)-1, topic, key) {
			return uint32(w) - 1, true
		}
	}
	return 0, false
}

// isStream reports whether stream i has this topic and key.
func (t *table) isStream(i uint32, topic, key []byte) bool {
	s := t.streams.at(i)
	return bytes.Equal(t.key(s), key) && t.topics[s.topic].name == string(topic)
}

// key returns a stream's key, which must not be modified.
func (t *table) key(s *streamRow) []byte { return t.keys.at(s.key, int(s.keyLen)) }

// arena stores short byte strings in pieces that never move.
type arena struct{ pages [][]byte }

// arenaPageBits limits a piece, and therefore a string, to 64 KiB, far more than the longest key.
const arenaPageBits = 16

// add copies b into the arena and returns its position.
func (a *arena) add(b []byte) uint32 {
	n := len(a.pages)
	if n == 0 || len(a.pages[n-1])+len(b) > cap(a.pages[n-1]) {
		a.pages = append(a.pages, make([]byte, 0, 1<<arenaPageBits))
		n++
	}
	at := len(a.pages[n-1])
	a.pages[n-1] = append(a.pages[n-1], b...)
	return uint32(n-1)<<arenaPageBits | uint32(at)
}

// at returns the n bytes at a position that add returned.
func (a *arena) at(pos uint32, n int) []byte {
	at := int(pos & (1<<arenaPageBits - 1))
	return a.pages[pos>>arenaPageBits][at : at+n : at+n]
}
