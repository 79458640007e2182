package view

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
)

// table is one build of a view. A view has several while it is being rebuilt, or while its handlers are being replaced.
//
// Other packages only read its fields. Unless a method states otherwise, its caller holds the read lock.
type table struct {
	// plan, lanes, shards and history never change. lanes has one entry for each shard of the topic.
	plan  *rowmap.Plan
	lanes map[uint32]*lane
	// shards lists the keys of lanes in order.
	shards []uint32
	// history is set if the table keeps the versions of its rows.
	history bool
	// capture needs no lock. It is zero unless the view is captured.
	capture captureState

	// def and names, and the next three fields, change under both the file lock and the write lock. Either lock suffices
	// to read them.
	def     definition
	names   indexes.Names
	dropped bool
	// builds lists the indexes that are being built. outdated lists those of def that an earlier release has not created
	// in their current form.
	builds   []*indexes.Build
	outdated []indexes.Index

	o  *tableOptions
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

func newTable(o *tableOptions, id int64, d definition) (*table, error) {
	p, err := rowmap.Compile(&d.Spec, d.Layout, o.Schemas())
	if err != nil {
		return nil, err
	}
	t := &table{o: o, id: id, plan: p, lanes: map[uint32]*lane{}, upserts: map[string]string{}}
	t.shards = slices.Sorted(slices.Values(d.Topic.Shards))
	t.history = d.Spec.History
	t.define(d)
	t.progress.Cursors = map[uint32]cursor{}
	t.progress.Corrected = true
	t.progress.Int64Text = true
	t.progress.ZoneNames = true
	t.progress.Base = new(emptySize)
	t.progress.Cleared = new(int64)
	t.capture.newestLayout.Store(d.Layout)
	if p.Captured && len(t.shards) > 0 {
		t.capture.coverage = o.Coverage.Shard(t.shards[0])
	}
	t.heldText = make([]atomic.Uint32, len(p.Columns))
	t.onlyText = make([]atomic.Bool, len(p.Columns))
	for i, c := range p.Columns {
		t.onlyText[i].Store(c.Type == "")
	}
	for _, shard := range d.Topic.Shards {
		t.lanes[shard] = &lane{stall: o.Health.NewProgress()}
	}
	return t, nil
}

// define sets the table's definition, and the names that follow from it.
func (t *table) define(d definition) {
	t.def, t.names = d, t.namesUnder(&d)
	clear(t.upserts)
}

// cursorIn returns how far the table has processed a shard.
func (t *table) cursorIn(shard uint32) cursor { return t.progress.Cursors[shard] }

// changeCount returns the number of transactions that have written to the table since the node started.
func (t *table) changeCount() uint64 { return t.changes }

// isForeign reports whether the table was built from another history of a shard; see Set.MarkForeign.
func (t *table) isForeign() bool { return t.foreign }

// mayHaveErrors reports whether a row or a version may have an error. Those of past versions are not counted.
func (t *table) mayHaveErrors() bool { return t.progress.Errors > 0 || t.history }

// built reports whether the table has reached the end of every shard. The caller holds tableSet.mu.
func (t *table) built() bool {
	if t.def.isPlaceholder() {
		return false
	}
	return !slices.ContainsFunc(t.def.Topic.Shards, func(shard uint32) bool { return !t.progress.Cursors[shard].Built })
}

// computes reports whether the table has the rows that a definition asks for, in some state version. The caller holds
// tableSet.mu.
func (t *table) computes(want *definition) bool {
	if !t.def.Layout.Equal(want.Layout) || t.hasLegacyRows() {
		return false
	}
	a, b := t.def.Spec, want.Spec
	a.Indexes, a.Search, b.Indexes, b.Search = nil, nil, nil, nil
	return !t.def.Superseded && t.def.Rebuild == want.Rebuild && t.def.Schemas == want.Schemas && reflect.DeepEqual(a, b)
}

// internal returns the quoted name of one of the table's objects that queries cannot read. It needs no lock.
func (t *table) internal(suffix string) string { return indexes.InternalName(t.id, suffix) }

// namesUnder returns the names that the table has under a definition.
func (t *table) namesUnder(d *definition) indexes.Names {
	n := indexes.Names{
		ID: t.id, Rows: t.internal(""), History: t.internal(resource.HistorySuffix), Search: t.internal(resource.SearchSuffix),
	}
	if d.Serving {
		n.Rows, n.Search = sqlite.Quote(d.Name), sqlite.Quote(d.Name+resource.SearchSuffix)
	}
	if d.Serving && t.history && !d.HistoryHidden {
		n.History = sqlite.Quote(d.Name + resource.HistorySuffix)
	}
	return n
}

// create creates the table under some names, without indexes.
func (t *table) create(db *dbfile.Conn, n indexes.Names) error {
	ddl := fmt.Sprintf(`%s;
		create table %s (id integer primary key, events blob);
		create table %s (shard integer, key text, primary key (shard, key)) without rowid;
		create table %s (id integer);`,
		rowmap.CreateTable(n.Rows, t.plan.Columns), t.internal(" sources"), t.internal(" dirty"), t.internal(" unindexed"))
	if t.history {
		ddl += rowmap.CreateTable(n.History, t.historyColumns())
	}
	if err := db.Raw().Exec(ddl); err != nil {
		return err
	}
	return db.Exec(`insert into "@tables" values (?, '{}', '{}')`, t.id)
}

// isValid reports whether a table may be read at all: it was built from the topic that now has its name, and with the
// newest fold if the node refolds. The caller holds the read lock.
func (t *table) isValid() bool {
	return !t.foreign && t.def.Topic.equal(placementOf(t.o, t.plan.Topic)) && !t.isFromEarlierFold()
}
