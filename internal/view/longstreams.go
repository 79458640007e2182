package view

import (
	"errors"
	"fmt"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
)

// One stream can have any number of rows or versions. Before a transaction that would delete or end too many, the runner
// does most of that in smaller ones. The stream is dirty meanwhile, so queries of the view wait, and a restart recomputes
// it.

// stepsPerDeletion limits the rows that such a transaction changes. They are scattered over the table's indexes.
const stepsPerDeletion = 2

// errLongStream moves a table from the shared runner to its own.
var errLongStream = errors.New("a deleted stream has too many rows for one transaction")

// rowSet selects the stored rows or versions of one stream that a change deletes or ends.
type rowSet struct {
	*rowmap.Change
	ofHistory bool // as opposed to the rows
}

// rowSets returns the sets of unlimited size that changes delete or end.
func rowSets(t *table, changes []rowmap.Change) (sets []rowSet) {
	seen := map[string]bool{}
	for i := range changes {
		c := &changes[i]
		if clearsAll := c.Purge || (c.Clear && t.plan.PerEvent); !clearsAll || seen[c.Key] {
			continue
		}
		seen[c.Key] = true
		if t.plan.PerEvent || t.plan.IsSplit() {
			sets = append(sets, rowSet{Change: c})
		}
		if t.history {
			sets = append(sets, rowSet{Change: c, ofHistory: true})
		}
	}
	return sets
}

// rowids returns the quoted name of the set's table, and a query for its rowids that takes the key and a limit.
func (s rowSet) rowids(t *table) (name, query string) {
	name, index, condition := t.names.Rows, t.internal(" key"), "key = ?1"
	if s.ofHistory {
		name, index = t.names.History, t.internal(" history key")
	}
	if s.endsVersions() {
		condition += fmt.Sprint(" and _to = ", int64(openEnd))
	}
	return name, "select rowid from " + name + " indexed by " + index + " where " + condition + " limit ?2"
}

func (s rowSet) endsVersions() bool { return s.ofHistory && !s.Purge }

// shrink deletes or ends up to limit rows of the set, and returns their number.
func (s rowSet) shrink(db *dbfile.Conn, t *table, limit int64) (n int64, err error) {
	name, rowids := s.rowids(t)
	where := " where rowid in (" + rowids + ")"
	if s.endsVersions() {
		err = db.Exec("update "+name+" set valid_to = ?3, _to = ?4"+where, s.Key, limit, s.Time(), s.Offset)
	} else {
		err = db.Exec("delete from "+name+where, s.Key, limit)
	}
	return db.Raw().Changes(), err
}

// shrinkLongStreams deletes or ends the stored rows that changes would, if they are too many for one transaction. It
// returns the streams that it has marked as dirty, which the commit of the changes may mark as clean.
func (r *runner) shrinkLongStreams(t *table, changes []rowmap.Change) (dirty []string, err error) {
	sets := rowSets(t, changes)
	limit := int64(stepsPerDeletion * r.o.Batching.StepRows)
	tooMany, err := r.exceedsRows(t, sets, limit)
	if err != nil || !tooMany {
		return nil, err
	}
	if r.shared {
		return nil, errLongStream
	}
	for _, s := range sets {
		dirty = append(dirty, s.Key)
	}
	for len(sets) > 0 {
		pending := sets
		sets = nil // the writer skips a table that has been dropped
		write := func(db *dbfile.Conn) (err error) {
			sets, err = shrinkSets(db, t, r.shard, pending, limit)
			return err
		}
		if err := r.commit(&update{t: t, write: write, advance: setDirty, removes: pending[0].Purge}); err != nil {
			return nil, err
		}
		t.lanes[r.shard].stall.Advance()
	}
	return dirty, nil
}

// shrinkSets deletes or ends up to limit rows, and returns the sets that may have more.
func shrinkSets(db *dbfile.Conn, t *table, shard uint32, sets []rowSet, limit int64) ([]rowSet, error) {
	for i, s := range sets {
		if err := markDirty(db, t, shard, s.Key); err != nil {
			return nil, err
		}
		n, err := s.shrink(db, t, limit)
		if err != nil || n == limit {
			return sets[i:], err
		}
		limit -= n
	}
	return nil, nil
}

// exceedsRows reports whether sets have more than limit rows in all.
func (r *runner) exceedsRows(t *table, sets []rowSet, limit int64) (bool, error) {
	if len(sets) == 0 {
		return false, nil
	}
	err := r.writer.read(t, func(db *dbfile.Conn) error {
		for i := 0; i < len(sets) && limit >= 0; i++ {
			_, rowids := sets[i].rowids(t)
			n, err := db.Integer("select count(*) from ("+rowids+")", sets[i].Key, limit+1)
			if err != nil {
				return err
			}
			limit -= n
		}
		return nil
	})
	return limit < 0, err
}
