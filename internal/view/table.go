package view

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// table is one build of a view. A view has several while it is being rebuilt, or while its handlers are being replaced.
type table struct {
	id    int64
	plan  *plan
	lanes map[uint32]*lane // one for each shard of the topic
	// shards lists the keys of lanes in order.
	shards []uint32
	// history is set if the table keeps the versions of its rows.
	history bool
	// building is the fraction of the build that is complete, or nil once the table is built.
	building atomic.Pointer[float64]
	// onlyText is parallel to plan.columns; see Table.HasOnlyText.
	onlyText []atomic.Bool
	// heldText is parallel to plan.columns, and has the sqlite.Notations of their text; see Table.Notations.
	heldText []atomic.Uint32
	// newestLayout is what the runner of a captured view has last read about the source's table.
	newestLayout atomic.Pointer[layout]
	// coverage is that of the shard to which a source writes the captured table. It is nil for other views.
	coverage *coveragelog.Shard
	// isCaptured is set once a query has found that the table has all rows of an unrecorded initial snapshot.
	isCaptured atomic.Bool
	// expiredUpTo is the highest offset that a captured topic has lost to a retention limit, or 0.
	expiredUpTo atomic.Uint64
	// hasForeignRows is the last result of lane.foreignRow.
	hasForeignRows atomic.Bool
	// cleanTakeover is the newest value for cursor.CleanTakeover, or nil.
	cleanTakeover atomic.Pointer[cleanTakeover]
	// isExamined is set once a runner has determined expiredUpTo and hasForeignRows, which are not stored.
	isExamined atomic.Bool

	// Reconciliation changes these fields while it holds both file.mu and tableSet.mu, so either suffices to read them.
	def     definition
	dropped bool
	// builds lists the indexes that are being built. outdated lists those of def that an earlier release has not created
	// in their current form.
	builds   []*indexBuild
	outdated []tableIndex

	// tableSet.mu guards these fields.
	progress progress
	watched  watchedTable
	changes  uint64 // counts the transactions that have written to the table
	foreign  bool   // the table was built from another history of a shard
	usage    usage

	// file.mu guards these fields.
	upserts    map[string]string // SQL by change.missing
	statistics *statistics
}

func newTable(o *Options, id int64, d definition) (*table, error) {
	p, err := compile(&d, o.Schemas())
	if err != nil {
		return nil, err
	}
	t := &table{id: id, plan: p, def: d, lanes: map[uint32]*lane{}, upserts: map[string]string{}, statistics: &statistics{}}
	t.shards = slices.Sorted(slices.Values(d.Topic.Shards))
	t.history = d.Spec.History
	t.progress.Cursors = map[uint32]cursor{}
	t.progress.Corrected = true
	t.progress.Int64Text = true
	t.progress.ZoneNames = true
	t.progress.Base = new(emptySize)
	t.progress.Cleared = new(int64)
	t.newestLayout.Store(d.Layout)
	if p.captured && len(t.shards) > 0 {
		t.coverage = o.Coverage.Shard(t.shards[0])
	}
	t.heldText = make([]atomic.Uint32, len(p.columns))
	t.onlyText = make([]atomic.Bool, len(p.columns))
	for i, c := range p.columns {
		t.onlyText[i].Store(c.Type == "")
	}
	for _, shard := range d.Topic.Shards {
		t.lanes[shard] = &lane{stall: o.Health.NewProgress()}
	}
	return t, nil
}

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
	if !t.def.Layout.equal(want.Layout) || t.hasLegacyRows() {
		return false
	}
	a, b := t.def.Spec, want.Spec
	a.Indexes, a.Search, b.Indexes, b.Search = nil, nil, nil, nil
	return !t.def.Superseded && t.def.Rebuild == want.Rebuild && t.def.Schemas == want.Schemas && reflect.DeepEqual(a, b)
}

// internal returns the quoted name of one of the table's objects that queries cannot read.
func (t *table) internal(suffix string) string { return internalName(t.id, suffix) }

// names returns the quoted names of the table and its full-text table under a definition.
func (t *table) names(d *definition) (rows, search string) {
	if !d.Serving {
		return t.internal(""), t.internal(resource.SearchSuffix)
	}
	return sqlite.Quote(d.Name), sqlite.Quote(d.Name + resource.SearchSuffix)
}

// name returns the table's current quoted name.
func (t *table) name() string {
	name, _ := t.names(&t.def)
	return name
}

// create creates the table under the names of a definition, without indexes.
func (t *table) create(f *file, d *definition) error {
	name, _ := t.names(d)
	ddl := fmt.Sprintf(`%s;
		create table %s (id integer primary key, events blob);
		create table %s (shard integer, key text, primary key (shard, key)) without rowid;
		create table %s (id integer);`,
		t.declare(ofRows, name), t.internal(" sources"), t.internal(" dirty"), t.internal(" unindexed"))
	if t.history {
		ddl += t.declare(ofHistory, t.historyName(d))
	}
	if err := f.conn.Exec(ddl); err != nil {
		return err
	}
	return f.exec(`insert into "@tables" values (?, '{}', '{}')`, t.id)
}

// declare returns the statement that creates a table with a quoted name and the columns of the rows or their history.
func (t *table) declare(of indexedTable, name string) string {
	columns := t.plan.columns
	if of == ofHistory {
		columns = slices.Concat(columns, versionColumns)
	}
	return "create table " + name + " (" + DeclareColumns(columns) + ")"
}

func quoteAll(names []string) string { return strings.Join(quoteEach(names), ", ") }

func quoteEach(names []string) []string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = sqlite.Quote(name)
	}
	return quoted
}

// unquote reverses sqlite.Quote.
func unquote(name string) string { return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`) }

// isValid reports whether a table may be read at all: it was built from the topic that now has its name, and with the
// newest fold if the node refolds. The caller holds the read lock.
func (t *table) isValid(o *Options) bool {
	return !t.foreign && t.def.Topic.equal(placementOf(o, t.plan.topic)) && !t.isFromEarlierFold(o.States)
}
