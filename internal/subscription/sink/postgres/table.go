package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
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
}

// column holds the rules for the values of a column or a parameter.
type column struct {
	name string
	// cast is the type without domains and modifiers.
	cast  string
	class class
	// modifier is the length, precision or scale of the base type in the catalog's encoding, or -1.
	modifier int
	// groupSeparator and decimalPoint are those of a money value in the server's locale.
	groupSeparator, decimalPoint string
	// element is the class of an array's innermost elements. arrays exceeds 1 for an array of a domain over an array.
	element   class
	arrays    int
	delimiter string
	// dimensions is the number of array dimensions in the column's declaration, such as 2 for jsonb[][].
	dimensions int
	// jsonNull is set for a JSON column that does not accept NULL, and therefore stores a null as the JSON value.
	jsonNull bool
	// folds is set if different strings can denote the same value.
	folds bool
}

// columnOf returns the rules for a field, which are those of text if the table lacks it.
func columnOf(f *sqlsink.Field) *column {
	if c, exists := f.Detail.(*column); exists {
		return c
	}
	return &column{name: f.Name, cast: "text", modifier: -1}
}

// inSchemaOf returns the quoted name of a table in the same schema as another.
func inSchemaOf(other, name string) string {
	if schema, _ := sqlsink.SplitName(other); schema != "" {
		return pgtable.Quote(schema) + "." + pgtable.Quote(name)
	}
	return pgtable.Quote(name)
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

// describe is the catalog query for a table. Array dimensions are read from the table $2, because CREATE TABLE LIKE
// does not copy them to a shadow table.
const describe = `
select c.oid::text,
	exists (select from pg_constraint where conrelid = c.oid and contype = 'c')
		or exists (select from pg_trigger where tgrelid = c.oid and not tgisinternal)
		or exists (select from pg_attribute d join pg_type on pg_type.oid = d.atttypid and typtype = 'd' where d.attrelid = c.oid)
		or c.relkind not in ('r', 'p'),
	coalesce(obj_description(c.oid, 'pg_class') like 'Made by Gesta%', false),
	exists (select from pg_attribute d where d.attrelid = c.oid and d.attisdropped),
	a.attname,
	a.attnotnull and not a.atthasdef and a.attidentity = '',
	a.attgenerated <> '',
	coalesce((select not collisdeterministic from pg_collation l where l.oid = a.attcollation), false),
	a.attnotnull or base.not_null,
	a.attidentity = 'a',
	greatest(t.typndims, (select attndims from pg_attribute where attrelid = to_regclass($2) and attname = a.attname)),
	col_description(c.oid, a.attnum),
	format_type(a.atttypid, a.atttypmod), a.atttypmod, ` + typeColumns + `
from pg_class c
	left join pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
	left join pg_type t on t.oid = a.atttypid` + JoinBaseType + `
where c.oid = to_regclass($1) order by a.attnum`

// JoinBaseType resolves the type t through any number of domains and arrays. base.arrays counts the arrays,
// base.outer_type is the first type that is not a domain, and base.modifier is the type modifier of a domain.
const JoinBaseType = `
	left join lateral (
		with recursive chain(oid, step, arrays, not_null, modifier, outer_type) as (
			select t.oid, 0, 0, false, -1, t.oid
			union all
			select case p.typtype when 'd' then p.typbasetype else p.typelem end, step + 1, arrays + (p.typtype <> 'd')::int,
				not_null or p.typnotnull, greatest(modifier, p.typtypmod),
				case when arrays = 0 and p.typtype = 'd' then p.typbasetype else outer_type end
			from chain join pg_type p on p.oid = chain.oid where p.typtype = 'd' or p.typcategory = 'A')
		select * from chain order by step desc limit 1) base on true`

// typeColumns selects the values that parseType reads. The type for casts omits domains and lengths, because a cast to
// varchar(3) would truncate a string that an assignment rejects. The modifier of money is the scale of its currency.
const typeColumns = `format_type(base.outer_type, -1), format_type(base.oid, -1), base.arrays, t.typdelim,
	case when base.oid = 'money'::regtype then scale(0::money::numeric) else base.modifier end,
	case when base.oid = 'money'::regtype then substring(1000000::money::text from '[0-9]([^0-9]+)[0-9]') end,
	case when base.oid = 'money'::regtype then substring(1::money::text from '1([^0-9]+)0') end`

func parseType(row [][]byte) column {
	c := column{cast: string(row[0]), class: classes[string(row[1])], delimiter: string(row[3]), groupSeparator: string(row[5])}
	c.decimalPoint = string(row[6])
	c.modifier, _ = strconv.Atoi(string(row[4]))
	if c.arrays, _ = strconv.Atoi(string(row[2])); c.arrays > 0 {
		c.class, c.element = array, c.class
	}
	return c
}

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
		Query{SQL: describe, Params: names})
	if err != nil {
		return nil, err
	}
	for _, row := range results[1].Rows {
		yes := func(i int) bool { return string(row[i]) == "t" }
		t.TableID, t.Strict, t.Managed = TableID(row[0]), yes(1), yes(2) && !yes(3)
		if row[4] == nil {
			continue
		}
		c := parseType(row[14:])
		c.name, c.jsonNull = string(row[4]), c.class == document && yes(8)
		c.dimensions, _ = strconv.Atoi(string(row[10]))
		modifier, _ := strconv.Atoi(string(row[13]))
		c.modifier = max(c.modifier, modifier)
		c.folds = yes(7) || !slices.Contains([]class{integer, decimal, uuid}, c.class) && c.cast != "text" && c.cast != "character varying"
		t.Add(&sqlsink.Field{Name: c.name, Type: string(row[12]), Comment: string(row[11]), Required: yes(5), Generated: yes(6), Identity: yes(9),
			Document: c.class == document, Array: c.class == array, Number: c.class == integer || c.class == decimal, Detail: &c})
	}
	if t.Exists {
		t.Guard = versionOf(t.Mark) + " = " + pgtable.Literal(string(results[0].Rows[0][0]))
	}
	return t, nil
}
