package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// maxNameLength is the maximum length of an identifier, in bytes. The server silently truncates longer ones.
const maxNameLength = 63

// table is the catalog's description of a user table. It is immutable once read.
type table struct {
	oid     string // empty if the table does not exist
	columns []column
	// strict is set if constraints or triggers check inserted rows beyond their column types. An update must then not
	// be attempted as an insert.
	strict bool
	// managed is set if this package created the table and no column has been dropped since. New event fields are then
	// added as columns.
	managed bool
}

type column struct {
	name, cast string
	class      class
	// required is set if an insert must supply a value. generated is set if the server computes it.
	required, generated bool
	// folds is set if different strings can denote the same value.
	folds bool
}

func (t *table) find(name string) *column {
	i := slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
	if i < 0 {
		return nil
	}
	return &t.columns[i]
}

func quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// splitName splits a table name into its schema and table parts.
func splitName(declared string) (schema, name string) {
	schema, name, ok := strings.Cut(declared, ".")
	if !ok {
		return "", declared
	}
	return schema, name
}

// qualified returns the quoted name of a table in the target table's schema.
func (l *TxSink) qualified(name string) string {
	if schema, _ := splitName(l.plan.Table); schema != "" {
		return quote(schema) + "." + quote(name)
	}
	return quote(name)
}

// target returns the quoted name of the target table.
func (l *TxSink) target() string {
	_, name := splitName(l.plan.Table)
	return l.qualified(name)
}

// checkNames rejects names that the server would truncate.
func checkNames(p *sqlsink.Plan, at string) error {
	schema, name := splitName(p.Table)
	all := map[string]string{schema: "table", name: "table"}
	for _, c := range slices.Concat(p.Keys, p.Columns) {
		all[c.Name] = "columns." + c.Name
	}
	for name, field := range all {
		if len(name) > maxNameLength {
			return errs.New(errs.Invalid, "%s.%s has %d bytes; names in PostgreSQL have at most %d", at, field, len(name), maxNameLength).With("field", at+"."+field)
		}
	}
	return nil
}

// describe is the catalog query for a table. The cast types omit lengths, because a cast to varchar(3) would truncate a
// string that an assignment rejects.
const describe = `
select c.oid::text, a.attname, format_type(a.atttypid, -1), case t.typtype when 'd' then format_type(t.typbasetype, -1) else format_type(a.atttypid, -1) end,
	t.typcategory = 'A', a.attnotnull and not a.atthasdef and a.attidentity = '',
	exists (select from pg_constraint where conrelid = c.oid and contype = 'c') or exists (select from pg_trigger where tgrelid = c.oid and not tgisinternal)
		or exists (select from pg_attribute d join pg_type on pg_type.oid = d.atttypid and typtype = 'd' where d.attrelid = c.oid) or c.relkind not in ('r', 'p'),
	a.attgenerated <> '', coalesce((select not collisdeterministic from pg_collation l where l.oid = a.attcollation), false),
	coalesce(obj_description(c.oid, 'pg_class') like 'Made by Gesta%', false) and not exists (select from pg_attribute d where d.attrelid = c.oid and d.attisdropped)
from pg_class c left join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped left join pg_type t on t.oid = a.atttypid
where c.oid = to_regclass($1) order by a.attnum`

func (l *TxSink) describe() query { return describeTable(l.target()) }

func describeTable(name string) query {
	return query{sql: describe, params: []param{text(name)}}
}

func parseTable(r *pgconn.Result) *table {
	t := &table{}
	for _, row := range r.Rows {
		yes := func(i int) bool { return string(row[i]) == "t" }
		t.oid, t.strict, t.managed = string(row[0]), yes(6), yes(9)
		if row[1] != nil {
			c := column{name: string(row[1]), cast: string(row[2]), class: classOf(string(row[3]), yes(4)), required: yes(5), generated: yes(7)}
			c.folds = yes(8) || !slices.Contains([]class{integer, decimal, uuid}, c.class) && c.cast != "text" && c.cast != "character varying"
			t.columns = append(t.columns, c)
		}
	}
	return t
}

// typeOf returns the type for a new column, or "" if it is not known yet.
func typeOf(c *sqlsink.Column, seen filter.Kind) string {
	kind := c.Kind
	if kind == filter.None {
		kind = seen
	}
	switch {
	case c.Type != "":
		return c.Type
	case c.Document:
		return "json" // accepts values that text and jsonb reject
	case c.Whole:
		return "bigint"
	}
	return map[filter.Kind]string{filter.Bool: "boolean", filter.Number: "numeric", filter.Text: "text", filter.Time: "timestamptz",
		filter.Bytes: "bytea", filter.JSON: "jsonb"}[kind]
}

// managedComment marks tables that this package created. describe matches its prefix.
const managedComment = "Made by Gesta, which adds columns as events bring them until one is removed"

// create returns the statements that create the table, with the columns whose types are known. It returns nil if the
// type of a key column is not known yet.
func (l *TxSink) create(seen sqlsink.Kinds) []query {
	var columns, keys []string
	for _, c := range l.plan.Keys {
		of := typeOf(&c, seen[c.Name])
		if of == "" {
			return nil
		}
		columns, keys = append(columns, quote(c.Name)+" "+of+" not null"), append(keys, quote(c.Name))
	}
	others := l.plan.Columns
	for _, name := range seen.Names() {
		named := func(c sqlsink.Column) bool { return c.Name == name }
		if !slices.ContainsFunc(l.plan.Keys, named) && !slices.ContainsFunc(others, named) {
			// a column derived from event fields
			others = append(others[:len(others):len(others)], sqlsink.Column{Name: name})
		}
	}
	for _, c := range others {
		if of := typeOf(&c, seen[c.Name]); of != "" {
			columns = append(columns, quote(c.Name)+" "+of)
		}
	}
	return []query{
		{sql: fmt.Sprintf("create table %s (%s, primary key (%s))", l.target(), strings.Join(columns, ", "), strings.Join(keys, ", "))},
		{sql: fmt.Sprintf("comment on table %s is '%s'", l.target(), managedComment)},
	}
}

// add returns a statement that adds a batch's new columns. A column without a configured type gets the type of its
// first value.
func (l *TxSink) add(t *table, seen sqlsink.Kinds) []query {
	var add []string
	for _, name := range seen.Names() {
		c := sqlsink.Column{Name: name}
		if i := slices.IndexFunc(l.plan.Columns, func(c sqlsink.Column) bool { return c.Name == name }); i >= 0 {
			c = l.plan.Columns[i]
		}
		if t.find(name) == nil {
			add = append(add, fmt.Sprintf("add column if not exists %s %s", quote(name), typeOf(&c, seen[name])))
		}
	}
	if len(add) == 0 {
		return nil
	}
	return []query{{sql: "alter table " + l.target() + " " + strings.Join(add, ", ")}}
}

// prepare creates the table or columns that a batch needs, if permitted, and reads the catalog. If b is nil, it creates
// the table only if its types do not depend on events.
func (l *TxSink) prepare(ctx context.Context, s session, b *sqlsink.Batch) (*table, error) {
	t := l.known.Load()
	if t == nil || t.oid == "" {
		results, err := s.run(ctx, l.describe())
		if err != nil {
			return nil, err
		}
		t = parseTable(results[0])
	}
	if change := l.neededDDL(t, b); len(change) > 0 {
		made, err := l.runDDL(ctx, s, t.oid == "", change)
		if err != nil {
			return nil, err
		}
		t = made
	}
	l.known.Store(t)
	return t, nil
}

func (l *TxSink) neededDDL(t *table, b *sqlsink.Batch) []query {
	switch {
	case l.live != "" && t.oid == "":
		return l.copyTable()
	case l.to.NoCreate || t.oid != "" && (b == nil || !t.managed):
		return nil
	}
	absent := func(name string) bool { return t.find(name) == nil }
	if t.oid != "" {
		if !slices.ContainsFunc(b.Columns, absent) {
			return nil
		}
		return l.add(t, b.Kinds(l.plan, absent))
	}
	if b == nil {
		b = &sqlsink.Batch{}
	}
	return l.create(b.Kinds(l.plan, absent))
}

// runDDL creates or alters the target table in a separate transaction. Workers are serialized, so a later one sees that
// the table already exists.
func (l *TxSink) runDDL(ctx context.Context, s session, create bool, change []query) (*table, error) {
	results, err := s.run(ctx, append(begin(), l.tableLock(), l.describe())...)
	if err != nil {
		return nil, err
	}
	if last := results[len(results)-1]; create && len(last.Rows) > 0 {
		change = nil
	}
	results, err = s.run(ctx, append(change, l.describe(), query{sql: "commit"})...)
	if err != nil {
		return nil, l.addGrantHint(err)
	}
	return parseTable(results[len(change)]), nil
}

// tableLock returns a statement that takes a transaction-level advisory lock. It serializes DDL on the table, and also
// writes if the table has a version column.
func (l *TxSink) tableLock() query {
	return query{sql: "select pg_advisory_xact_lock(hashtextextended($1, 0))", params: []param{text("gesta " + l.target())}}
}
