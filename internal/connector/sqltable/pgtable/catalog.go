package pgtable

import (
	"encoding/json"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
)

// joinBaseType resolves the type t through any number of domains and arrays. base.arrays counts the arrays,
// base.outer_type is the first type that is not a domain, and base.modifier is the type modifier of a domain.
const joinBaseType = `
	left join lateral (
		with recursive chain(oid, step, arrays, not_null, modifier, outer_type) as (
			select t.oid, 0, 0, false, -1, t.oid
			union all
			select case p.typtype when 'd' then p.typbasetype else p.typelem end, step + 1, arrays + (p.typtype <> 'd')::int,
				not_null or p.typnotnull, greatest(modifier, p.typtypmod),
				case when arrays = 0 and p.typtype = 'd' then p.typbasetype else outer_type end
			from chain join pg_type p on p.oid = chain.oid where p.typtype = 'd' or p.typcategory = 'A')
		select * from chain order by step desc limit 1) base on true`

// typeMembers selects the members of a Type that depend only on the type t.
const typeMembers = `'Cast', format_type(base.outer_type, -1), 'DomainCast', format_type(t.oid, -1),
	'Base', format_type(base.oid, -1), 'Arrays', base.arrays, 'Delimiter', t.typdelim,
	'Modifier', case when base.oid = 'money'::regtype then scale(0::money::numeric) else base.modifier end,
	'GroupSeparator', case when base.oid = 'money'::regtype
		then substring(1000000::money::text from '[0-9]([^0-9]+)[0-9]') end,
	'DecimalPoint', case when base.oid = 'money'::regtype then substring(1::money::text from '1([^0-9]+)0') end`

// DescribeTable selects the document that ParseTable reads, if the table $1 exists. Array dimensions are read from the
// table $2, because CREATE TABLE LIKE does not copy them. An index is usable if ON CONFLICT can refer to it by its
// columns. Partitions can have unique indexes of their own. The column of a collation's locale varies by version.
const DescribeTable = `
select json_build_object('Mark', c.oid::text, 'Partitioned', c.relkind = 'p', 'Rules', c.relhasrules,
	'Comment', obj_description(c.oid, 'pg_class'),
	'HasDropped', exists (select from pg_attribute where attrelid = c.oid and attisdropped),
	'Strict', exists (select from pg_constraint where conrelid = c.oid and contype = 'c')
		or exists (select from pg_trigger where tgrelid = c.oid and not tgisinternal)
		or exists (select from pg_attribute join pg_type d on d.oid = atttypid and typtype = 'd' where attrelid = c.oid)
		or c.relkind not in ('r', 'p'),
	'Columns', (
		select json_agg(json_build_object('Name', a.attname, 'Type', format_type(a.atttypid, a.atttypmod),
			'Modifier', a.atttypmod, 'Comment', col_description(c.oid, a.attnum),
			'NotNull', a.attnotnull, 'Required', a.attnotnull and not a.atthasdef and a.attidentity = '',
			'Generated', a.attgenerated <> '', 'Identity', a.attidentity = 'a',
			'Labels', (select array(select enumlabel from pg_enum where enumtypid = b.oid order by enumsortorder)
				from pg_type b where b.oid = base.oid and b.typtype = 'e'),
			'Rules', json_build_object(` + typeMembers + `, 'RejectsNull', a.attnotnull or base.not_null,
				'Nondeterministic', (select not collisdeterministic from pg_collation l where l.oid = a.attcollation),
				'Loose', (select not collisdeterministic and (to_jsonb(l) - 'collname')::text ~* 'shifted|-kn|numeric'
					from pg_collation l where l.oid = a.attcollation),
				'Dimensions', greatest(t.typndims,
					(select attndims from pg_attribute where attrelid = to_regclass($2) and attname = a.attname)))
			) order by a.attnum)
		from pg_attribute a join pg_type t on t.oid = a.atttypid` + joinBaseType + `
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

// Detail is the Detail of a sqltable.Table.
type Detail struct {
	Partitioned bool
	// HasDropped is set if a column has been dropped.
	HasDropped bool
}

// DetailOf returns the Detail of an existing table.
func DetailOf(t *sqltable.Table) Detail { return t.Detail.(Detail) }

// ParseTable reads the result of DescribeTable.
func ParseTable(name sqltable.Name, doc []byte) (*sqltable.Table, error) {
	var found struct {
		Detail
		Mark, Comment string
		Strict, Rules bool
		Columns       []*struct {
			sqltable.Column
			Modifier int
			Rules    *Type
		}
		Indexes []struct {
			Primary, Immediate bool
			Columns            []string
		}
	}
	if err := json.Unmarshal(doc, &found); err != nil {
		return nil, err
	}
	t := &sqltable.Table{Name: name, Quoted: QuoteName(name), ID: sqltable.ID{Exists: true, Mark: found.Mark},
		Comment: found.Comment, Strict: found.Strict, Detail: found.Detail}
	for _, c := range found.Columns {
		c.Rules.class = classes[c.Rules.Base]
		c.Rules.Modifier = max(c.Rules.Modifier, c.Modifier)
		c.Quoted = Quote(c.Name)
		c.Document = c.Rules.is(document)
		c.Number = c.Rules.is(integer, decimal)
		c.Array = c.Rules.Arrays > 0
		c.Conversion = c.Rules.conversion(c.Labels != nil)
		c.Precision = c.Rules.precision()
		c.Detail = c.Rules
		t.Columns = append(t.Columns, &c.Column)
	}
	noUpsert := found.Rules
	for _, index := range found.Indexes {
		noUpsert = noUpsert || !index.Immediate
		if index.Primary {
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

// DescribeParameter selects the document that ParseParameter reads, for the type with the OID $1.
const DescribeParameter = "select json_build_object(" + typeMembers + ") from pg_type t" + joinBaseType +
	" where t.oid = $1::oid"

// ParseParameter reads the result of DescribeParameter.
func ParseParameter(doc []byte) (t Type, err error) {
	err = json.Unmarshal(doc, &t)
	t.class = classes[t.Base]
	if t.is(document) && t.DomainCast != t.Cast {
		t.class = plain // a domain over a JSON type receives the value's text unchanged
	}
	return t, err
}
