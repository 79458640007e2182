package mysql

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// MaxNameLength is the maximum length of an identifier, in characters.
const MaxNameLength = 64

// syntax holds the rules of MySQL and MariaDB. A merge compares bytes, because collations treat some different strings
// as equal.
var syntax = &sqlsink.Syntax{
	Dialect: sqllex.MySQL, MaxName: MaxNameLength, FoldsCase: true, Denied: []string{"1044", "1142", "1143"},
	Forbids: func(name string) bool { return strings.HasSuffix(name, " ") },
	Text:    mysqltable.Text, Bytes: "x'%x'", Hex: "hex(%s)", IgnoreDuplicate: "on duplicate key update lane = lane", Mark: "mark",
	Delete: "delete t from %s as t", Update: "update %s as t join %s as n on %s set %s where %s",
	Assign: "t.{} = n.{}", Differs: "not (cast(t.{} as binary) <=> cast(n.{} as binary))", ShowKey: "t.{}",
}

// Qualified returns the quoted name of a table in the target table's database.
func (d *Dialect) Qualified(name string) string {
	return mysqltable.Quote(d.Database) + "." + mysqltable.Quote(name)
}

// Quote returns a table's qualified name as SQL.
func (d *Dialect) Quote(table string) string {
	database, name := sqlsink.SplitName(table)
	return mysqltable.Quote(cmp.Or(database, d.Database)) + "." + mysqltable.Quote(name)
}

// target returns the quoted, qualified name of the target table.
func (d *Dialect) target() string { return d.Quote(d.plan.Table) }

// where returns the WHERE clause that selects a table by two columns of information_schema.
func (d *Dialect) where(table, schemaColumn, nameColumn string) string {
	database, name := sqlsink.SplitName(table)
	return mysqltable.Where(cmp.Or(database, d.Database), name, schemaColumn, nameColumn)
}

// The comments that identify managed tables and columns.
var (
	tableComment  = regexp.MustCompile(`^Made by Gesta as ([A-Z0-9]+), with (\d+) columns`)
	columnComment = regexp.MustCompile(`^Gesta(?:: (?:JSON|any number|copy .*))?$`)
)

// The comments of an ordinary managed column, a JSON column, and a numeric column that is widened on demand.
const plainComment, jsonComment, numberComment = "Gesta", "Gesta: JSON", "Gesta: any number"

func commentOf(mark string, columns int) string {
	const made = "Made by Gesta as %s, with %d columns; it adds those that events bring until one is removed"
	return fmt.Sprintf(made, mark, columns)
}

// markIn extracts the mark from a table comment, or returns "" if there is none.
func markIn(comment string) string {
	if at := tableComment.FindStringSubmatch(comment); at != nil {
		return at[1]
	}
	return ""
}

// createdColumns returns the number of columns that this package has created. The table is managed until one is dropped.
func createdColumns(t *sqlsink.Table) int {
	if at := tableComment.FindStringSubmatch(t.Comment); at != nil {
		return atoi(at[2])
	}
	return 0
}

// Catalog returns the reader of the server's catalog.
func (d *Dialect) Catalog(s *Session) mysqltable.Catalog {
	query := func(ctx context.Context, statements string) (all [][][]string, _ error) {
		results, err := s.Query(ctx, statements)
		for _, r := range results {
			all = append(all, r.strings())
		}
		return all, err
	}
	return mysqltable.Catalog{Query: query, MariaDB: s.Info.MariaDB, Database: d.Database}
}

// Describe reads a table from the catalog.
func (d *Dialect) Describe(ctx context.Context, s *Session, name string) (*sqlsink.Table, error) {
	catalog := d.Catalog(s)
	catalog.Constraints = true
	database, table := sqlsink.SplitName(name)
	found, err := catalog.Describe(ctx, sqltable.Name{Schema: database, Table: table})
	t := syntax.NewTable(name, d.Quote(name))
	if found != nil {
		t.Table = *found
		applyComments(t)
	}
	return t, err
}

// applyComments completes a table from the comments that this package has written, and marks its JSON columns.
func applyComments(t *sqlsink.Table) {
	commented := 0
	for _, f := range t.Columns {
		if columnComment.MatchString(f.Comment) {
			commented++
		}
		switch typ := mysqltable.TypeOf(f); {
		case f.Comment == jsonComment:
			mysqltable.StoreDocuments(f, false)
		case typ.CheckedJSON && !f.Document:
			f.Type = "json"
			mysqltable.StoreDocuments(f, true)
		case f.Comment == numberComment:
			f.Width = numberSize{typ.Size(1), !typ.IsInteger()}.width()
		}
	}
	t.Mark = markIn(t.Comment)
	t.Managed = t.Mark != "" && commented >= createdColumns(t)
}

func atoi(s string) int {
	n, _ := strconv.Atoi(s)
	return n
}
