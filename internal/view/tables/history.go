package tables

import (
	"fmt"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
)

// A view with history has a second table, with one row for each version of each of its rows. A version is valid from the
// offset of the event that wrote it, up to but excluding that of the stream's next change. See "History" in ../DESIGN.md.

// OpenEnd is the column _to of a current version.
const OpenEnd = math.MaxInt64

// versionColumns follow the view's columns in its history table.
var versionColumns = []rowmap.Column{
	{Name: "valid_from", Type: "timestamp"}, {Name: "valid_to", Type: "timestamp"},
	{Name: "_shard", Type: "integer"}, {Name: "_from", Type: "integer"}, {Name: "_to", Type: "integer"},
}

// HistoryColumns returns the columns of the table's history, or nil if it has none.
func (t *Table) historyColumns() []rowmap.Column {
	if !t.KeepsHistory {
		return nil
	}
	return slices.Concat(t.Plan.Columns, versionColumns)
}

// versionWriter records a batch of changes in a table's history. A version that the batch itself ends is written complete,
// which saves an update of every index.
//
// If a batch changes a stream at offsets 5 and 8, the first version is inserted with _from = 5 and _to = 8.
type versionWriter struct {
	db       *dbfile.Conn
	shard    int64
	perEvent bool
	changes  []rowmap.Change
	// enders has, for each change, the next one that ends its versions, or nil. first has the first such change of each stream.
	enders []*rowmap.Change
	first  map[string]*rowmap.Change
	// The statements take the key first.
	purge, end, add string
}

// newVersionWriter returns nil if the table has no history.
func (t *Table) newVersionWriter(db *dbfile.Conn, shard uint32, changes []rowmap.Change) *versionWriter {
	if !t.KeepsHistory {
		return nil
	}
	w := &versionWriter{db: db, shard: int64(shard), perEvent: t.Plan.PerEvent, changes: changes}
	w.enders = make([]*rowmap.Change, len(changes))
	w.first = map[string]*rowmap.Change{}
	for i := len(changes) - 1; i >= 0; i-- {
		c := &changes[i]
		w.enders[i] = w.first[c.Key]
		replacesRows := len(c.Rows) > 0 && !w.perEvent
		if !c.Purge && (c.Clear || replacesRows) {
			w.first[c.Key] = c
		}
	}
	name := t.Names.History
	w.purge = "delete from " + name + " where key = ?1"
	w.end = fmt.Sprintf("update %s indexed by %s set valid_to = ?2, _to = ?3 where key = ?1 and _to = %d",
		name, t.InternalName(" history key"), OpenEnd)
	w.add = fmt.Sprintf("insert into %s select *, ?2, ?3, ?4, ?5, ?6 from %s indexed by %s where key = ?1",
		name, t.Names.Rows, t.InternalName(" key"))
	if w.perEvent {
		w.add += ` and "offset" = ?5`
	}
	return w
}

// write records the change at an index, which has just been applied to the rows.
func (w *versionWriter) write(i int) error {
	c := &w.changes[i]
	if c.Purge {
		return w.db.Exec(w.purge, c.Key)
	}
	if w.first[c.Key] == c {
		if err := w.db.Exec(w.end, c.Key, c.Time(), c.Offset); err != nil {
			return err
		}
	}
	if len(c.Rows) == 0 {
		return nil
	}
	if ender := w.enders[i]; ender != nil {
		return w.db.Exec(w.add, c.Key, c.Time(), ender.Time(), w.shard, c.Offset, ender.Offset)
	}
	return w.db.Exec(w.add, c.Key, c.Time(), nil, w.shard, c.Offset, int64(OpenEnd))
}
