package view

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/event/fallback"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/coveragelog"
	"github.com/gesta-db/gesta/internal/view/sqlite"
	"github.com/gesta-db/gesta/internal/view/typing"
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

// lane is the volatile state of a table in one shard.
type lane struct {
	stall *health.Progress

	// tableSet.mu guards these fields. The scheduler sets them, and the wiper advances wiped.
	runner *runner
	end    uint64 // the shard's last offset when the build last advanced
	cause  error  // why the last attempt to advance failed
	wiped  uint64 // the file contains nothing that the removals up to this one have removed
	// cleared is like wiped, for the records of the full-text index.
	cleared uint64
	// started is set once the table may have data from the shard.
	started bool
	// history is that of the log to which wiped refers.
	history uint64

	// Only the lane's runner uses these fields.
	removalsApplied time.Time
	erasedEvents    erasedEvents

	retries     retryPass
	definitions definitionLog
	caveat      *caveat // the last that watchSources has found, or nil
	// expiryChecked is the last removal record that watchExpiry has examined.
	expiryChecked uint64
	foreignRow    fallback.ForeignRow
}

// definition is the stored description of a table.
type definition struct {
	Name string `json:"name"`
	// Resource and Rebuild are the ID and the Timeline of the resource.
	Resource string        `json:"resource"`
	Rebuild  string        `json:"rebuild"`
	Spec     resource.View `json:"spec"`
	Topic    placement     `json:"topic"`
	// Schemas is the fingerprint of the topic's migrations.
	Schemas uint64 `json:"schemas"`
	// Layout describes the table of a captured view. Spec then includes its columns, without values.
	Layout *layout `json:"layout,omitempty"`
	// StateVersion is the version that the table is built for; see table.version.
	StateVersion uint32 `json:"state_version"`
	// FoldID is Deployment.FoldID from when the table was created.
	FoldID uint64 `json:"fold_id,omitempty"`
	// FromEvents is set if the build folds the events instead of using snapshots.
	FromEvents bool `json:"from_events,omitempty"`
	// Successor is set if the table is to take over when the handlers of the view's current version have left.
	Successor bool `json:"successor,omitempty"`
	// Serving is set if queries read the table, and Superseded if it has an earlier definition than the view.
	Serving    bool `json:"serving"`
	Superseded bool `json:"superseded"`
	// HistoryHidden is set while another view has the name of the history table.
	HistoryHidden bool `json:"history_hidden,omitempty"`
}

// plainName returns the name of the view in statements and in messages to their callers.
func (d *definition) plainName() string { return resource.PlainViewName(d.Name) }

// placement distinguishes a topic from earlier ones of the same name. It is zero while the topic does not exist.
type placement struct {
	Created int64    `json:"created"`
	Shards  []uint32 `json:"shards"`
}

func (p placement) equal(other placement) bool {
	return p.Created == other.Created && slices.Equal(p.Shards, other.Shards)
}

func placementOf(o *Options, topic string) placement {
	t, exists := o.Topic([]byte(topic))
	if !exists {
		return placement{}
	}
	return placement{t.Created.UnixNano(), t.Shards()}
}

// progress is the stored state of a table. It is saved in the transactions that write rows.
type progress struct {
	Cursors map[uint32]cursor `json:"cursors"`
	// Errors counts the rows with an error, up to maxCountedErrors.
	Errors int64 `json:"errors"`
	// TextColumns is the stored form of table.onlyText. It is nil if an earlier release has written the table.
	TextColumns []int `json:"text_columns"`
	// TextNotations is the stored form of table.heldText. Release 0.6 drops it.
	TextNotations []sqlite.Notations `json:"text_notations,omitempty"`
	// Corrected is set unless an earlier release has written the table, which drops the field; see table.hasLegacyRows.
	Corrected bool `json:"corrected,omitempty"`
	// Int64Text is like Corrected, but release 0.5 drops it too; see table.lacksInt64Text.
	Int64Text bool `json:"int64_text,omitempty"`
	// ZoneNames is set unless an earlier release may have refused a time with a zone name; see table.loadZoneNames.
	ZoneNames bool `json:"zone_names,omitempty"`
	// Int64Columns names the columns for which Table.HasInt64 is true.
	Int64Columns []string `json:"int64_columns,omitempty"`
	// StateTextColumns names the columns that may receive such integers, and have held text.
	StateTextColumns []string `json:"state_text_columns,omitempty"`
	// UnfitColumns is the result of table.unfitColumns. It is immutable.
	UnfitColumns []string `json:"unfit_columns,omitempty"`
	// Dates is the stored form of plan.dates. Release 0.5 drops it.
	Dates []typing.Dates `json:"dates,omitempty"`
	// The size of the table is Base plus Growth. An earlier release drops these and the following fields when it
	// writes the table, so they are never outdated. Base is then nil until the table has been measured.
	Base   *size  `json:"base,omitempty"`
	Growth growth `json:"growth,omitzero"`
	// Counts has the analyzer's last result.
	Counts tableCounts `json:"counts,omitzero"`
	// Removals counts the transactions that have deleted removed data. Cleared is its value when the last complete pass
	// of clearSearch began, or nil if that is unknown.
	Removals int64  `json:"removals,omitempty"`
	Cleared  *int64 `json:"cleared,omitempty"`
	observations
}

// cursor is how far a table has processed a shard. Its offset is never inside a commit.
type cursor struct {
	History uint64 `json:"history"`
	Offset  uint64 `json:"offset"`
	// Removal is the last removal record whose streams have been identified. Purged is the last one whose data has
	// left the rows.
	Removal uint64 `json:"removal"`
	Purged  uint64 `json:"purged"`
	// Required is a removal record whose events the table has partly skipped. Queries wait until Removal reaches it.
	Required uint64 `json:"required,omitempty"`
	// Dirty is set while streams await recomputation.
	Dirty bool `json:"dirty"`
	// Built is set once the table has reached the end of the shard.
	Built bool `json:"built"`
	// Initial is set for the history of a captured table.
	Initial fallback.InitialSnapshot `json:"initial,omitzero"`
	// CleanTakeover saves the result of lane.foreignRow, so that a restart does not repeat the search.
	CleanTakeover cleanTakeover `json:"clean_takeover,omitzero"`
}

func (p progress) clone() progress {
	p.Cursors, p.Fields = maps.Clone(p.Cursors), slices.Clone(p.Fields)
	return p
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

// hasLegacyRows reports whether an earlier release may have written wrong rows: it treated the row events of a captured table
// as patches, and did not update a view with the name that upserts use. The caller holds tableSet.mu.
func (t *table) hasLegacyRows() bool {
	return !t.progress.Corrected && (t.plan.ofCapturedTable || t.def.Name == "excluded")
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

// DeclareColumns returns the definitions of columns for CREATE TABLE.
func DeclareColumns(columns []Column) string {
	var declared []string
	for _, c := range columns {
		declared = append(declared, sqlite.Quote(c.Name)+" "+sqlite.Declaration(c.Type))
	}
	return strings.Join(declared, ", ")
}

// CreateSearch returns the statement that creates an empty full-text table with a quoted name.
func CreateSearch(search string, columns []string) string {
	declared := quoteAll(columns)
	if !slices.Contains(columns, "key") {
		declared += ", key unindexed"
	}
	return "create virtual table " + search + " using fts5(" + declared + ", " + tokenizerOption + ")"
}

// copyToSearch returns the statement that adds all rows to the full-text table.
func copyToSearch(name, search string, columns []string) string {
	list := "rowid, " + quoteAll(columns)
	if !slices.Contains(columns, "key") {
		list += ", key"
	}
	return "insert into " + search + " (" + list + ") select " + list + " from " + name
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
