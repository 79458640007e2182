package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// syntax holds the rules of PostgreSQL. A merge compares text, because json has no equality operator.
var syntax = &sqlsink.Syntax{
	Dialect: sqllex.Postgres, MaxName: pgtable.MaxNameLength, InBytes: true, Denied: []string{"42501"},
	Forbids: func(name string) bool { return slices.Contains(systemColumns, name) },
	Text:    pgtable.Literal, Bytes: "decode('%x', 'hex')", Hex: "encode(%s, 'hex')", IgnoreDuplicate: "on conflict do nothing",
	Lock: "select pg_advisory_xact_lock(hashtextextended(%s, 0))", Mark: "table_oid", MarkIsOID: true,
	Delete: "delete from %s as t", Update: "update %[1]s as t set %[4]s from %[2]s as n where %[3]s and (%[5]s)",
	Overriding: "overriding system value", Assign: "{} = n.{}", Differs: "t.{}::text is distinct from n.{}::text", ShowKey: "t.{}",
	CheckImmediately: []string{"set constraints all immediate"},
}

// inSchemaOf returns the quoted name of a table in the same schema as another.
func inSchemaOf(other, name string) string {
	schema, _ := sqlsink.SplitName(other)
	return pgtable.QuoteName(sqltable.Name{Schema: schema, Table: name})
}

// qualified returns the quoted name of a table in the target table's schema.
func (d *Dialect) qualified(name string) string { return inSchemaOf(d.Plan.Live, name) }

// Quote returns a table's name as SQL.
func (*Dialect) Quote(table string) string {
	_, name := sqlsink.SplitName(table)
	return inSchemaOf(table, name)
}

// target returns the quoted name of the target table.
func (d *Dialect) target() string { return d.Quote(d.Plan.Table) }

// systemColumns lists the hidden columns that every table has.
var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

// schemaVersion is the format of an expression that changes with the columns, check constraints and triggers of the
// tables in an array of OIDs, and with the locale of money. It is cheap enough for every batch.
const schemaVersion = `(select md5(concat(current_setting('lc_monetary'),
	string_agg(concat_ws(' ', attname, a.xmin, (select t.xmin from pg_type t where t.oid = atttypid)), ',' order by attrelid, attnum),
	' ', (select sum(relchecks) from pg_class where oid = any(%[1]s)), ' ', (select count(*) from pg_trigger where tgrelid = any(%[1]s))))
	from pg_attribute a where attrelid = any(%[1]s) and attnum > 0)`

// versionOf returns the expression for the schema version of tables.
func versionOf(oids ...string) string {
	return fmt.Sprintf(schemaVersion, "'{"+strings.Join(oids, ",")+"}'::oid[]")
}

// Describe reads a table from the catalog. It reads the version first, so that the guard detects any later change.
func (d *Dialect) Describe(ctx context.Context, s *Session, name string) (*sqlsink.Table, error) {
	t := syntax.NewTable(name, d.Quote(name))
	names := []pgtable.Param{pgtable.Text(t.Quoted), pgtable.Text(t.Quoted)}
	if d.Plan.Live != "" {
		names[1] = pgtable.Text(d.Quote(d.Plan.Live))
	}
	results, err := s.send(ctx, nil, Query{SQL: "select " + fmt.Sprintf(schemaVersion, "array[to_regclass($1)::oid]"), Params: names[:1]},
		Query{SQL: pgtable.DescribeTable, Params: names})
	if err != nil || len(results[1].Rows) == 0 {
		return t, err
	}
	schema, table := sqlsink.SplitName(name)
	found, err := pgtable.ParseTable(sqltable.Name{Schema: schema, Table: table}, results[1].Rows[0][0])
	if err != nil {
		return nil, err
	}
	t.Table = *found
	t.Managed = strings.HasPrefix(t.Comment, "Made by Gesta") && !pgtable.DetailOf(found).HasDropped
	t.Guard = versionOf(t.Mark) + " = " + pgtable.Literal(string(results[0].Rows[0][0]))
	return t, nil
}
