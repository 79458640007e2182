package view

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The planner chooses indexes and the order of joins from the counts in sqlite_stat1. ANALYZE would occupy the writer, and
// would store samples of values, which outlive their erasure. The counts are therefore taken on a read connection.

const (
	statisticsInterval      = 250 * time.Millisecond
	statisticsRetryInterval = time.Minute
	// minPlannedRows is the size of the largest table from which statistics are saved. Until then, any plan is fast, and
	// the planner's defaults show the plans of large tables.
	minPlannedRows = 1000
	// minCountedRows is the size that a smaller table is assumed to have, because it can grow quickly.
	minCountedRows = 16
	// minDistinct is the number of values that a column is assumed to have at least.
	minDistinct = 3
	// fewValues is the number of values below which a column's rare values count more than its common ones.
	fewValues = 50
	// maxDrift is the factor by which a count may change before it is saved again, which recompiles all statements.
	maxDrift = 1.25
	// rareShare is the share of rows that SQLite expects to meet a condition in unlikely().
	rareShare = 1.0 / 16
)

// Nulls describes how many of a column's values are NULL. The planner has no such count, so statements get it as a hint.
type Nulls byte

// The shares of NULLs.
const (
	SomeNulls Nulls = iota // also if the column has not been counted
	FewNulls
	MostlyNulls
)

// Nulls returns the share of NULLs in a column when its statistics were last saved.
func (t *Table) Nulls(column int) Nulls {
	if nulls := t.t.statistics.published.Load(); nulls != nil && t.HistoryOf == nil {
		return (*nulls)[column]
	}
	return SomeNulls
}

// tableCounts is the result of counting a table.
type tableCounts struct {
	Indexes indexCounts `json:"indexes"`
	Nulls   []Nulls     `json:"nulls"` // parallel to the columns
	// Writes is the value of progress.Growth.Writes when the count began.
	Writes int64 `json:"writes"`
}

// loadCounts restores the counts of an earlier run, unless the indexes have changed since.
func (t *table) loadCounts() {
	counts := t.progress.Counts
	indexes := t.indexes(ofRows, t.def.Spec.Indexes)
	if t.history {
		indexes = append(indexes, t.indexes(ofHistory, t.def.Spec.Indexes)...)
	}
	isUncounted := func(x index) bool { return counts.Indexes[unquote(x.name)] == nil }
	if len(counts.Nulls) == len(t.plan.columns) && !slices.ContainsFunc(indexes, isUncounted) {
		t.statistics.counted = counts
	}
}

// statistics is the state of a table's counts. file.mu guards all fields but published.
type statistics struct {
	counted     tableCounts // zero if the table has not been counted since it was created or altered
	saved       tableCounts
	published   atomic.Pointer[[]Nulls] // the nulls that were last saved
	seen        int64                   // progress.Growth.Writes at the previous check
	alterations int
}

func (s *statistics) isCounted() bool { return s.counted.Indexes != nil }

// hasChanged reports whether the counts must be saved.
func (s *statistics) hasChanged() bool {
	return s.isCounted() && !(s.counted.Indexes.resembles(s.saved.Indexes) && slices.Equal(s.counted.Nulls, s.saved.Nulls))
}

// isDue reports whether the table must be counted: after as many writes as it has rows, or a tenth of that once they
// pause. The cost of counting is thus proportional to that of the writes.
func (s *statistics) isDue(writes int64) bool {
	threshold := s.counted.Indexes.rows()
	if writes == s.seen {
		threshold = s.counted.Indexes.rows() / 10
	}
	return !s.isCounted() || writes-s.counted.Writes > max(threshold, minPlannedRows/10)
}

func (a analyzer) countIfDue(ctx context.Context, t *table) error {
	f := a.file
	f.mu.Lock()
	stats := t.statistics
	var writes int64
	a.tables.inspect(func() { writes = t.progress.Growth.Writes })
	due := !t.dropped && len(t.outdated) == 0 && stats.isDue(writes)
	stats.seen = writes
	alterations := stats.alterations
	def := t.def
	f.mu.Unlock()
	if !due {
		return nil
	}
	var counts tableCounts
	err := a.readers.read(ctx, f, func(conn *sqlite.Conn) (err error) {
		if err := a.measure(conn, t); err != nil {
			return err
		}
		counts, err = t.count(conn, &def)
		return err
	})
	f.mu.Lock()
	defer f.mu.Unlock()
	if t.dropped || stats.alterations != alterations { // the name or the indexes have changed meanwhile
		return nil
	}
	if err != nil {
		return err
	}
	counts.Writes = writes
	stats.counted = counts
	a.tables.update(func() { t.progress.Counts = counts })
	return f.setProgress(t, "counts", counts)
}

// count counts a table and its history under a definition.
func (t *table) count(conn *sqlite.Conn, d *definition) (tableCounts, error) {
	name, _ := t.names(d)
	indexes := indexCounts{}
	err := indexes.count(conn, name, t.indexes(ofRows, d.Spec.Indexes))
	if err == nil && t.history {
		err = indexes.count(conn, t.historyName(d), t.indexes(ofHistory, d.Spec.Indexes))
	}
	if err != nil {
		return tableCounts{}, err
	}
	nulls, err := countNulls(conn, name, t.plan.columns)
	if err != nil {
		return tableCounts{}, err
	}
	return tableCounts{Indexes: indexes, Nulls: nulls}, nil
}

func countNulls(conn *sqlite.Conn, table string, columns []Column) ([]Nulls, error) {
	var shares []string
	for _, c := range columns {
		shares = append(shares, "avg("+sqlite.Quote(c.Name)+" is null)")
	}
	nulls := make([]Nulls, len(columns))
	err := conn.Query("select "+strings.Join(shares, ", ")+" from "+table+" having count(*) > 0", func(row *sqlite.Stmt) error {
		for i := range nulls {
			switch share := row.Column(i).Float(); {
			case share <= rareShare:
				nulls[i] = FewNulls
			case share >= 1-rareShare:
				nulls[i] = MostlyNulls
			}
		}
		return nil
	})
	return nulls, err
}

// save writes the counts that have changed.
func (a analyzer) save(tables []*table) error {
	f := a.file
	f.mu.Lock()
	defer f.mu.Unlock()
	changed := slices.DeleteFunc(tables, func(t *table) bool { return t.dropped || !t.statistics.hasChanged() })
	isLarge := func(t *table) bool { return t.statistics.counted.Indexes.rows() >= minPlannedRows }
	if len(changed) == 0 || (!f.hasStatistics && !slices.ContainsFunc(changed, isLarge)) {
		return nil
	}
	for _, t := range changed { // before the new catalog, which recompiles the statements
		nulls := t.statistics.counted.Nulls
		t.statistics.published.Store(&nulls)
	}
	err := a.tables.transact(f, func() error { return f.writeStatistics(changed) }, a.tables.renewCatalog)
	if err != nil {
		return err
	}
	f.hasStatistics = true
	for _, t := range changed {
		t.statistics.saved = t.statistics.counted
	}
	return nil
}

func (f *file) writeStatistics(tables []*table) error {
	// This analyzes nothing, but creates sqlite_stat1 if it is missing, and loads it into the writer's planner.
	const reload = "analyze sqlite_schema"
	if err := f.conn.Exec(reload); err != nil {
		return err
	}
	for _, t := range tables {
		err := f.exec("delete from sqlite_stat1 where tbl in (?, ?)", unquote(t.name()), unquote(t.historyName(&t.def)))
		if err != nil {
			return err
		}
		for index, counts := range t.statistics.counted.Indexes {
			list := strings.Trim(fmt.Sprint(counts), "[]")
			err := f.exec("insert into sqlite_stat1 select tbl_name, name, ? from sqlite_schema where name = ?", list, index)
			if err != nil {
				return err
			}
		}
	}
	return f.conn.Exec(reload)
}

// resetStatistics has an altered table counted again. Until then, its saved counts follow it to its new name.
func (t *table) resetStatistics(f *file, was, name string) error {
	t.statistics.counted = tableCounts{}
	t.statistics.saved = tableCounts{}
	t.statistics.alterations++
	if !f.hasStatistics {
		return nil
	}
	return f.exec("update sqlite_stat1 set tbl = ? where tbl = ?", unquote(name), unquote(was))
}
