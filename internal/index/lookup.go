package index

import (
	"sort"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// FindIDs appends the offsets of a stream's events or commands with this ID hash, including those outside the ID
// window. It takes a few microseconds for each segment that contains the stream.
func (ix *Index) FindIDs(topic, key []byte, hash uint64, dst []uint64) ([]uint64, error) {
	v := ix.view.Load()
	in := &locator{ix: ix, hash: streamHash(topic, key), topic: topic, key: key}
	var all []*segment
	for s, err := in.sealed(v, 0, false); s != nil || err != nil; s, err = in.sealed(v, s.Segment+1, false) {
		if err != nil {
			return dst, err
		}
		all = append(all, s)
	}
	dst, err := ix.idsIn(all, hash, dst)
	if err != nil {
		return dst, err
	}
	for _, t := range v.active {
		dst = mergeNew(dst, t.ids(hash, nil))
	}
	return dst, nil
}

// Head returns a stream's head, or false if it has no events.
func (ix *Index) Head(topic, key []byte) (Head, bool, error) {
	for {
		generation := ix.Generation()
		h, ok := ix.ActiveHead(topic, key)
		if !ok {
			var err error
			if h, ok, err = ix.SealedHead(topic, key); err != nil {
				return Head{}, false, err
			}
			if generation != ix.Generation() {
				continue // an active table was dropped between the two lookups
			}
		}
		if !ok {
			return Head{}, false, nil
		}
		var err error
		h.Time, err = ix.TimeOf(h.Offset)
		return h, err == nil, err
	}
}

// TimeOf returns the recorded time of the event at an offset, or errs.NotFound.
func (ix *Index) TimeOf(offset uint64) (int64, error) {
	p, err := ix.location(offset)
	return p.time, err
}

// Locate returns the location of the event at an offset, or errs.NotFound.
func (ix *Index) Locate(offset uint64) (Loc, error) {
	u := ix.view.Load().containing(offset)
	if u.sealed == nil {
		p, err := ix.location(offset)
		return p.loc, err
	}
	c, err := ix.cursor()
	if err != nil {
		return Loc{}, err
	}
	defer c.release()
	loc, ok, err := c.loc(u.sealed, offset)
	if err == nil && !ok {
		err = errNoEvent(offset)
	}
	return loc, err
}

// location returns the record location and recorded time of the event at an offset, or errs.NotFound.
func (ix *Index) location(offset uint64) (location, error) {
	u := ix.view.Load().containing(offset)
	if u.table != nil {
		if p, ok := u.table.location(offset); ok {
			return p, nil
		}
		return location{}, errNoEvent(offset)
	}
	if u.sealed == nil {
		return location{}, errNoEvent(offset)
	}
	c, err := ix.cursor()
	if err != nil {
		return location{}, err
	}
	defer c.release()
	p, ok, err := c.location(u.sealed, offset)
	if err == nil && !ok {
		err = errNoEvent(offset)
	}
	return p, err
}

// errNoEvent returns the error for an offset that is not in the index.
func errNoEvent(offset uint64) error {
	return errs.New(errs.NotFound, "no event at offset %d", offset)
}

// AtTime returns the offset of the first event recorded at or after t, in Unix nanoseconds. If there is none, it
// returns the last offset plus one.
func (ix *Index) AtTime(t int64) (uint64, error) {
	v := ix.view.Load()
	i := sort.Search(len(v.readable), func(i int) bool { return v.readable[i].LastTime >= t })
	for _, table := range v.active {
		if i < len(v.readable) && v.readable[i].Segment < table.segment {
			break
		}
		if offset, ok := table.atTime(t); ok {
			return offset, nil
		}
	}
	if i < len(v.readable) {
		return ix.timeIn(v.readable[i], t)
	}
	last, _ := ix.Last()
	return last + 1, nil
}

// timeIn binary-searches a segment whose last event was recorded at or after t.
func (st *store) timeIn(s *segment, t int64) (uint64, error) {
	c, err := st.cursor()
	if err != nil {
		return 0, err
	}
	defer c.release()
	return c.search(s, s.FirstOffset, s.LastOffset, t)
}
