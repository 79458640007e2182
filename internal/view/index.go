package view

import (
	"strings"

	"github.com/gesta-db/gesta/internal/view/sqlite"
)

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

// indexedTable selects the rows of a table or their history.
type indexedTable int

const (
	ofRows indexedTable = iota
	ofHistory
)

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
