package postgres

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/postgres"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// columnType is the Detail of a mirror.Column.
type columnType struct {
	// Cast is the type without modifiers. A cast to varchar(3) would truncate a string that an assignment rejects.
	Cast string
	// Base is the type behind any domains and arrays, and Modifier its length or precision in the catalog's encoding.
	Base     string
	Modifier int
	// Arrays is the number of array types between the column's type and Base. Delimiter separates their elements.
	Arrays    int
	Delimiter string
	// Zero is the amount 0 in the session's locale, if Base is money.
	Zero string
}

func columnTypeOf(c *mirror.Column) *columnType { return c.Detail.(*columnType) }

// partitioned is the Detail of a mirror.Table.
type partitioned bool

// only returns the table's name for a statement that must not affect tables that inherit from it.
func only(t *mirror.Table) string {
	if t.Detail.(partitioned) {
		return quoteName(t.Name)
	}
	return "only " + quoteName(t.Name)
}

// describeMirrored returns a table as one JSON document. An index is usable if ON CONFLICT can refer to it by its
// columns. Partitions can have unique indexes of their own.
const describeMirrored = `
select json_build_object('OID', c.oid::text, 'Partitioned', c.relkind = 'p', 'Rules', c.relhasrules,
	'Columns', (
		select json_agg(json_build_object('Name', a.attname, 'Type', format_type(a.atttypid, a.atttypmod),
			'NotNull', a.attnotnull, 'Generated', a.attgenerated <> '', 'Identity', a.attidentity = 'a',
			'Labels', case when b.typtype = 'e' then
				array(select enumlabel from pg_enum where enumtypid = b.oid order by enumsortorder) end,
			'Cast', format_type(t.oid, -1), 'Base', format_type(b.oid, -1), 'Modifier', greatest(a.atttypmod, t.typtypmod),
			'Arrays', base.arrays, 'Delimiter', b.typdelim,
			'Zero', case when b.typname = 'money' then 0::money::text end) order by a.attnum)
		from pg_attribute a join pg_type t on t.oid = a.atttypid` + sink.JoinBaseType + `
			join pg_type b on b.oid = base.oid
		where a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped),
	'Indexes', (
		select json_agg(json_build_object('Primary', i.indisprimary and i.indrelid = c.oid, 'Immediate', i.indimmediate,
			'Columns', case when i.indrelid = c.oid and i.indisunique and i.indisvalid and i.indpred is null and i.indexprs is null
				then array(select attname from unnest(i.indkey) with ordinality k(number, n)
					join pg_attribute on attrelid = c.oid and attnum = k.number where n <= i.indnkeyatts order by n) end))
		from pg_index i
		where i.indrelid = any(c.oid || array(select relid::oid from pg_partition_tree(c.oid)))
			and (i.indisunique or i.indisexclusion)
			and (i.indrelid = c.oid or not exists (select from pg_inherits where inhrelid = i.indexrelid))))
from pg_class c where c.oid = to_regclass($1)`

// Describe implements mirror.Schema.
func (*dialect) Describe(ctx context.Context, s *sink.Session, name mirror.Name) (*mirror.Table, error) {
	result, err := s.Flush(ctx, sink.Query{SQL: describeMirrored, Params: []pgtable.Param{pgtable.Text(quoteName(name))}})
	if err != nil || len(result.Rows) == 0 {
		return nil, err
	}
	var found struct {
		OID                string
		Partitioned, Rules bool
		Columns            []*struct {
			mirror.Column
			columnType
		}
		Indexes []struct {
			Primary, Immediate bool
			Columns            []string
		}
	}
	if err := json.Unmarshal(result.Rows[0][0], &found); err != nil {
		return nil, err
	}
	t := &mirror.Table{Name: name, ID: sink.TableID([]byte(found.OID)), Detail: partitioned(found.Partitioned)}
	for _, c := range found.Columns {
		c.Detail, c.Array = &c.columnType, c.Arrays > 0
		t.Columns = append(t.Columns, &c.Column)
	}
	noUpsert := found.Rules
	for _, index := range found.Indexes {
		if noUpsert = noUpsert || !index.Immediate; index.Primary {
			t.Key = index.Columns
		} else {
			t.Unique = append(t.Unique, index.Columns)
		}
	}
	if noUpsert {
		t.Unique = append(t.Unique, nil)
	}
	return t, nil
}

// Identify implements mirror.Schema.
func (*dialect) Identify(ctx context.Context, s *sink.Session, names []mirror.Name) ([]sqlsink.TableID, error) {
	result, err := s.Flush(ctx, sink.Query{Params: []pgtable.Param{texts(quoteNames(names))},
		SQL: "select to_regclass(name)::oid from unnest($1) with ordinality t(name, n) order by n"})
	if err != nil {
		return nil, err
	}
	ids := make([]sqlsink.TableID, len(names))
	for i, row := range result.Rows {
		ids[i] = sink.TableID(row[0])
	}
	return ids, nil
}

// versionsSQL returns the versions of the catalog rows that describeMirrored depends on.
const versionsSQL = `
select concat(o, 0::money, (select relhasrules from pg_class where oid = o),
	array(select xmin::text from pg_attribute where attrelid = o and attnum > 0 order by attnum),
	array(select indexrelid || ' ' || xmin::text from pg_index where (indisunique or indisexclusion)
		and indrelid = any(o || array(select relid::oid from pg_partition_tree(o))) order by 1))
from unnest($1) with ordinality t(name, n), cast(to_regclass(name) as oid) o order by n`

// Pin implements mirror.Schema. It takes the lock that any write takes.
func (*dialect) Pin(ctx context.Context, s *sink.Session, names []mirror.Name) (versions []string, err error) {
	quoted := quoteNames(names)
	s.Queue(sink.Query{SQL: "lock table only " + strings.Join(quoted, ", only ") + " in row exclusive mode"})
	result, err := s.Flush(ctx, sink.Query{SQL: versionsSQL, Params: []pgtable.Param{texts(quoted)}})
	if code := sqlState(err); code == "42P01" || code == "3F000" {
		return nil, subscription.ErrCheckpointConflict
	} else if err != nil {
		return nil, err
	}
	for _, row := range result.Rows {
		versions = append(versions, string(row[0]))
	}
	return versions, nil
}

func quoteNames(names []mirror.Name) (quoted []string) {
	for _, name := range names {
		quoted = append(quoted, quoteName(name))
	}
	return quoted
}
