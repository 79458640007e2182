package tables

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/indexes"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// The planner chooses indexes and the order of joins from the counts in sqlite_stat1. ANALYZE would occupy the writer, and
// would store samples of values, which outlive their erasure. The counts are therefore taken on a read connection.

const (
	// minPlannedRows is the size of the largest table from which statistics are saved. Until then, any plan is fast, and
	// the planner's defaults show the plans of large tables.
	minPlannedRows = 1000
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

// tableCounts is the result of counting a table.
type tableCounts struct {
	Indexes indexes.Counts `json:"indexes"`
	Nulls   []Nulls        `json:"nulls"` // parallel to the columns
	// Writes is the value of progress.Growth.Writes when the count began.
	Writes int64 `json:"writes"`
}

// loadCounts restores the counts of an earlier run, unless the indexes have changed since.
func (t *Table) loadCounts() {
	counts := t.progress.Counts
	if len(counts.Nulls) == len(t.Plan.Columns) && counts.Indexes.Covers(t.allIndexes(&t.Def.Spec)) {
		t.statistics.counted = counts
	}
}

// statistics is the state of a table's counts. The file lock guards all fields but published.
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
	return s.isCounted() && !(s.counted.Indexes.Resembles(s.saved.Indexes) && slices.Equal(s.counted.Nulls, s.saved.Nulls))
}

// isDue reports whether the table must be counted: after as many writes as it has rows, or a tenth of that once they
// pause. The cost of counting is thus proportional to that of the writes.
func (s *statistics) isDue(writes int64) bool {
	threshold := s.counted.Indexes.Rows()
	if writes == s.seen {
		threshold = s.counted.Indexes.Rows() / 10
	}
	return !s.isCounted() || writes-s.counted.Writes > max(threshold, minPlannedRows/10)
}

// Analyze measures and counts the tables that are due, and saves the statistics that have changed. Queries and writes
// continue meanwhile. It is not safe for concurrent use with itself.
func (w *Writer) Analyze(ctx context.Context) error {
	built := w.set.filter((*Table).IsBuilt)
	for _, t := range built {
		if err := w.countIfDue(ctx, t); err != nil {
			return err
		}
	}
	return w.File.WithConn(func(db *dbfile.Conn) error { return w.saveStatistics(db, built) })
}

func (w *Writer) countIfDue(ctx context.Context, t *Table) error {
	var s scan
	var writes int64
	var due bool
	w.File.Inspect(func() {
		w.set.Inspect(func() { writes = t.progress.Growth.Writes })
		due = !t.dropped && t.statistics.isDue(writes)
		t.statistics.seen = writes
		s = t.beginScan()
	})
	if !due {
		return nil
	}
	var counts tableCounts
	err := w.File.Read(ctx, func(conn *sqlite.Conn) (err error) {
		if err := w.measure(conn, t); err != nil {
			return err
		}
		counts, err = s.count(conn)
		return err
	})
	return w.endScan(s, err, func(db *dbfile.Conn) error {
		counts.Writes = writes
		t.statistics.counted = counts
		w.set.Update(func() { t.progress.Counts = counts })
		return t.setProgress(db, "counts", counts)
	})
}

// count counts the table and its history.
func (s scan) count(conn *sqlite.Conn) (counts tableCounts, err error) {
	counts.Indexes, err = indexes.Count(conn, s.names, s.t.allIndexes(&s.spec))
	if err == nil {
		counts.Nulls, err = countNulls(conn, s.names.Rows, s.t.Plan.Columns)
	}
	return counts, err
}

func countNulls(conn *sqlite.Conn, table string, columns []rowmap.Column) ([]Nulls, error) {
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

// saveStatistics writes the counts that have changed.
func (w *Writer) saveStatistics(db *dbfile.Conn, built []*Table) error {
	changed := slices.DeleteFunc(built, func(t *Table) bool { return t.dropped || !t.statistics.hasChanged() })
	isLarge := func(t *Table) bool { return t.statistics.counted.Indexes.Rows() >= minPlannedRows }
	if len(changed) == 0 || (!w.hasStatistics && !slices.ContainsFunc(changed, isLarge)) {
		return nil
	}
	for _, t := range changed { // before the new catalog, which recompiles the statements
		nulls := t.statistics.counted.Nulls
		t.statistics.published.Store(&nulls)
	}
	err := w.set.transact(db, func() error { return writeStatistics(db, changed) }, w.set.renewCatalog)
	if err != nil {
		return err
	}
	w.hasStatistics = true
	for _, t := range changed {
		t.statistics.saved = t.statistics.counted
	}
	return nil
}

func writeStatistics(db *dbfile.Conn, changed []*Table) error {
	// This analyzes nothing, but creates sqlite_stat1 if it is missing, and loads it into the writer's planner.
	const reload = "analyze sqlite_schema"
	if err := db.Raw().Exec(reload); err != nil {
		return err
	}
	for _, t := range changed {
		err := db.Exec("delete from sqlite_stat1 where tbl in (?, ?)",
			sqlite.Unquote(t.Names.Rows), sqlite.Unquote(t.Names.History))
		if err != nil {
			return err
		}
		for index, counts := range t.statistics.counted.Indexes {
			list := strings.Trim(fmt.Sprint(counts), "[]")
			err := db.Exec("insert into sqlite_stat1 select tbl_name, name, ? from sqlite_schema where name = ?", list, index)
			if err != nil {
				return err
			}
		}
	}
	return db.Raw().Exec(reload)
}

// resetStatistics has an altered table counted again. Until then, its saved counts follow it to its new name.
func (w *Writer) resetStatistics(db *dbfile.Conn, t *Table, was, name string) error {
	t.statistics.counted = tableCounts{}
	t.statistics.saved = tableCounts{}
	t.statistics.alterations++
	if !w.hasStatistics {
		return nil
	}
	return db.Exec("update sqlite_stat1 set tbl = ? where tbl = ?", sqlite.Unquote(name), sqlite.Unquote(was))
}
