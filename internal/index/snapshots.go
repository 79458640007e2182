package index

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// AddState indexes a stream's snapshot at a revision. Its record is at loc in the current segment. A stream's snapshots
// must be added in revision order, and one with the same revision replaces the previous one. The stream need not have
// events in the segment.
func (ix *Index) AddState(topic, key []byte, revision uint64, loc Loc) {
	ix.current.addState(topic, key, revision, loc)
}

// State returns a stream's newest snapshot at or before revision atMost (^uint64(0) for the latest), or false if there
// is none. It searches the active tables and then reads one key from each segment that may contain the stream, newest
// first, until it finds one. A read failure is errs.Corrupt or a file system error.
func (ix *Index) State(topic, key []byte, atMost uint64) (revision uint64, loc Loc, ok bool, err error) {
	in := &locator{ix: ix, hash: streamHash(topic, key), topic: topic, key: key, states: true}
	v := ix.view.Load()
	for number := ^uint64(0); ; number-- {
		u, err := in.nextSegment(v, number, true)
		if err != nil || u.none() {
			return 0, Loc{}, false, err
		}
		if u.table != nil {
			revision, loc, ok = u.table.state(in.hash, topic, key, atMost)
		} else {
			revision, loc, ok, err = ix.stateIn(u.sealed, topic, key, atMost)
		}
		if number = u.number(); ok || err != nil || number == 0 {
			return revision, loc, ok, err
		}
	}
}

// stateIn implements State for one ingested segment.
func (st *store) stateIn(s *segment, topic, key []byte, atMost uint64) (uint64, Loc, bool, error) {
	if s.states == 0 {
		return 0, Loc{}, false, nil
	}
	c, err := st.cursor()
	if err != nil {
		return 0, Loc{}, false, err
	}
	defer c.release()
	return c.state(s, topic, key, atMost)
}

// state returns a stream's newest snapshot in a segment at or before revision atMost.
func (c *cursor) state(s *segment, topic, key []byte, atMost uint64) (uint64, Loc, bool, error) {
	c.key = appendStateKey(c.key[:0], s.Segment, topic, key, atMost)
	v, ok, err := c.atOrBefore(c.key, len(c.key)-8)
	if !ok {
		return 0, Loc{}, false, err
	}
	in := decoder{b: v}
	loc := Loc{Entry: s.Segment + in.uvarint(), Off: uint32(in.uvarint()), Size: uint32(in.uvarint())}
	return keySuffix(c.it.Key()), loc, !in.malformed, c.readError(in.err())
}

// appendStateKey appends a snapshot key. The topic and key are length-prefixed, so the snapshots of different streams
// never interleave.
func appendStateKey(dst []byte, segment uint64, topic, key []byte, revision uint64) []byte {
	dst = append(append(appendKey(dst, segment, kindState), byte(len(topic))), topic...)
	dst = append(binary.BigEndian.AppendUint16(dst, uint16(len(key))), key...)
	return binary.BigEndian.AppendUint64(dst, revision)
}

// splitStateKey returns the stream of a snapshot key.
func splitStateKey(stateKey []byte) (topic, key []byte) {
	rest := stateKey[keyPrefixLen:]
	topic, rest = rest[1:1+rest[0]], rest[1+rest[0]:]
	return topic, rest[2 : 2+binary.BigEndian.Uint16(rest)]
}

// states holds the snapshots of an active table. It takes 24 bytes per snapshot, and 43 bytes plus topic and key per
// stream.
type states struct {
	rows    chunks[stateRow]
	skips   skipRows
	streams chunks[stateStream]
	by      slots
}

// stateRow is one snapshot in an active table.
type stateRow struct {
	revision         uint64
	entry, off, size uint32 // as in row
	before           uint32 // the stream's previous snapshot
}

// stateStream is a stream that has snapshots in an active table.
type stateStream struct {
	hash     uint64
	names    uint32 // position of topic and key in the arena
	keyLen   uint16
	topicLen uint8
	last     uint32 // row of its newest snapshot
	first    uint32 // row of its oldest snapshot
	count    uint32
}

// addState implements Index.AddState.
func (t *table) addState(topic, key []byte, revision uint64, loc Loc) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.stateStream(streamHash(topic, key), topic, key)
	r := stateRow{revision: revision, entry: uint32(loc.Entry - t.segment), off: loc.Off, size: loc.Size, before: s.last}
	if s.last != noRow {
		if last := t.states.rows.at(s.last); last.revision == revision {
			r.before = last.before
			*last = r
			return
		}
	}
	s.last = t.states.rows.push(r)
	if s.count == 0 {
		s.first = s.last
	}
	s.count++
	t.states.skips.add(s.first, s.last, s.count)
}

// stateStream returns a stream's entry in t.states, and creates it if necessary. The caller must hold t.mu.
func (t *table) stateStream(hash uint64, topic, key []byte) *stateStream {
	if s := t.findState(hash, topic, key); s != nil {
		return s
	}
	if t.states.by.words == nil {
		t.states.by = newSlots(0)
	}
	s := stateStream{hash: hash, names: t.keys.add(slices.Concat(topic, key)), keyLen: uint16(len(key)), topicLen: uint8(len(topic)), last: noRow}
	i := t.states.streams.push(s)
	t.states.by.put(hash, i, func(i uint32) uint64 { return t.states.streams.at(i).hash })
	return t.states.streams.at(i)
}

// findState returns a stream's entry in t.states, or nil if it has no snapshots in this table.
func (t *table) findState(hash uint64, topic, key []byte) *stateStream {
	words := t.states.by.words
	if len(words) == 0 {
		return nil
	}
	mask := uint64(len(words) - 1)
	for at := hash & mask; words[at] != 0; at = (at + 1) & mask {
		if w := words[at]; w>>32 == hash>>32 {
			s := t.states.streams.at(uint32(w) - 1)
			if has, of := t.stateNames(s); bytes.Equal(has, topic) && bytes.Equal(of, key) {
				return s
			}
		}
	}
	return nil
}

// stateNames returns the topic and key of a stream with snapshots.
func (t *table) stateNames(s *stateStream) (topic, key []byte) {
	n := int(s.topicLen)
	both := t.keys.at(s.names, n+int(s.keyLen))
	return both[:n:n], both[n:]
}

// state returns a stream's newest snapshot in this table at or before revision atMost.
func (t *table) state(hash uint64, topic, key []byte, atMost uint64) (uint64, Loc, bool) {
	defer t.runlock(t.rlock())
	s := t.findState(hash, topic, key)
	if s == nil {
		return 0, Loc{}, false
	}
	_, i := t.states.skips.narrow(s.first, s.last, func(i uint32) bool { return t.states.rows.at(i).revision >= atMost })
	for i != noRow {
		r := t.states.rows.at(i)
		if r.revision <= atMost {
			return r.revision, Loc{Entry: t.segment + uint64(r.entry), Off: r.off, Size: r.size}, true
		}
		i = r.before
	}
	return 0, Loc{}, false
}

// states writes one key per snapshot.
func (b *builder) states() error {
	s := &b.t.states
	sorted := make([]uint32, s.streams.len())
	for i := range sorted {
		sorted[i] = uint32(i)
	}
	slices.SortFunc(sorted, func(x, y uint32) int { return b.compareStates(s.streams.at(x), s.streams.at(y)) })
	for _, i := range sorted {
		if err := b.statesOf(s.streams.at(i)); err != nil {
			return err
		}
	}
	return nil
}

// compareStates orders streams as their snapshot keys sort.
func (b *builder) compareStates(x, y *stateStream) int {
	xTopic, xKey := b.t.stateNames(x)
	yTopic, yKey := b.t.stateNames(y)
	return bytes.Compare(appendStateKey(nil, 0, xTopic, xKey, 0), appendStateKey(nil, 0, yTopic, yKey, 0))
}

// statesOf writes the snapshots of one stream, oldest first.
func (b *builder) statesOf(s *stateStream) error {
	topic, key := b.t.stateNames(s)
	var rows []uint32
	for i := s.last; i != noRow; i = b.t.states.rows.at(i).before {
		rows = append(rows, i)
	}
	for _, i := range slices.Backward(rows) {
		r := b.t.states.rows.at(i)
		b.key = appendStateKey(b.key[:0], b.t.segment, topic, key, r.revision)
		b.value = b.value[:0]
		for _, n := range []uint32{r.entry, r.off, r.size} {
			b.value = binary.AppendUvarint(b.value, uint64(n))
		}
		if err := b.put(b.key, b.value); err != nil {
			return err
		}
	}
	return nil
}
