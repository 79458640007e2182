package index

import (
	"bytes"
)

// idleCursors is the number of cursors that are pooled for reuse.
const idleCursors = 32

// cursor reads ingested tables. It holds decoding buffers and a Pebble iterator, which is more expensive to create than
// to move.
type cursor struct {
	store      *store
	it         iterator
	version    uint64
	key        []byte
	block      blockReader
	postingBuf []relPosting
	runs       []run
	group      locationGroup
}

// cursor returns a pooled or new cursor that sees all currently ingested tables, but none that are ingested later.
// Load the view first: a later view can list a segment that the cursor cannot read.
func (st *store) cursor() (*cursor, error) {
	version := st.version.Load()
	for {
		select {
		case c := <-st.cursors:
			if c.version == version {
				return c, nil
			}
			c.close()
		default:
			it, err := st.db.newIterator()
			if err != nil {
				return nil, st.readError(err)
			}
			return &cursor{store: st, it: it, version: version}, nil
		}
	}
}

// close closes the iterator.
func (c *cursor) close() { _ = c.it.Close() } // the operation that hit an error has already returned it

// release returns the cursor to the pool, or closes it if it has failed.
func (c *cursor) release() {
	if c.it.Error() != nil {
		c.close()
		return
	}
	select {
	case c.store.cursors <- c:
	default:
		c.close()
	}
}

// closeCursors closes all idle cursors. It must precede the deletion of a table, whose file they would otherwise keep
// until the next read.
func (st *store) closeCursors() {
	for {
		select {
		case c := <-st.cursors:
			c.close()
		default:
			return
		}
	}
}

// value returns the value at the iterator's position if its key has the prefix.
func (c *cursor) value(prefix []byte) ([]byte, bool, error) {
	if !c.it.Valid() {
		return nil, false, c.readError(c.it.Error())
	}
	if !bytes.HasPrefix(c.it.Key(), prefix) {
		return nil, false, nil
	}
	v, err := c.it.ValueAndErr()
	return v, err == nil, c.readError(err)
}

// readError classifies a read error; see store.readError.
func (c *cursor) readError(err error) error { return c.store.readError(err) }

// get reads one key.
func (c *cursor) get(key []byte) ([]byte, bool, error) {
	c.it.SeekGE(key)
	v, ok, err := c.value(key)
	return v, ok && len(c.it.Key()) == len(key), err
}

// atOrBefore returns the value of the last key that is at most key and shares its first n bytes.
func (c *cursor) atOrBefore(key []byte, n int) ([]byte, bool, error) {
	c.it.SeekLT(append(key, 0))
	return c.value(key[:n])
}

// stream returns a segment's entry for a stream. The entry is valid until the cursor moves.
func (c *cursor) stream(s *segment, topic, key []byte) (*streamEntry, bool, error) {
	c.key = appendStreamKey(c.key[:0], s.Segment, topic, key)
	c.it.SeekGE(c.key)
	n := keyPrefixLen + 1 + len(topic)
	block, ok, err := c.value(c.key[:n])
	if !ok {
		return nil, false, err
	}
	c.block.reset(block)
	if !c.block.find(c.key[n:]) {
		return nil, false, c.readError(c.block.in.err())
	}
	return &c.block.entry, true, nil
}

// eachStream calls f for every stream of a segment until f returns false. The arguments are valid during the call.
func (c *cursor) eachStream(s *segment, f func(topic, key []byte, head Head) bool) error {
	return c.eachStreamWithPrefix(s, appendKey(nil, s.Segment, kindStream), f)
}

// eachStreamWithPrefix is like eachStream, for the blocks whose keys have a prefix.
func (c *cursor) eachStreamWithPrefix(s *segment, prefix []byte, f func(topic, key []byte, head Head) bool) error {
	for ok := c.it.SeekGE(prefix); ok; ok = c.it.Next() {
		block, inRange, err := c.value(prefix)
		if err != nil || !inRange {
			return err
		}
		rest := c.it.Key()[keyPrefixLen:]
		topic := rest[1 : 1+rest[0]]
		c.block.reset(block)
		for c.block.next() {
			e := &c.block.entry
			if !f(topic, c.block.key, Head{Revision: e.lastRevision, Offset: s.FirstOffset + e.lastOffset}) {
				return nil
			}
		}
		if err := c.block.in.err(); err != nil {
			return c.readError(err)
		}
	}
	return c.readError(c.it.Error())
}

// ids appends the offsets that a segment stores under an ID hash.
func (c *cursor) ids(s *segment, hash uint64, dst []uint64) ([]uint64, error) {
	if s.ids == 0 {
		return dst, nil
	}
	c.key = appendShort(c.key[:0], s.Segment, kindID, bucketOf(hash, s.idBits))
	v, ok, err := c.get(c.key)
	if !ok {
		return dst, err
	}
	dst, err = findIDs(dst, v, s.FirstOffset, s.idWidth, fingerprintOf(hash, s.idBits))
	return dst, c.readError(err)
}

// hashes returns the stored prefixes of all ID hashes in a segment, in order. The remaining bits are zero.
func (c *cursor) hashes(s *segment) ([]uint64, error) {
	all := make([]uint64, 0, s.ids)
	prefix := appendKey(nil, s.Segment, kindID)
	for ok := c.it.SeekGE(prefix); ok; ok = c.it.Next() {
		v, inRange, err := c.value(prefix)
		if err != nil || !inRange {
			return all, err
		}
		key := c.it.Key()
		top := uint64(key[keyPrefixLen])<<8 | uint64(key[keyPrefixLen+1])
		err = readIDs(v, 0, s.idWidth, func(fingerprint uint32, _ uint64) {
			all = append(all, top<<(64-s.idBits)|uint64(fingerprint)<<(32-s.idBits))
		})
		if err != nil {
			return nil, c.readError(err)
		}
	}
	return all, c.readError(c.it.Error())
}

// filter reads a segment's filter.
func (c *cursor) filter(s *segment) (bloom, error) {
	f := newBloom(s.filterBlocks)
	prefix := appendKey(nil, s.Segment, kindFilter)
	at := 0
	for ok := c.it.SeekGE(prefix); ok; ok = c.it.Next() {
		v, inRange, err := c.value(prefix)
		if err != nil {
			return nil, err
		}
		if !inRange {
			break
		}
		if err := f.load(at, v); err != nil {
			return nil, c.readError(err)
		}
		at += len(v) / 8
	}
	if at != len(f) {
		return nil, c.readError(errMalformed)
	}
	return f, c.readError(c.it.Error())
}
