package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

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
	case c.Integer:
		return "bigint"
	}
	return map[filter.Kind]string{filter.Bool: "boolean", filter.Number: "numeric", filter.Text: "text", filter.Time: "timestamptz",
		filter.Bytes: "bytea", filter.JSON: "jsonb"}[kind]
}

// managedComment marks tables that this package created. describe matches its prefix.
const managedComment = "Made by Gesta, which adds columns as events bring them until one is removed"

// create returns the statements that create the table, with the columns whose types are known. It returns nil if the
// type of a key column is not known yet.
func (d *Dialect) create(b *sqlsink.Batch, seen sqlsink.Kinds) []Query {
	var marks []Query
	var columns, keys []string
	for _, c := range d.Plan.Keys {
		of := d.newType(b, &c, seen[c.Name], &marks)
		if of == "" {
			return nil
		}
		columns, keys = append(columns, Quote(c.Name)+" "+of+" not null"), append(keys, Quote(c.Name))
	}
	others := d.Plan.Columns
	for _, name := range seen.Names() {
		named := func(c sqlsink.Column) bool { return c.Name == name }
		if !slices.ContainsFunc(d.Plan.Keys, named) && !slices.ContainsFunc(others, named) {
			// a column derived from event fields
			others = append(others[:len(others):len(others)], sqlsink.Column{Name: name})
		}
	}
	for _, c := range others {
		if of := d.newType(b, &c, seen[c.Name], &marks); of != "" {
			columns = append(columns, Quote(c.Name)+" "+of)
		}
	}
	return append([]Query{
		{SQL: fmt.Sprintf("create table %s (%s, primary key (%s))", d.target(), strings.Join(columns, ", "), strings.Join(keys, ", "))},
		{SQL: fmt.Sprintf("comment on table %s is '%s'", d.target(), managedComment)},
	}, marks...)
}

// add returns a statement that adds a batch's new columns. A column without a configured type gets that of the
// captured column that it copies, or else that of its first value.
func (d *Dialect) add(t *table, b *sqlsink.Batch, seen sqlsink.Kinds) []Query {
	var marks []Query
	var add []string
	for _, name := range seen.Names() {
		if c := d.Plan.Column(name); t.find(name) == nil {
			add = append(add, fmt.Sprintf("add column if not exists %s %s", Quote(name), d.newType(b, &c, seen[name], &marks)))
		}
	}
	if len(add) == 0 {
		return nil
	}
	return append([]Query{{SQL: "alter table " + d.target() + " " + strings.Join(add, ", ")}}, marks...)
}

// EnsureTable creates a missing table if its types do not depend on events.
func (d *Dialect) EnsureTable(ctx context.Context, s *Session, loaded *sqlsink.Checkpoint) (err error) {
	if !loaded.Current.Exists {
		_, err = d.prepare(ctx, s, nil)
	}
	return err
}

// Prepare returns the writer for a batch. Unless the cached catalog data is sufficient, it ends the transaction first,
// because DDL runs before a batch, never within one.
func (d *Dialect) Prepare(ctx context.Context, s *Session, b *sqlsink.Batch) (_ sqlsink.Writer, ended bool, err error) {
	if err := checkFieldNames(b.Columns[len(d.Plan.Columns):]); err != nil {
		return nil, false, err
	}
	if err := d.checkBatchRowSecurity(ctx, s); err != nil {
		return nil, false, err
	}
	t := d.known.Load()
	if t != nil && t.writesJSONNull(b) {
		results, err := s.Run(ctx, d.describe())
		if err != nil {
			return nil, false, err
		}
		if now := parseTable(results[0]); now.oid == t.oid {
			t = now
			d.known.Store(t)
		}
	}
	if ended = t == nil || t.oid == "" || len(d.neededDDL(t, b)) > 0; ended {
		s.Rollback()
		if t, err = d.prepare(ctx, s, b); err != nil {
			return nil, true, err
		}
	}
	return d.writer(s, t, b.Columns), ended, b.ResolveCopies(t.stores)
}

// prepare creates the table or columns that a batch needs, if permitted, and reads the catalog. If b is nil, it creates
// the table only if its types do not depend on events.
func (d *Dialect) prepare(ctx context.Context, s *Session, b *sqlsink.Batch) (*table, error) {
	t := d.known.Load()
	if t == nil || t.oid == "" {
		results, err := s.Run(ctx, d.describe())
		if err != nil {
			return nil, err
		}
		t = parseTable(results[0])
	}
	if change := d.neededDDL(t, b); len(change) > 0 {
		if err := b.CheckOneType(); err != nil {
			return nil, err
		}
		created, err := d.runDDL(ctx, s, t.oid == "", change)
		if err != nil {
			return nil, err
		}
		t = created
	}
	d.known.Store(t)
	return t, nil
}

func (d *Dialect) neededDDL(t *table, b *sqlsink.Batch) []Query {
	switch {
	case d.live != "" && t.oid == "":
		return d.copyTable()
	case d.Plan.NoCreate || t.oid != "" && b == nil:
		return nil
	}
	absent := func(name string) bool { return t.find(name) == nil }
	if t.oid != "" {
		if !t.managed || !slices.ContainsFunc(b.Columns, absent) {
			return d.retype(t, b)
		}
		return append(d.retype(t, b), d.add(t, b, b.Kinds(d.Plan, absent))...)
	}
	if b == nil {
		b = &sqlsink.Batch{}
	}
	return d.create(b, b.Kinds(d.Plan, absent))
}

// runDDL creates or alters the target table in a separate transaction. Workers are serialized, so a later one sees that
// the table already exists.
func (d *Dialect) runDDL(ctx context.Context, s *Session, create bool, change []Query) (*table, error) {
	results, err := s.Run(ctx, append(Begin(), d.tableLock(), d.describe())...)
	if err != nil {
		return nil, err
	}
	if last := results[len(results)-1]; create && len(last.Rows) > 0 {
		change = nil
	}
	results, err = s.Run(ctx, append(change, d.describe(), Query{SQL: "commit"})...)
	if err != nil {
		return nil, d.AddGrantHint(err)
	}
	return parseTable(results[len(change)]), nil
}

// tableLock returns a statement that takes a transaction-level advisory lock. It serializes DDL on the table, and also
// writes if the table has a version column.
func (d *Dialect) tableLock() Query {
	return Query{SQL: "select pg_advisory_xact_lock(hashtextextended($1, 0))", Params: []Param{Text("gesta " + d.target())}}
}
