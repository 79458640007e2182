package indexes

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/view/dbfile"
	"github.com/gesta-db/gesta/internal/view/rowmap"
	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// validity ends each index of a history table, so that a query of the past skips other versions without reading them.
const validity = "_to, _from, _shard"

// treeIndex implements Index for an ordinary index. A build creates it on an empty table with the same columns,
// writes the entries of the view's rows directly, and then moves it.
type treeIndex struct {
	name      string   // quoted
	terms     []string // quoted columns, or expressions
	condition string   // set for a partial index
	unique    bool
	versioned bool // the columns of validity follow the terms

	ofHistory    bool
	tableColumns []rowmap.Column // those of the indexed table
}

// trees returns the built-in indexes of the table's rows or of their history, followed by the configured ones.
func (t Table) trees(configured [][]string, ofHistory bool) []treeIndex {
	prefix, key, tableColumns := " ", t.PrimaryKey, t.Columns
	if ofHistory {
		prefix, key, tableColumns = " history ", []string{"key"}, t.HistoryColumns
	}
	name := func(suffix string) string { return InternalName(t.ID, prefix+suffix) }
	all := []treeIndex{
		{name: name("key"), terms: sqlite.QuoteEach(key), unique: !ofHistory, versioned: ofHistory},
		{name: name("errors"), terms: []string{"key"}, condition: "_error is not null", versioned: ofHistory},
		// A key is text, so the key index cannot serve a join with an integer, as in `customers.key = customer_id`.
		{name: name("numeric key"), terms: []string{sqlite.NumericKey}, condition: sqlite.IsNumericKey},
	}
	for _, entries := range configured {
		x := treeIndex{name: name("(" + strings.Join(entries, ", ") + ")"), versioned: ofHistory}
		for _, entry := range entries {
			column, collate := rowmap.IndexedColumn(t.Columns, entry)
			x.terms = append(x.terms, sqlite.Quote(column)+collate)
		}
		all = append(all, x)
	}
	for i := range all {
		all[i].ofHistory, all[i].tableColumns = ofHistory, tableColumns
	}
	return all
}

// statement returns the SQL that adds the index to the table with a quoted name.
func (x treeIndex) statement(table string) string {
	kind := "index"
	if x.unique {
		kind = "unique index"
	}
	terms := strings.Join(x.terms, ", ")
	if x.versioned {
		terms += ", " + validity
	}
	return "create " + kind + " " + x.name + " on " + table + " (" + terms + ")" + x.where()
}

func (x treeIndex) where() string {
	if x.condition == "" {
		return ""
	}
	return " where " + x.condition
}

func (x treeIndex) id() string { return x.name }

func (x treeIndex) Source(n Names) string {
	if x.ofHistory {
		return n.History
	}
	return n.Rows
}

func (x treeIndex) sortKey() []string {
	key := slices.Clone(x.terms)
	if x.versioned {
		key = append(key, strings.Split(validity, ", ")...)
	}
	return append(key, "rowid")
}

func (x treeIndex) Create(db *dbfile.Conn, n Names) error {
	return db.Raw().Exec(x.statement(x.Source(n)))
}

func (x treeIndex) Drop(_ *dbfile.Conn, _ Names, dropObject DropFunc) error {
	return dropObject("index", x.name)
}

func (x treeIndex) createHidden(db *dbfile.Conn, hidden int64) error {
	rows := InternalName(hidden, "")
	x.name = InternalName(hidden, " entries")
	return db.Raw().Exec(rowmap.CreateTable(rows, x.tableColumns) + ";" + x.statement(rows))
}

func (x treeIndex) adopt(db *dbfile.Conn, n Names, hidden int64) error {
	entries, source := InternalName(hidden, " entries"), x.Source(n)
	return db.Raw().MoveIndex(sqlite.Unquote(entries), sqlite.Unquote(x.name), sqlite.Unquote(source), x.statement(source))
}

func (x treeIndex) openHidden(db *dbfile.Conn, n Names, hidden int64) (indexWriter, error) {
	tree, err := db.Raw().Tree(sqlite.Unquote(InternalName(hidden, " entries")))
	if err != nil {
		return nil, err
	}
	w := &treeWriter{treeIndex: x, db: db, rows: x.Source(n), changed: InternalName(hidden, " unindexed")}
	w.entries, w.columns, err = tree.Entries()
	return w, err
}

// treeWriter implements indexWriter for a treeIndex.
type treeWriter struct {
	treeIndex
	db *dbfile.Conn
	// These are the quoted names of the indexed table, the imposter table and the triggers' list.
	rows, entries, changed string
	columns                []string // those of entries
}

// insert adds the entries of the rows whose rowids a query returns as "@id", in that order.
func (w *treeWriter) insert(rowids string, args ...any) error {
	key := w.sortKey()
	terms := strings.Join(key[:len(key)-1], ", ")
	// A row that was updated between the sort and this batch already has its entry.
	const sql = `insert or ignore into %s select %s, "@id"
		from (%s) cross join %s as "@row" not indexed on "@row".rowid = "@id"%s`
	return w.db.Exec(fmt.Sprintf(sql, w.entries, terms, rowids, w.rows, w.where()), args...)
}

func (w *treeWriter) add(rowids []int64) (int, error) {
	list, _ := json.Marshal(rowids) // cannot fail
	return len(rowids), w.insert(`select value as "@id" from json_each(?)`, string(list))
}

func (w *treeWriter) update() error {
	// Each entry takes a statement, because `(NULL, 7) in (select NULL, 7)` is not true. The entry of a row with a NULL
	// would outlive the row.
	remove := "delete from " + w.entries + " where " + strings.Join(w.columns, " is ? and ") + " is ?"
	entry := make([]any, len(w.columns))
	err := w.db.Raw().Query("select * from "+w.changed, func(row *sqlite.Stmt) error {
		for i := range entry {
			entry[i] = row.Column(i).Any()
		}
		return w.db.Exec(remove, entry...)
	})
	if err != nil {
		return err
	}
	return w.insert(`select id as "@id" from ` + w.changed)
}
