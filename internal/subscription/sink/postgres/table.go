package postgres

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// MaxNameLength is the maximum length of an identifier, in bytes. The server silently truncates longer ones.
const MaxNameLength = 63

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
	name string
	// declaredType is the column's type. cast is that type without domains and modifiers.
	declaredType, cast string
	class              class
	// modifier is the length, precision or scale of the base type in the catalog's encoding, or -1.
	modifier int
	// groupSeparator separates the thousands of a money value in the server's locale.
	groupSeparator string
	// element is the class of an array's innermost elements. arrays exceeds 1 for an array of a domain over an array.
	element   class
	arrays    int
	delimiter string
	// dimensions is the number of array dimensions in the column's declaration, such as 2 for jsonb[][].
	dimensions int
	// required is set if an insert must supply a value. generated is set if the server computes it.
	required, generated bool
	// identity is set for GENERATED ALWAYS AS IDENTITY. An insert can override the value, but an update cannot set it.
	identity bool
	// jsonNull is set for a JSON column that does not accept NULL, and therefore stores a null as the JSON value.
	jsonNull bool
	// folds is set if different strings can denote the same value.
	folds   bool
	comment string
}

func (t *table) find(name string) *column {
	i := slices.IndexFunc(t.columns, func(c column) bool { return c.name == name })
	if i < 0 {
		return nil
	}
	return &t.columns[i]
}

// writesJSONNull reports whether a batch has a null that the table stores as the JSON value. The server would accept
// that even after NOT NULL has been dropped, so such a batch must not rely on cached catalog data.
func (t *table) writesJSONNull(b *sqlsink.Batch) bool {
	return b.HasNull(func(name string) bool { c := t.find(name); return c != nil && c.jsonNull })
}

// named returns the columns with the given names. A missing one gets a placeholder, so that the server reports it.
func (t *table) named(names []string) []*column {
	columns := make([]*column, len(names))
	for i, name := range names {
		if columns[i] = t.find(name); columns[i] == nil {
			columns[i] = &column{name: name, cast: "text", modifier: -1}
		}
	}
	return columns
}

// Quote returns a quoted identifier.
func Quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

var escapeLiteral = strings.NewReplacer(`\`, `\\`, `'`, `''`)

// Literal returns a string literal.
func Literal(s string) string { return "E'" + escapeLiteral.Replace(s) + "'" }

// qualified returns the quoted name of a table in the target table's schema.
func (d *Dialect) qualified(name string) string {
	if schema, _ := sqlsink.SplitName(d.Plan.Table); schema != "" {
		return Quote(schema) + "." + Quote(name)
	}
	return Quote(name)
}

// target returns the quoted name of the target table.
func (d *Dialect) target() string {
	_, name := sqlsink.SplitName(d.Plan.Table)
	return d.qualified(name)
}

// checkNames rejects names that the server would truncate.
func checkNames(p *sqlsink.Plan, at string) error {
	schema, name := sqlsink.SplitName(p.Table)
	all := map[string]string{schema: "table", name: "table"}
	for _, c := range slices.Concat(p.Keys, p.Columns) {
		all[c.Name] = "columns." + c.Name
	}
	for name, field := range all {
		if len(name) > MaxNameLength {
			return errs.New(errs.Invalid, "%s.%s has %d bytes; names in PostgreSQL have at most %d", at, field, len(name), MaxNameLength).With("field", at+"."+field)
		}
	}
	return nil
}

// checkFieldNames rejects event fields whose names are not valid column names.
func checkFieldNames(names []string) error {
	for _, name := range names {
		if name == "" || len(name) > MaxNameLength || strings.Contains(name, "\x00") || slices.Contains(systemColumns, name) {
			return sqlsink.MappingFailure(name, fmt.Errorf("field %.80q cannot be used as a column: PostgreSQL column names have 1 to %d bytes and must not be system column names", name, MaxNameLength))
		}
	}
	return nil
}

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
	case when base.oid = 'money'::regtype then substring(1000000::money::text from '[0-9]([^0-9]+)[0-9]') end`

func parseType(row [][]byte) column {
	c := column{cast: string(row[0]), class: classes[string(row[1])], delimiter: string(row[3]), groupSeparator: string(row[5])}
	c.modifier, _ = strconv.Atoi(string(row[4]))
	if c.arrays, _ = strconv.Atoi(string(row[2])); c.arrays > 0 {
		c.class, c.element = array, c.class
	}
	return c
}

func (d *Dialect) describe() Query { return describeTable(d.target(), cmp.Or(d.live, d.target())) }

func describeTable(name, declaredBy string) Query {
	return Query{SQL: describe, Params: []Param{Text(name), Text(declaredBy)}}
}

func parseTable(r *pgconn.Result) *table {
	t := &table{}
	for _, row := range r.Rows {
		yes := func(i int) bool { return string(row[i]) == "t" }
		t.oid, t.strict, t.managed = string(row[0]), yes(1), yes(2) && !yes(3)
		if row[4] != nil {
			c := parseType(row[14:])
			c.name, c.required, c.generated = string(row[4]), yes(5), yes(6)
			c.jsonNull, c.identity = c.class == document && yes(8), yes(9)
			c.dimensions, _ = strconv.Atoi(string(row[10]))
			c.comment, c.declaredType = string(row[11]), string(row[12])
			modifier, _ := strconv.Atoi(string(row[13]))
			c.modifier = max(c.modifier, modifier)
			c.folds = yes(7) ||
				!slices.Contains([]class{integer, decimal, uuid}, c.class) && c.cast != "text" && c.cast != "character varying"
			t.columns = append(t.columns, c)
		}
	}
	return t
}
