package view

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// validity ends each index of a history table, so that a query of the past skips other versions without reading them.
const validity = "_to, _from, _shard"

// treeIndex implements tableIndex for an ordinary index. A build creates it on an empty table with the same columns,
// writes the entries of the view's rows directly, and then moves it.
type treeIndex struct {
	name      string   // quoted
	terms     []string // quoted columns, or expressions
	condition string   // set for a partial index
	unique    bool
	versioned bool // the columns of validity follow the terms

	ofHistory    bool
	tableColumns []Column // those of the indexed table
}

// trees returns the built-in indexes of the table's rows or of their history, followed by the configured ones.
func (t indexedTable) trees(configured [][]string, ofHistory bool) []treeIndex {
	prefix, key, tableColumns := " ", t.primaryKey, t.columns
	if ofHistory {
		prefix, key, tableColumns = " history ", []string{"key"}, t.historyColumns
	}
	name := func(suffix string) string { return internalName(t.id, prefix+suffix) }
	all := []treeIndex{
		{name: name("key"), terms: sqlite.QuoteEach(key), unique: !ofHistory, versioned: ofHistory},
		{name: name("errors"), terms: []string{"key"}, condition: "_error is not null", versioned: ofHistory},
		{name: name("numeric key"), terms: []string{sqlite.NumericKey}, condition: sqlite.IsNumericKey},
	}
	for _, entries := range configured {
		x := treeIndex{name: name("(" + strings.Join(entries, ", ") + ")"), versioned: ofHistory}
		for _, entry := range entries {
			column, collate := indexedColumn(t.columns, entry)
			x.terms = append(x.terms, sqlite.Quote(column)+collate)
		}
		all = append(all, x)
	}
	for i := range all {
		all[i].ofHistory, all[i].tableColumns = ofHistory, tableColumns
	}
	return all
}

// statement returns the SQL that adds the index to the table with a quoted name. Earlier releases
// parse the stored text after a rollback, so its spacing must not change.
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

func (x treeIndex) source(n tableNames) string {
	if x.ofHistory {
		return n.history
	}
	return n.rows
}

func (x treeIndex) sortKey() []string {
	key := slices.Clone(x.terms)
	if x.versioned {
		key = append(key, strings.Split(validity, ", ")...)
	}
	return append(key, "rowid")
}

func (x treeIndex) isStored(db *writeConn, _ tableNames) (bool, error) {
	columns, err := db.integer("select count(*) from pragma_index_info(?)", sqlite.Unquote(x.name))
	return columns > 0, err
}

func (x treeIndex) create(db *writeConn, n tableNames) error {
	return db.raw().Exec(x.statement(x.source(n)))
}

func (x treeIndex) drop(_ *writeConn, _ tableNames, dropObject dropFunc) error {
	return dropObject("index", x.name)
}

func (x treeIndex) createHidden(db *writeConn, hidden int64) error {
	rows := internalName(hidden, "")
	x.name = internalName(hidden, " entries")
	return db.raw().Exec(CreateTable(rows, x.tableColumns) + ";" + x.statement(rows))
}

func (x treeIndex) adopt(db *writeConn, n tableNames, hidden int64) error {
	entries, source := internalName(hidden, " entries"), x.source(n)
	return db.raw().MoveIndex(sqlite.Unquote(entries), sqlite.Unquote(x.name), sqlite.Unquote(source), x.statement(source))
}

func (x treeIndex) openHidden(db *writeConn, n tableNames, hidden int64) (indexWriter, error) {
	tree, err := db.raw().Tree(sqlite.Unquote(internalName(hidden, " entries")))
	if err != nil {
		return nil, err
	}
	w := &treeWriter{treeIndex: x, db: db, rows: x.source(n), changed: internalName(hidden, " unindexed")}
	w.entries, w.columns, err = tree.Entries()
	return w, err
}

// treeWriter implements indexWriter for a treeIndex.
type treeWriter struct {
	treeIndex
	db *writeConn
	// These are the quoted names of the indexed table, the imposter table and the triggers' list.
	rows, entries, changed string
	columns                []string // those of entries
}

// insert adds the entries of the rows whose rowids a query returns as "@id", in that order.
func (w *treeWriter) insert(rowids string, args ...any) error {
	key := w.sortKey()
	terms := strings.Join(key[:len(key)-1], ", ")
	const sql = `insert or ignore into %s select %s, "@id"
		from (%s) cross join %s as "@row" not indexed on "@row".rowid = "@id"%s`
	return w.db.exec(fmt.Sprintf(sql, w.entries, terms, rowids, w.rows, w.where()), args...)
}

func (w *treeWriter) add(rowids []int64) (int, error) {
	list, _ := json.Marshal(rowids) // cannot fail
	return len(rowids), w.insert(`select value as "@id" from json_each(?)`, string(list))
}

func (w *treeWriter) update() error {
	// Each entry takes a statement, because IN would not match one with a NULL.
	remove := "delete from " + w.entries + " where " + strings.Join(w.columns, " is ? and ") + " is ?"
	entry := make([]any, len(w.columns))
	err := w.db.raw().Query("select * from "+w.changed, func(row *sqlite.Stmt) error {
		for i := range entry {
			entry[i] = row.Column(i).Any()
		}
		return w.db.exec(remove, entry...)
	})
	if err != nil {
		return err
	}
	return w.insert(`select id as "@id" from ` + w.changed)
}
