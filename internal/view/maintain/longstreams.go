package maintain

import (
	"errors"
	"fmt"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/tables"
)

// One stream can have any number of rows or versions. Before a transaction that would delete or end too many, the runner
// does most of that in smaller ones. The stream is dirty meanwhile, so queries of the view wait, and a restart recomputes
// it.
//
// With per_event, the tombstone of a stream with a million events would otherwise hold the writer for a million
// deletions, while the queries of all other views wait.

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
func rowSets(t *tables.Table, changes []rowmap.Change) (sets []rowSet) {
	seen := map[string]bool{}
	for i := range changes {
		c := &changes[i]
		if clearsAll := c.Purge || (c.Clear && t.Plan.PerEvent); !clearsAll || seen[c.Key] {
			continue
		}
		seen[c.Key] = true
		if t.Plan.PerEvent || t.Plan.IsSplit() {
			sets = append(sets, rowSet{Change: c})
		}
		if t.KeepsHistory {
			sets = append(sets, rowSet{Change: c, ofHistory: true})
		}
	}
	return sets
}

// rowids returns the quoted name of the set's table, and a query for its rowids that takes the key and a limit.
func (s rowSet) rowids(t *tables.Table) (name, query string) {
	name, index, condition := t.Names.Rows, t.InternalName(" key"), "key = ?1"
	if s.ofHistory {
		name, index = t.Names.History, t.InternalName(" history key")
	}
	if s.endsVersions() {
		condition += fmt.Sprint(" and _to = ", int64(tables.OpenEnd))
	}
	return name, "select rowid from " + name + " indexed by " + index + " where " + condition + " limit ?2"
}

func (s rowSet) endsVersions() bool { return s.ofHistory && !s.Purge }

// shrink deletes or ends up to limit rows of the set, and returns their number.
func (s rowSet) shrink(db *dbfile.Conn, t *tables.Table, limit int64) (n int64, err error) {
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
func (r *runner) shrinkLongStreams(t *tables.Table, changes []rowmap.Change) (dirty []string, err error) {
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
		if err := r.commit(&tables.Update{Table: t, Write: write, Advance: setDirty, Removes: pending[0].Purge}); err != nil {
			return nil, err
		}
		t.Lanes[r.shard].Stall.Advance()
	}
	return dirty, nil
}

// shrinkSets deletes or ends up to limit rows, and returns the sets that may have more.
func shrinkSets(db *dbfile.Conn, t *tables.Table, shard uint32, sets []rowSet, limit int64) ([]rowSet, error) {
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
func (r *runner) exceedsRows(t *tables.Table, sets []rowSet, limit int64) (bool, error) {
	if len(sets) == 0 {
		return false, nil
	}
	err := r.writer.Read(t, func(db *dbfile.Conn) error {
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
