package index

import "sort"

// LocateNear returns the location of the first event at or after an offset or, backward, the last one at or before it.
// Use it when compaction may have removed the event. It returns errs.NotFound if there is no such event.
func (ix *Index) LocateNear(offset uint64, backwards bool) (Loc, error) {
	v := ix.view.Load()
	u := v.containing(offset)
	if u.none() && !backwards {
		u = v.from(0)
	}
	for !u.none() {
		p, ok, err := ix.locateNear(u, offset, backwards)
		if ok || err != nil {
			return p.loc, err
		}
		if !backwards {
			u = v.from(u.number() + 1)
			continue
		}
		if u.number() == 0 {
			break
		}
		u = v.upTo(u.number() - 1)
	}
	return Loc{}, errNoEvent(offset)
}

// locateNear implements LocateNear for one segment. It returns false if the segment has no event in that direction.
func (st *store) locateNear(u segmentRef, offset uint64, backwards bool) (location, bool, error) {
	if u.table != nil {
		p, ok := u.table.locateNear(offset, backwards)
		return p, ok, nil
	}
	if m := u.summary(); m.Events == 0 || !backwards && m.LastOffset < offset || backwards && m.FirstOffset > offset {
		return location{}, false, nil
	}
	c, err := st.cursor()
	if err != nil {
		return location{}, false, err
	}
	defer c.release()
	if !backwards {
		p, err := c.firstFrom(u.sealed, max(offset, u.sealed.FirstOffset))
		return p, err == nil, err
	}
	if ok, err := c.seekGroup(u.sealed, offset); !ok || err != nil {
		return location{}, false, err
	}
	if err := c.group.decode(); err != nil {
		return location{}, false, c.readError(err)
	}
	locations := c.group.locations.p
	i := sort.Search(len(locations), func(i int) bool { return locations[i].offset > offset })
	if i == 0 {
		return location{}, false, nil
	}
	return locations[i-1], true, nil
}

// locateNear implements LocateNear for an active table. It returns false if the table has no event in that direction.
func (t *table) locateNear(offset uint64, backwards bool) (location, bool) {
	defer t.runlock(t.rlock())
	n, i := t.rows.len(), t.atOffset(offset)
	if backwards && (i == n || t.base+uint64(t.rows.at(i).offset) > offset) {
		i-- // wraps around if there is none
	}
	if i >= n {
		return location{}, false
	}
	r := t.rows.at(i)
	return location{offset: t.base + uint64(r.offset), loc: t.loc(r), time: r.time}, true
}
