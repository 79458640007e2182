package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// kindTypes holds the type for each kind of value.
var kindTypes = map[filter.Kind]string{filter.Bool: "boolean", filter.Number: "numeric", filter.Text: "text",
	filter.Time: "timestamptz", filter.Bytes: "bytea", filter.JSON: "jsonb"}

// Define returns a column's configured type, or else that of the captured column that it copies, or else that of its
// first value. Only copies are converted.
func (*Dialect) Define(n *sqlsink.Need) (typ, comment string) {
	origin, copied := n.Origin()
	if n.Has != nil {
		origin, copied = n.Retyped(copyType)
	}
	switch {
	case n.Has != nil && !copied:
		return "", ""
	case n.Has == nil && n.Type != "":
		return n.Type, ""
	case copied:
		return copyType(origin), origin.Mark(copyType(origin))
	case n.Document:
		return "json", "" // accepts values that text and jsonb reject
	case n.Integer:
		return "bigint", ""
	}
	return kindTypes[n.ValueKind()], ""
}

// typeAliases maps the other names of built-in types to the words with which the catalog shows them.
var typeAliases = map[string]string{
	"int": "integer", "int4": "integer", "serial": "integer", "int2": "smallint", "smallserial": "smallint", "int8": "bigint",
	"bigserial": "bigint", "decimal": "numeric", "dec": "numeric", "bool": "boolean", "float4": "real", "float": "double precision",
	"float8": "double precision", "varchar": "character varying", "char": "character", "varbit": "bit varying",
	"timestamptz": "timestamp with time zone", "timestamp": "timestamp without time zone",
	"timetz": "time with time zone", "time": "time without time zone",
}

// canonicalType returns a type without its schema, aliases, default sizes and any constraints that follow it.
func canonicalType(typ string) string {
	tokens := syntax.Scan(strings.ToLower(typ))
	tokens = tokens[:tokens.Find("not", "null", "default", "unique", "primary", "collate", "references", "generated")]
	sizes, _ := tokens.Group()
	var words []string
	for _, t := range tokens {
		if t.Is(".") {
			words = nil
		} else if t.IsName() && !t.Is("array") && !slices.Contains(sizes, t) {
			words = append(words, t.Text)
		}
	}
	name := strings.Join(words, " ")
	name = cmp.Or(typeAliases[name], name)
	for i, t := range sizes {
		if t.IsName() && !(i > 0 && t.Is("0")) && !(name == "character" && t.Is("1")) {
			name += " " + t.Text
		}
	}
	return fmt.Sprint(name, " ", tokens.Find("[", "array") < len(tokens))
}

// SameType compares types by name, which needs no privilege.
func (*Dialect) SameType(declared string, f *sqlsink.Field) bool {
	return canonicalType(declared) == canonicalType(f.Type)
}

// managedComment marks tables that this package created. Describe matches its prefix.
const managedComment = "Made by Gesta, which adds columns as events bring them until one is removed"

// portableFormats makes conversions from and to text independent of the server's settings.
const portableFormats = `select set_config('datestyle', 'ISO, MDY', true), set_config('intervalstyle', 'postgres', true),
	set_config('extra_float_digits', '3', true), case when scale(0::money::numeric) = 2 then set_config('lc_monetary', 'C', true) end`

// retypeColumn converts a column directly, or else through text. If its values do not fit the new type, it becomes a
// text column, which accepts all later values.
const retypeColumn = `begin
	alter table %[1]s alter %[2]s type %[3]s using %[2]s::%[3]s;
exception when cannot_coerce or data_exception or integrity_constraint_violation then
	begin
		alter table %[1]s alter %[2]s type %[3]s using %[2]s::text::%[3]s;
	exception when data_exception or integrity_constraint_violation then
		alter table %[1]s alter %[2]s type text using %[2]s::text;
	end;
end`

// ChangeTable creates a table, or adds and converts its columns.
func (d *Dialect) ChangeTable(ctx context.Context, s *Session, t *sqlsink.Table, columns []sqlsink.Definition) error {
	var added, all, comments []string
	for _, c := range columns {
		if c.Existing != nil {
			all = append(all, portableFormats, "do "+pgtable.Literal(fmt.Sprintf(retypeColumn, t.Quoted, c.Quoted, c.Type)))
		} else {
			added = append(added, c.String())
		}
		if c.Comment != "" {
			comments = append(comments, fmt.Sprintf("comment on column %s.%s is %s", t.Quoted, c.Quoted, pgtable.Literal(c.Comment)))
		}
	}
	if !t.Exists {
		all = append(all, fmt.Sprintf("create table %s (%s, %s)", t.Quoted, strings.Join(added, ", "), sqlsink.PrimaryKey(columns)),
			fmt.Sprintf("comment on table %s is '%s'", t.Quoted, managedComment))
	} else if len(added) > 0 {
		all = append(all, "alter table "+t.Quoted+" add column if not exists "+strings.Join(added, ", add column if not exists "))
	}
	return d.runDDL(ctx, s, append(all, comments...)...)
}

// runDDL sends the queued statements followed by more.
func (d *Dialect) runDDL(ctx context.Context, s *Session, more ...string) error {
	_ = s.Exec(ctx, more...) // only queues them
	_, err := s.Select(ctx, "select")
	return d.AddGrantHint(err)
}

// Check creates any missing tables and runs an empty batch, so that the server checks types, names, privileges and the
// key's unique index. It tries new columns in another table, because altering the target would block its readers.
func (d *Dialect) Check(ctx context.Context, s *Session, t *sqlsink.Table, missing []sqlsink.Definition) error {
	have, err := s.Flush(ctx, d.InternalTablesQuery())
	if err != nil {
		return err
	}
	s.Queue(d.InternalDDL(have)...)
	var trial []string
	for i := 0; i < len(missing) && t.Exists; i++ {
		trial = append(trial, fmt.Sprintf("create table %s (%s)", d.qualified(fmt.Sprint("gesta_check_", i)), missing[i]))
	}
	if err := d.runDDL(ctx, s, trial...); err != nil {
		return err
	}
	if err := d.CheckTable(ctx, s, t); err != nil {
		return err
	}
	if err := d.CheckRowSecurity(ctx, s, *d.accesses.Load()); err != nil || d.Plan.Custom() {
		return err
	}
	if !t.Exists {
		if err := d.ChangeTable(ctx, s, t, missing); err != nil {
			return err
		}
		if t, err = d.Describe(ctx, s, t.Name); err != nil {
			return err
		}
	}
	w := &writer{d, sqlsink.NewRows(d.Plan, t, d.Plan.ColumnNames()), s}
	shape := w.Trial(filter.Null)
	empty := pgtable.NewRows(&t.Table, shape.Fields, len(w.Keys))
	_, err = s.send(ctx, w.upsert(shape, empty), w.delete(w.keyRows(w.Keys, nil)))
	return err
}
