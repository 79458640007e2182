package mysql

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// MaxNameLength is the maximum length of an identifier, in characters.
const MaxNameLength = 64

// syntax holds the rules of MySQL and MariaDB. A merge compares bytes, because collations treat some different strings
// as equal.
var syntax = &sqlsink.Syntax{
	Dialect: sqllex.MySQL, MaxName: MaxNameLength, FoldsCase: true, Denied: []string{"1044", "1142"},
	Forbids: func(name string) bool { return strings.HasSuffix(name, " ") },
	Text:    mysqltable.Text, Bytes: "x'%x'", Hex: "hex(%s)", IgnoreDuplicate: "on duplicate key update lane = lane", Mark: "mark",
	Delete: "delete t from %s as t", Update: "update %s as t join %s as n on %s set %s where %s",
	Assign: "t.{} = n.{}", Differs: "not (cast(t.{} as binary) <=> cast(n.{} as binary))", ShowKey: "t.{}",
}

// table is the Detail of a sqlsink.Table.
type table struct {
	view   bool
	engine string
	// createdColumns is the number of columns that this package has created. The table is managed until one is dropped.
	createdColumns int
	// unique maps the name of each unique index to its columns.
	unique map[string][]string
	// triggers maps trigger names to their bodies.
	triggers map[string]string
}

// column holds the rules for the values of a column.
type column struct {
	name      string
	typ       mysqltable.SQLType
	class     class
	precision int // fractional second digits of a time column
	// folds is set if the collation treats some different strings as equal.
	folds bool
	// notNull is set if the column does not accept NULL, even if it has a default.
	notNull bool
	// textual is set for a JSON column that is stored as text, as in MariaDB. Values captured from such columns arrive
	// as strings.
	textual bool
}

// columnOf returns the rules for a field, which are those of text if the table lacks it.
func columnOf(f *sqlsink.Field) *column {
	if c, exists := f.Detail.(*column); exists {
		return c
	}
	return &column{name: f.Name}
}

// jsonNull reports whether c is a JSON column that does not accept NULL, and therefore stores a null as the JSON value.
func (c *column) jsonNull() bool { return c.class == document && c.notNull }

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
	return fmt.Sprintf(" where %s = %s and %s = %s", schemaColumn, mysqltable.Text(cmp.Or(database, d.Database)), nameColumn, mysqltable.Text(name))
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

// Describe reads a table from the catalog. It first reads a checksum of the columns, so that the guard detects any later
// change.
func (d *Dialect) Describe(ctx context.Context, s *Session, name string) (*sqlsink.Table, error) {
	at := func(schema, table string) string { return d.where(name, schema, table) }
	usual := at("table_schema", "table_name")
	checks := "select check_clause from information_schema.check_constraints" + at("constraint_schema", "table_name")
	if !s.Info.MariaDB {
		checks = `select check_clause from information_schema.table_constraints t
			join information_schema.check_constraints c using (constraint_schema, constraint_name)` +
			at("t.table_schema", "t.table_name") + " and t.constraint_type = 'CHECK' and t.enforced = 'YES'"
	}
	checksum := `select sum(crc32(concat_ws(' ', hex(column_name), hex(column_type), hex(collation_name), hex(is_nullable),
		hex(extra), hex(column_comment)))) from information_schema.columns` + usual
	results, err := s.Query(ctx, strings.Join([]string{
		checksum,
		"select table_type <> 'BASE TABLE', coalesce(engine, ''), table_comment from information_schema.tables" + usual,
		`select column_name, data_type, column_type, coalesce(datetime_precision, 0), coalesce(collation_name, ''),
			is_nullable = 'NO' and column_default is null and extra not like '%auto_increment%',
			coalesce(generation_expression, '') <> '', column_comment, is_nullable = 'NO'
			from information_schema.columns` + usual + " order by ordinal_position",
		`select index_name, concat(coalesce(column_name, ''), coalesce(concat(' ', sub_part), ''))
			from information_schema.statistics` + usual + " and non_unique = 0 order by index_name, seq_in_index",
		"select trigger_name, action_statement from information_schema.triggers" +
			at("event_object_schema", "event_object_table"),
		checks,
	}, "; "))
	t := syntax.NewTable(name, d.Quote(name))
	if err == nil && len(results[1]) > 0 {
		t.Guard = "(" + checksum + ") = " + mysqltable.Text(results[0][0][0].String)
		parseTable(t, results[1:])
	}
	return t, err
}

func parseTable(t *sqlsink.Table, results []Result) {
	own := results[0].strings()[0]
	more := &table{view: own[0] == "1", engine: own[1], triggers: map[string]string{}, unique: map[string][]string{}}
	t.Exists, t.Detail = true, more
	if at := tableComment.FindStringSubmatch(own[2]); at != nil {
		t.Mark, more.createdColumns = at[1], atoi(at[2])
	}
	commented := 0
	for _, row := range results[1].strings() {
		c := &column{name: row[0], typ: *mysqltable.ParseType(row[2]), class: classes[row[1]], precision: atoi(row[3]), notNull: row[8] == "1"}
		c.folds = row[4] != "" && row[4] != mysqltable.BinaryCollation[false] && row[4] != mysqltable.BinaryCollation[true]
		f := &sqlsink.Field{Name: c.name, Type: row[2], Comment: row[7], Required: row[5] == "1", Generated: row[6] == "1", Detail: c}
		if columnComment.MatchString(f.Comment) {
			commented++
		}
		if f.Comment == jsonComment {
			c.class = document
		} else if f.Comment == numberComment {
			f.Width = numberSize{c.typ.Size(1), c.class != integer}.width()
		}
		f.Document, f.Number = c.class == document, c.class == integer || c.class == decimal
		t.Add(f)
	}
	t.Managed, t.Strict = t.Mark != "" && commented >= more.createdColumns, len(results[3]) > 0
	for _, row := range results[2].strings() {
		more.unique[row[0]] = append(more.unique[row[0]], row[1])
	}
	for _, row := range results[3].strings() {
		more.triggers[row[0]] = row[1]
	}
	for _, row := range results[4].strings() {
		// MariaDB implements the json type with the constraint json_valid(column).
		check := slices.DeleteFunc(mysqltable.Syntax.Scan(row[0]), func(t sqllex.Token) bool { return t.Is("(", ")") })
		if len(check) != 2 || !check[0].Is("json_valid") {
			t.Strict = true
		} else if f := t.Find(check[1].Text); f != nil && !f.Document {
			f.Type, f.Document, columnOf(f).class, columnOf(f).textual = "json", true, document, true
		}
	}
}

func atoi(s string) int {
	n, _ := strconv.Atoi(s)
	return n
}
