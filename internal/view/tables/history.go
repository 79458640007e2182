package tables

import (
	"fmt"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// A view with history has a second table, with one row for each version of each of its rows. A version is valid from the
// offset of the event that wrote it, up to but excluding that of the stream's next change. See "History" in DESIGN.md.

// OpenEnd is the column _to of a current version.
const OpenEnd = math.MaxInt64

// versionColumns follow the view's columns in its history table.
var versionColumns = []rowmap.Column{
	{"valid_from", "timestamp"}, {"valid_to", "timestamp"}, {"_shard", "integer"}, {"_from", "integer"}, {"_to", "integer"},
}

// historyColumns returns the columns of the table's history, or nil if it has none.
func (t *Table) historyColumns() []rowmap.Column {
	if !t.KeepsHistory {
		return nil
	}
	return slices.Concat(t.Plan.Columns, versionColumns)
}

// versionWriter records a batch of changes in a table's history. A version that the batch itself ends is written complete,
// which saves an update of every index.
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

// addHistory adds the history table of a view to the catalog, if it has one.
func (c *Catalog) addHistory(v *Entry) {
	if !v.Table.KeepsHistory || v.Table.Def.HistoryHidden {
		return
	}
	v.History = &Entry{
		Name: v.Name + resource.HistorySuffix, Stored: v.Stored + resource.HistorySuffix, Topic: v.Topic,
		Columns: v.Table.historyColumns(), Indexes: v.Indexes, HistoryOf: v, Table: v.Table, layout: v.layout,
	}
	c.Tables[v.History.Stored] = v.History
}

// Shards returns the shards of the table's topic, in ascending order.
func (t *Entry) Shards() []uint32 { return t.Table.Shards }

// validAt returns the condition for the versions that are valid at the offsets of sqlite.Conn.SetPast.
func (t *Entry) validAt() string {
	shard := "_shard"
	if shards := t.Shards(); len(shards) == 1 {
		shard = fmt.Sprint(shards[0]) // a constant can bound the scan of an index
	}
	return fmt.Sprintf("_to > %[1]s(%[2]s) and _from <= %[1]s(%[2]s)", sqlite.Quote(sqlite.PastFunction), shard)
}

// PastRows returns a query for the rows that a view with history had at the offsets of sqlite.Conn.SetPast.
func (t *Entry) PastRows() string {
	var names []string
	for _, c := range t.Columns {
		names = append(names, c.Name)
	}
	return "select " + sqlite.QuoteList(names) + " from main." + sqlite.Quote(t.History.Name) + " where " + t.validAt()
}

// ErrorCheck returns a query for a history table that returns 1 if some version has an error. If past is set, only the
// versions of PastRows count, unless there are too many errors to examine.
func (t *Entry) ErrorCheck(past bool) string {
	failed := "from " + sqlite.Quote(t.Stored) + " indexed by " + t.Table.InternalName(" history errors") + " where _error is not null"
	if !past {
		return "select exists (select 1 " + failed + ")"
	}
	return fmt.Sprintf("select count(*) = %[1]d or max(valid) is true from (select %[2]s as valid %[3]s limit %[1]d)",
		maxCountedErrors, t.validAt(), failed)
}
