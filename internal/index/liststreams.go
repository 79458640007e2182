package index

import (
	"bytes"
	"slices"
	"sort"
)

// topicEntry is a segment's entry for a topic.
type topicEntry struct {
	number          uint32
	events, streams uint64
}

// topic returns a segment's entry for a topic, or false if the segment has no events of it.
func (c *cursor) topic(s *segment, topic []byte) (topicEntry, bool, error) {
	c.key = appendTopicKey(c.key[:0], s.Segment, topic)
	v, ok, err := c.get(c.key)
	if !ok {
		return topicEntry{}, false, err
	}
	in := decoder{b: v}
	e := topicEntry{number: uint32(in.uvarint()), events: in.uvarint(), streams: in.uvarint()}
	return e, true, c.readError(in.err())
}

// TopicEvents counts a topic's events. Each unmerged segment costs a few microseconds.
func (ix *Index) TopicEvents(topic []byte) (uint64, error) {
	v := ix.view.Load()
	var n uint64
	for _, t := range v.active {
		n += t.topicEvents(topic)
	}
	unmerged, from := v.sealed[v.covered:], 0
	for i, m := range v.merged {
		if i == 0 && v.dropped > 0 || v.outdated[i] > 0 {
			unmerged = slices.Concat(v.sealed[from:from+v.coveredCount(i)], unmerged)
		} else {
			n += m.topics[string(topic)]
		}
		from += v.coveredCount(i)
	}
	c, err := ix.cursor()
	if err != nil {
		return 0, err
	}
	defer c.release()
	for _, s := range unmerged {
		if v.table(s.Segment) != nil {
			continue
		}
		e, _, err := c.topic(s, topic)
		if err != nil {
			return 0, err
		}
		n += e.events
	}
	return n, nil
}

// Streams returns up to limit streams of a topic in key order, and whether there are more. It includes only keys that
// start with prefix and, if hasAfter is set, sort after after. It searches every segment that may contain the topic.
func (ix *Index) Streams(topic, prefix, after []byte, hasAfter bool, limit int) ([]StreamHead, bool, error) {
	if limit <= 0 {
		return nil, false, nil
	}
	q := listQuery{topic: topic, prefix: prefix, after: after, hasAfter: hasAfter, limit: limit + 1}
	found, err := ix.list(&q)
	if err != nil {
		return nil, false, err
	}
	more := len(found) > limit
	if more {
		found = found[:limit]
	}
	for i := range found {
		if found[i].Time, err = ix.TimeOf(found[i].Offset); err != nil {
			return nil, false, err
		}
	}
	return found, more, nil
}

// listQuery holds the arguments of Index.Streams.
type listQuery struct {
	topic, prefix, after []byte
	hasAfter             bool
	limit                int
}

// matches reports whether a stream key matches the prefix and sorts after the previous page.
func (q *listQuery) matches(key []byte) bool {
	return bytes.HasPrefix(key, q.prefix) && (!q.hasAfter || bytes.Compare(key, q.after) > 0)
}

// start returns the lowest key that can match.
func (q *listQuery) start() []byte {
	if q.hasAfter && bytes.Compare(q.after, q.prefix) >= 0 {
		return append(slices.Clone(q.after), 0)
	}
	return q.prefix
}

// list returns the streams that match q, in key order, by merging the results of all segments. Each segment's result
// can be truncated to the limit, because the lowest keys overall are among the lowest keys of each segment.
func (ix *Index) list(q *listQuery) ([]StreamHead, error) {
	v := ix.view.Load()
	var all []StreamHead
	for _, t := range v.active {
		all = q.merge(all, t.list(q))
	}
	if len(v.readable) == 0 {
		return all, nil
	}
	c, err := ix.cursor()
	if err != nil {
		return nil, err
	}
	defer c.release()
	for u := v.withTopic(q.topic, 0, false); !u.none(); u = v.withTopic(q.topic, u.number()+1, false) {
		if u.sealed == nil {
			continue // active tables were listed above
		}
		batch, err := c.list(u.sealed, q)
		if err != nil {
			return nil, err
		}
		all = q.merge(all, batch)
	}
	return all, nil
}

// merge merges two sorted lists up to the limit. For a stream in both, it keeps the newer head.
func (q *listQuery) merge(a, b []StreamHead) []StreamHead {
	if len(a) == 0 || len(b) == 0 {
		return append(a, b...)
	}
	out := make([]StreamHead, 0, min(len(a)+len(b), q.limit))
	for len(out) < q.limit && len(a)+len(b) > 0 {
		c := 0
		switch {
		case len(a) == 0:
			c = 1
		case len(b) == 0:
			c = -1
		default:
			c = bytes.Compare(a[0].Key, b[0].Key)
		}
		switch {
		case c < 0:
			out, a = append(out, a[0]), a[1:]
		case c > 0:
			out, b = append(out, b[0]), b[1:]
		default:
			newer := a[0]
			if b[0].Revision > newer.Revision {
				newer = b[0]
			}
			out, a, b = append(out, newer), a[1:], b[1:]
		}
	}
	return out
}

// list returns a segment's matching streams.
func (c *cursor) list(s *segment, q *listQuery) ([]StreamHead, error) {
	var out []StreamHead
	err := c.walk(s, q, func(e *streamEntry) bool {
		h := Head{Revision: e.lastRevision, Offset: s.FirstOffset + e.lastOffset}
		out = append(out, StreamHead{Key: bytes.Clone(c.block.key), Head: h})
		return len(out) < q.limit
	})
	return out, err
}

// walk calls f for a segment's matching streams in key order, until f returns false. f must not move the cursor.
func (c *cursor) walk(s *segment, q *listQuery, f func(*streamEntry) bool) error {
	prefix := appendStreamKey(nil, s.Segment, q.topic, nil)
	for ok := c.it.SeekGE(appendStreamKey(nil, s.Segment, q.topic, q.start())); ok; ok = c.it.Next() {
		block, inRange, err := c.value(prefix)
		if err != nil || !inRange {
			return err
		}
		c.block.reset(block)
		for c.block.next() {
			if q.matches(c.block.key) {
				if !f(&c.block.entry) {
					return nil
				}
			} else if bytes.Compare(c.block.key, q.prefix) > 0 && !bytes.HasPrefix(c.block.key, q.prefix) {
				return nil
			}
		}
		if c.block.in.malformed {
			return c.readError(errMalformed)
		}
	}
	return c.readError(c.it.Error())
}

// listBatchSize is the number of streams examined per lock acquisition.
const listBatchSize = 1024

// list returns a table's matching streams in key order. It holds at most twice the limit in memory.
func (t *table) list(q *listQuery) []StreamHead {
	l := tableList{q: q}
	for at, more := uint32(0), true; more; at += listBatchSize {
		more = t.listBatch(&l, at)
	}
	l.truncate()
	return l.out
}

// listBatch offers up to listBatchSize streams, from position at on, to l. It returns false if there were none left.
func (t *table) listBatch(l *tableList, at uint32) bool {
	defer t.runlock(t.rlock())
	topic, ok := t.byTopic[string(l.q.topic)]
	n := t.streams.len()
	if !ok || at >= n {
		return false
	}
	for i := at; i < min(n, at+listBatchSize); i++ {
		if s := t.streams.at(i); s.topic == topic {
			l.offer(t.key(s), t.headOf(s))
		}
	}
	return true
}

// tableList collects the lowest keys of a table, whose streams are unordered.
type tableList struct {
	q     *listQuery
	out   []StreamHead
	bound []byte // the highest key that can still be included, once the limit is reached
}

// offer adds a stream if it matches the query and can still be among the lowest keys.
func (l *tableList) offer(key []byte, h Head) {
	if l.bound != nil && bytes.Compare(key, l.bound) > 0 || !l.q.matches(key) {
		return
	}
	l.out = append(l.out, StreamHead{Key: bytes.Clone(key), Head: h})
	if len(l.out) > 2*l.q.limit {
		l.truncate()
	}
}

// truncate sorts the collected streams and drops those beyond the limit.
func (l *tableList) truncate() {
	sort.Slice(l.out, func(i, j int) bool { return bytes.Compare(l.out[i].Key, l.out[j].Key) < 0 })
	if len(l.out) >= l.q.limit {
		l.out = l.out[:l.q.limit]
		l.bound = l.out[len(l.out)-1].Key
	}
}
