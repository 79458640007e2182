package view

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// With keep_unchanged, a new list replaces only the items that differ. Each list is compared with the stored rows, after
// the previous event has been written, so the result does not depend on where batches end. An event that changes no item
// is still a source, because it may change some once an earlier event is erased.

// itemIndexColumn is the position of item_index in the rows of a split view.
const itemIndexColumn = 3

// replaceItems applies a change that replaces a stream's list to the rows and their history.
func (t *table) replaceItems(db *writeConn, versions *versionWriter, c *change) error {
	changed, removed, err := t.compareItems(db, c)
	if err != nil || len(changed)+len(removed) == 0 {
		return err
	}
	for _, index := range removed {
		if err := db.exec("delete from "+t.names.rows+" where key = ? and item_index = ?", c.key, index); err != nil {
			return err
		}
	}
	indexes := slices.Sorted(maps.Keys(changed))
	for _, index := range indexes {
		t.observeValues(changed[index])
		if err := db.exec(t.upsert(""), changed[index]...); err != nil {
			return err
		}
	}
	return versions.writeItems(c, append(indexes, removed...))
}

// compareItems returns those rows of a change that are new or differ from the stored ones, by item_index. removed lists
// the stored items that the change lacks.
func (t *table) compareItems(db *writeConn, c *change) (changed map[int64][]any, removed []int64, err error) {
	changed = make(map[int64][]any, len(c.rows))
	for _, row := range c.rows {
		changed[row[itemIndexColumn].(int64)] = row
	}
	err = db.query("select * from "+t.names.rows+" where key = ?", func(stored *sqlite.Stmt) error {
		index := stored.Column(itemIndexColumn).Int()
		if row := changed[index]; row == nil {
			removed = append(removed, index)
		} else if t.plan.isSameItem(row, stored) {
			delete(changed, index)
		}
		return nil
	}, c.key)
	return changed, removed, err
}

// writeItems ends the open versions of some items, and adds a version for each of them that still has a row.
func (w *versionWriter) writeItems(c *change, indexes []int64) error {
	const listed = " and item_index in (select value from json_each(?))"
	list, _ := json.Marshal(indexes) // cannot fail
	if err := w.db.exec(w.end+listed, c.key, c.time(), c.offset, string(list)); err != nil {
		return err
	}
	return w.db.exec(w.add+listed, c.key, c.time(), nil, w.shard, c.offset, int64(openEnd), string(list))
}
