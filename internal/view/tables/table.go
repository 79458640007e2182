package tables

import (
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/summary"
)

// Table is one build of a view. A view has several while it is being rebuilt, or while its handlers are being replaced.
//
// Other packages only read its fields. Unless a method states otherwise, its caller holds the read lock.
type Table struct {
	// The first five fields never change. Lanes has one entry for each shard of the topic.
	Plan  *rowmap.Plan
	Lanes map[uint32]*Lane
	// Shards lists the keys of Lanes in order.
	Shards []uint32
	// KeepsHistory is set if the table keeps the versions of its rows.
	KeepsHistory bool
	summaries    summary.Tables
	// Capture needs no lock. It is zero unless the view is captured.
	Capture Capture

	// The next four fields change under both the file lock and the write lock. Either lock suffices to read them.
	Def     Definition
	Names   indexes.Names
	dropped bool
	// builds lists the indexes that are being built.
	builds []*indexes.Build

	o  *Options
	id int64
	// building is the fraction of the build that is complete, or nil once the table is built.
	building atomic.Pointer[float64]
	// onlyText is parallel to the columns; see Entry.HasOnlyText.
	onlyText []atomic.Bool
	// heldText is parallel to the columns, and has the sqlite.Notations of their text; see Entry.Notations.
	heldText []atomic.Uint32

	// The set's lock guards these fields.
	progress progress
	watched  watchedTable
	changes  uint64 // counts the transactions that have written to the table
	foreign  bool   // the table was built from another history of a shard
	usage    usage

	// The file lock guards these fields.
	upserts    map[string]string // SQL by Change.Missing
	statistics statistics
}

func newTable(o *Options, id int64, d Definition) (*Table, error) {
	p, err := rowmap.Compile(&d.Spec, d.Layout, o.Schemas())
	if err != nil {
		return nil, err
	}
	t := &Table{o: o, id: id, Plan: p, Lanes: map[uint32]*Lane{}, upserts: map[string]string{}}
	t.summaries, err = summary.NewTables(id, d.Spec.Summaries, p.Columns)
	if err != nil {
		return nil, err
	}
	t.Shards = slices.Sorted(slices.Values(d.Topic.Shards))
	t.KeepsHistory = d.Spec.History
	t.define(d)
	t.progress.Cursors = map[uint32]Cursor{}
	t.progress.Base = emptySize
	t.Capture.NewestLayout.Store(d.Layout)
	if p.Captured && len(t.Shards) > 0 {
		t.Capture.Coverage = o.Coverage.Shard(t.Shards[0])
	}
	t.heldText = make([]atomic.Uint32, len(p.Columns))
	t.onlyText = make([]atomic.Bool, len(p.Columns))
	for i, c := range p.Columns {
		t.onlyText[i].Store(c.Type == "")
	}
	for _, shard := range d.Topic.Shards {
		t.Lanes[shard] = &Lane{Stall: o.Health.NewProgress()}
	}
	return t, nil
}

// define sets the table's definition, and the names that follow from it.
func (t *Table) define(d Definition) {
	t.Def, t.Names = d, t.namesUnder(&d)
	clear(t.upserts)
}

// CursorIn returns how far the table has processed a shard.
func (t *Table) CursorIn(shard uint32) Cursor { return t.progress.Cursors[shard] }

// ChangeCount returns the number of transactions that have written to the table since the node started.
func (t *Table) ChangeCount() uint64 { return t.changes }

// IsForeign reports whether the table was built from another history of a shard; see Set.MarkForeign.
func (t *Table) IsForeign() bool { return t.foreign }

// MayHaveErrors reports whether a row or a version may have an error. Those of past versions are not counted.
func (t *Table) MayHaveErrors() bool { return t.progress.Errors > 0 || t.KeepsHistory }

// IsBuilt reports whether the table has reached the end of every shard. The caller holds the read lock.
func (t *Table) IsBuilt() bool {
	return !t.Def.IsPlaceholder() && t.hasReachedEnd()
}

// AwaitsSource reports whether the table is a placeholder that has read the whole log without finding a definition.
func (t *Table) AwaitsSource() bool {
	return t.Def.IsPlaceholder() && t.hasReachedEnd() && t.Capture.NewestLayout.Load() == nil
}

func (t *Table) hasReachedEnd() bool {
	return !slices.ContainsFunc(t.Def.Topic.Shards, func(shard uint32) bool { return !t.progress.Cursors[shard].Built })
}

// Computes reports whether the table has the rows that a definition asks for, in some state version. The caller holds
// the read lock.
func (t *Table) Computes(want *Definition) bool {
	if !t.Def.Layout.Equal(want.Layout) {
		return false
	}
	a, b := t.Def.Spec, want.Spec
	a.Indexes, a.Search, b.Indexes, b.Search = nil, nil, nil, nil
	return !t.Def.Superseded && t.Def.Rebuild == want.Rebuild && t.Def.Schemas == want.Schemas && reflect.DeepEqual(a, b)
}

// InternalName returns the quoted name of one of the table's objects that queries cannot read. It needs no lock.
func (t *Table) InternalName(suffix string) string { return indexes.InternalName(t.id, suffix) }

// namesUnder returns the names that the table has under a definition.
func (t *Table) namesUnder(d *Definition) indexes.Names {
	n := indexes.Names{
		ID: t.id, Rows: t.InternalName(""),
		History: t.InternalName(resource.HistorySuffix), Search: t.InternalName(resource.SearchSuffix),
	}
	if d.Serving {
		n.Rows, n.Search = sqlite.Quote(d.Name), sqlite.Quote(d.Name+resource.SearchSuffix)
	}
	if d.Serving && t.KeepsHistory && !d.HistoryHidden {
		n.History = sqlite.Quote(d.Name + resource.HistorySuffix)
	}
	return n
}

// create creates the table under some names, without indexes.
func (t *Table) create(db *dbfile.Conn, n indexes.Names) error {
	ddl := fmt.Sprintf(`%s;
		create table %s (id integer primary key, events blob);
		create table %s (shard integer, key text, primary key (shard, key)) without rowid;
		create table %s (id integer);`,
		rowmap.CreateTable(n.Rows, t.Plan.Columns),
		t.InternalName(" sources"), t.InternalName(" dirty"), t.InternalName(" unindexed"))
	if t.KeepsHistory {
		ddl += rowmap.CreateTable(n.History, t.historyColumns())
	}
	if err := db.Raw().Exec(ddl); err != nil {
		return err
	}
	if err := t.summaries.Create(db.Raw(), n.Rows); err != nil {
		return err
	}
	return register(db, t.id)
}

// IsValid reports whether a table may be read at all: it was built from the topic that now has its name, and with the
// newest fold if the node refolds. The caller holds the read lock.
func (t *Table) IsValid() bool {
	return !t.foreign && t.Def.Topic.equal(placementOf(t.o, t.Plan.Topic)) && !t.isFromEarlierFold()
}
