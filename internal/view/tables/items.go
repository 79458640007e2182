package tables

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// With keep_unchanged, a new list replaces only the items that differ. Each list is compared with the stored rows, after
// the previous event has been written, so the result does not depend on where batches end. An event that changes no item
// is still a source, because it may change some once an earlier event is erased.
//
// If the events at offsets 5 and 8 both have the list [a], the version of a begins at 5. Once 5 is erased, it begins at
// 8, and the erasure of 8 must then find the stream.

// itemIndexColumn is the position of item_index in the rows of a split view.
const itemIndexColumn = 3

// replaceItems applies a change that replaces a stream's list to the rows and their history.
func (t *Table) replaceItems(db *dbfile.Conn, versions *versionWriter, c *rowmap.Change) error {
	changed, removed, err := t.compareItems(db, c)
	if err != nil || len(changed)+len(removed) == 0 {
		return err
	}
	for _, index := range removed {
		if err := db.Exec("delete from "+t.Names.Rows+" where key = ? and item_index = ?", c.Key, index); err != nil {
			return err
		}
	}
	indexes := slices.Sorted(maps.Keys(changed))
	for _, index := range indexes {
		t.observeValues(changed[index])
		if err := db.Exec(t.upsert(""), changed[index]...); err != nil {
			return err
		}
	}
	return versions.writeItems(c, append(indexes, removed...))
}

// compareItems returns those rows of a change that are new or differ from the stored ones, by item_index. removed lists
// the stored items that the change lacks.
func (t *Table) compareItems(db *dbfile.Conn, c *rowmap.Change) (changed map[int64][]any, removed []int64, err error) {
	changed = make(map[int64][]any, len(c.Rows))
	for _, row := range c.Rows {
		changed[row[itemIndexColumn].(int64)] = row
	}
	err = db.Query("select * from "+t.Names.Rows+" where key = ?", func(stored *sqlite.Stmt) error {
		index := stored.Column(itemIndexColumn).Int()
		if row := changed[index]; row == nil {
			removed = append(removed, index)
		} else if t.Plan.IsSameItem(row, stored) {
			delete(changed, index)
		}
		return nil
	}, c.Key)
	return changed, removed, err
}

// writeItems ends the open versions of some items, and adds a version for each of them that still has a row.
func (w *versionWriter) writeItems(c *rowmap.Change, indexes []int64) error {
	const listed = " and item_index in (select value from json_each(?))"
	list, _ := json.Marshal(indexes) // cannot fail
	if err := w.db.Exec(w.end+listed, c.Key, c.Time(), c.Offset, string(list)); err != nil {
		return err
	}
	return w.db.Exec(w.add+listed, c.Key, c.Time(), nil, w.shard, c.Offset, int64(OpenEnd), string(list))
}
