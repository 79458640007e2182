package sqlite

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// syntax holds the rules of SQLite.
var syntax = &sqlsink.Syntax{
	Dialect: sqllex.SQLite, Embedded: true, FoldsCase: true,
	Text: sqlitetable.Literal, Bytes: "x'%x'", Hex: "hex(%s)", IgnoreDuplicate: "on conflict do nothing", Mark: "mark",
	Delete: "delete from %s as t", Update: "update %[1]s as t set %[4]s from %[2]s as n where %[3]s and (%[5]s)",
	Assign: "{} = n.{}", Differs: "t.{} is not n.{}", ShowKey: "quote(t.{})",
}

// Quote returns a table's name as SQL.
func (*Dialect) Quote(table string) string { return sqlitetable.Quote(table) }

// Describe reads a table from the schema.
func (*Dialect) Describe(ctx context.Context, s *Session, name string) (*sqlsink.Table, error) {
	t := syntax.NewTable(name, sqlitetable.Quote(name))
	found, err := sqlitetable.Describe(ctx, s.query, sqltable.Name{Table: name})
	if err != nil || found == nil {
		return t, err
	}
	t.Table = *found
	t.Managed = t.Mark != ""
	rows, err := s.query(ctx, "select name from gesta_columns where mark = ? except select name from pragma_table_xinfo(?)", t.Mark, name)
	t.Dropped = slices.Concat(rows...)
	return t, err
}

// CheckTable accepts every table, because SQLite rejects the statements for an unsuitable one.
func (*Dialect) CheckTable(context.Context, *Session, *sqlsink.Table) error { return nil }

// Define returns the type for a new column. The type "any" stores each value unchanged, so no column is converted.
func (*Dialect) Define(n *sqlsink.Need) (typ, comment string) {
	switch typ = "any"; {
	case n.Has != nil:
		return "", ""
	case n.Type != "":
		typ = sqlitetable.StrictTypes[sqlitetable.AffinityOf(n.Type)]
	case n.Integer:
		typ = "integer"
	case n.Kind == filter.Text, n.Kind == filter.Time, n.Kind == filter.JSON:
		typ = "text"
	}
	if n.Key && typ == "any" {
		typ = "text"
	}
	return typ, ""
}

// SameType compares affinities, which are all that a type determines. A key is text unless it has another affinity.
func (d *Dialect) SameType(declared string, f *sqlsink.Field) bool {
	want, has := sqlitetable.AffinityOf(declared), sqlitetable.TypeOf(f).Affinity
	return want == has || want == sqlitetable.AnyAffinity && has == sqlitetable.Text && slices.Contains(d.plan.KeyNames(), f.Name)
}

// ChangeTable creates a table or adds columns. It records them in gesta_columns, so that they are not recreated if the
// user drops them.
func (*Dialect) ChangeTable(ctx context.Context, s *Session, t *sqlsink.Table, columns []sqlsink.Definition) error {
	mark := cmp.Or(t.Mark, rand.Text())
	var all, definitions []string
	for _, c := range columns {
		all = append(all, fmt.Sprintf("insert into gesta_columns values (%s, %s) on conflict do nothing", sqlitetable.Literal(mark), sqlitetable.Literal(c.Name)))
		if definitions = append(definitions, c.String()); t.Exists {
			all = append(all, "alter table "+t.Quoted+" add column "+c.String())
		}
	}
	if !t.Exists {
		all = append(all, fmt.Sprintf("create table %s ( /* made by Gesta: %s */ %s, %s) strict",
			t.Quoted, mark, strings.Join(definitions, ", "), sqlsink.PrimaryKey(columns)))
	}
	return s.Exec(ctx, all...)
}

// Check creates the missing table or columns, and compiles the statements of a batch. It rejects a key column that
// would convert the values that it is given.
func (d *Dialect) Check(ctx context.Context, s *Session, t *sqlsink.Table, missing []sqlsink.Definition) error {
	if d.plan.Custom() {
		return d.tryCalls(ctx, s)
	}
	if err := d.ChangeTable(ctx, s, t, missing); err != nil {
		return err
	}
	t, err := d.Describe(ctx, s, t.Name)
	if err != nil {
		return err
	}
	w := &writer{d, sqlsink.NewRows(d.plan, t, d.plan.ColumnNames()), s}
	for i, k := range d.plan.Keys {
		a := sqlitetable.TypeOf(w.Keys[i]).Affinity
		if w.Keys[i].Detail != nil && !t.Managed && a != sqlitetable.Text && a != sqlitetable.Blob && !(a == sqlitetable.Integer && (k.Integer || k.Type != "")) {
			return &subscription.Failure{Fault: subscription.FaultSink, Table: t.Name, Column: k.Name, Message: fmt.Sprintf(
				"key column %s is not a text column, so SQLite would treat 007 as 7; change it to text, or specify an integer key with {value: …, type: integer}", sqlitetable.Quote(k.Name))}
		}
	}
	update, insert := w.upsert(w.Trial(filter.Text))
	for _, text := range []string{update, insert, w.byKey(w.Keys).Delete()} {
		if _, err := s.Tx.PrepareContext(ctx, text); err != nil {
			return err
		}
	}
	return nil
}
