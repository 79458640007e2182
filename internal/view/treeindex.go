package view

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

// treeIndex implements tableIndex for an ordinary index. A build creates it on an empty table with the same columns,
// writes the entries of the view's rows directly, and then moves it.
type treeIndex struct {
	t     *table
	of    indexedTable
	index index
}

func (x treeIndex) id() string { return x.index.name }

func (x treeIndex) source(d *definition) string {
	if x.of == ofHistory {
		return x.t.historyName(d)
	}
	name, _ := x.t.names(d)
	return name
}

func (x treeIndex) sortKey() []string {
	key := slices.Clone(x.index.terms)
	if x.index.versioned {
		key = append(key, strings.Split(validity, ", ")...)
	}
	return append(key, "rowid")
}

func (x treeIndex) isStored(f *file) (bool, error) {
	columns, err := f.integer("select count(*) from pragma_index_info(?)", unquote(x.index.name))
	return columns > 0, err
}

func (x treeIndex) create(f *file, d *definition) error {
	return f.conn.Exec(x.index.create(x.source(d)))
}

func (x treeIndex) drop(c *schemaChange, d *definition) error {
	return c.drop(d, "index", x.index.name)
}

func (x treeIndex) createHidden(f *file, h *hiddenTable) error {
	hidden := x.index
	hidden.name = h.internal(" entries")
	return f.conn.Exec(x.t.declare(x.of, h.internal("")) + ";" + hidden.create(h.internal("")))
}

func (x treeIndex) adopt(f *file, d *definition, h *hiddenTable) error {
	source := x.source(d)
	return f.conn.MoveIndex(unquote(h.internal(" entries")), unquote(x.index.name), unquote(source), x.index.create(source))
}

func (x treeIndex) openHidden(f *file, h *hiddenTable) (indexWriter, error) {
	tree, err := f.conn.Tree(unquote(h.internal(" entries")))
	if err != nil {
		return nil, err
	}
	w := &treeWriter{treeIndex: x, f: f, changed: h.internal(" unindexed")}
	w.entries, w.columns, err = tree.Entries()
	return w, err
}

// treeWriter implements indexWriter for a treeIndex.
type treeWriter struct {
	treeIndex
	f                *file
	entries, changed string   // the quoted names of the imposter table and of the triggers' list
	columns          []string // those of entries
}

// insert adds the entries of the rows whose rowids a query returns as "@id", in that order.
func (w *treeWriter) insert(rowids string, args ...any) error {
	key := w.sortKey()
	terms := strings.Join(key[:len(key)-1], ", ")
	const sql = `insert or ignore into %s select %s, "@id"
		from (%s) cross join %s as "@row" not indexed on "@row".rowid = "@id"%s`
	return w.f.exec(fmt.Sprintf(sql, w.entries, terms, rowids, w.source(&w.t.def), w.index.where()), args...)
}

func (w *treeWriter) add(rowids []int64) (int, error) {
	list, _ := json.Marshal(rowids) // cannot fail
	return len(rowids), w.insert(`select value as "@id" from json_each(?)`, string(list))
}

func (w *treeWriter) update() error {
	// Each entry takes a statement, because IN would not match one with a NULL.
	remove := "delete from " + w.entries + " where " + strings.Join(w.columns, " is ? and ") + " is ?"
	entry := make([]any, len(w.columns))
	err := w.f.conn.Query("select * from "+w.changed, func(row *sqlite.Stmt) error {
		for i := range entry {
			entry[i] = row.Column(i).Any()
		}
		return w.f.exec(remove, entry...)
	})
	if err != nil {
		return err
	}
	return w.insert(`select id as "@id" from ` + w.changed)
}

// index describes an index of a table or of its history, both to create it and to count its entries.
type index struct {
	name      string   // quoted
	terms     []string // quoted columns, or expressions
	condition string   // set for a partial index
	unique    bool
	versioned bool // the columns of validity follow the terms
}

// create returns the statement that adds the index to the table with a quoted name. Earlier releases
// parse the stored text after a rollback, so its spacing must not change.
func (x index) create(table string) string {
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

func (x index) where() string {
	if x.condition == "" {
		return ""
	}
	return " where " + x.condition
}

// indexes returns the built-in indexes of the table's rows or of their history, followed by the configured ones.
func (t *table) indexes(of indexedTable, configured [][]string) []index {
	prefix := " "
	key := t.plan.primaryKey()
	versioned := of == ofHistory
	if versioned {
		prefix = " history "
		key = []string{"key"}
	}
	all := []index{
		{name: t.internal(prefix + "key"), terms: quoteEach(key), unique: !versioned, versioned: versioned},
		{name: t.internal(prefix + "errors"), terms: []string{"key"}, condition: "_error is not null", versioned: versioned},
		{name: t.internal(prefix + "numeric key"), terms: []string{sqlite.NumericKey}, condition: sqlite.IsNumericKey},
	}
	for _, columns := range configured {
		name := t.internal(prefix + "(" + strings.Join(columns, ", ") + ")")
		var terms []string
		for _, entry := range columns {
			column, collate := t.indexedColumn(entry)
			terms = append(terms, sqlite.Quote(column)+collate)
		}
		all = append(all, index{name: name, terms: terms, versioned: versioned})
	}
	return all
}
