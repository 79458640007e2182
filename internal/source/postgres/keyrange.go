package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// keyRange selects up to limit rows after a key, in key order. Only the server compares keys, because their order
// depends on its collations.
type keyRange struct {
	after   cursor
	limit   int
	keyOnly bool // all non-key columns are NULL
}

// query starts the query for the range. rel has the columns to read, and filter is the publication's row filter. If
// the server's encoding is lossy, each row ends with a cell of storedKeySQL for each key column.
func (r keyRange) query(ctx context.Context, sql session, t *table, rel *Relation, filter string) (*pgconn.ResultReader, error) {
	after, err := r.condition(ctx, sql, t, rel.KeyOrder)
	if err != nil {
		return nil, err
	}
	var names, extra []string
	for _, name := range rel.KeyOrder {
		names = append(names, quoted(name))
		if sql.hasLossyEncoding() {
			extra = append(extra, fmt.Sprintf(storedKeySQL, quoted(name)))
		}
	}
	text := selectSQL(rel, t, andConditions(filter, after), r.keyOnly, extra...) +
		" order by " + strings.Join(names, ", ") + " limit " + strconv.Itoa(r.limit)
	return sql.ExecParams(ctx, text, r.after.params(), nil, nil, nil), nil
}

// hiddenOperatorsSQL lists the key columns of table $1 for which > does not resolve to the operator that ORDER BY uses.
// A citext outside of the search path would compare as text, and a domain over an enum has no operator.
const hiddenOperatorsSQL = `select a.attname from pg_index i
	cross join generate_series(0, i.indnkeyatts - 1) k
	join pg_opclass o on o.oid = i.indclass[k]
	join pg_attribute a on a.attrelid = i.indrelid and a.attnum = i.indkey[k]
	join pg_type y on y.oid = a.atttypid
	where i.indrelid = $1::regclass and i.indisunique and o.opcdefault
		and (not pg_opclass_is_visible(o.oid) or y.typtype = 'd' and o.opcintype = 'anyenum'::regtype)`

// condition returns the SQL condition for the rows that sort after r.after, whose values are its parameters.
func (r keyRange) condition(ctx context.Context, sql session, t *table, key []string) (string, error) {
	if r.after == nil {
		return "", nil
	}
	found, err := sql.query(ctx, hiddenOperatorsSQL, t.quoted())
	if err != nil {
		return "", err
	}
	hidden := map[string]bool{}
	for _, row := range found {
		hidden[row[0]] = true
	}
	var columns, values []string
	for i, name := range key {
		column := quoted(name)
		value, err := r.after.valueSQL(ctx, sql, t, name, i)
		if err != nil {
			return "", err
		}
		if hidden[name] {
			// Arrays compare their elements as ORDER BY does.
			column, value = "array[coalesce("+column+", null)]", "array["+value+"]"
		}
		columns, values = append(columns, column), append(values, value)
	}
	return "(" + strings.Join(columns, ", ") + ") > (" + strings.Join(values, ", ") + ")", nil
}

// cursor is a position in the order of a key, with one value per column. The start of the table is nil. The values are
// row data, so they stay out of a statement's text if possible. The server logs it and shows it to other sessions.
type cursor []keyValue

// keyValue is the text of a value or, if that is lossy, the result of storedKeySQL.
type keyValue struct {
	text   string
	stored bool
}

// cursorOf returns the position of a key. stored has the row's cells for storedKeySQL, if there are any.
func cursorOf(key, stored []string) (at cursor) {
	for i, text := range key {
		if len(stored) == 0 || stored[i] == "" {
			at = append(at, keyValue{text: text})
		} else {
			at = append(at, keyValue{text: stored[i], stored: true})
		}
	}
	return at
}

func (c cursor) params() (all [][]byte) {
	for _, value := range c {
		all = append(all, []byte(value.text))
	}
	return all
}

// valueSQL returns the SQL for value i, which belongs to the named column. It has the column's base type.
func (c cursor) valueSQL(ctx context.Context, sql session, t *table, name string, i int) (string, error) {
	if !c[i].stored {
		// The planner reduces COALESCE to the parameter. A cast would need a privilege on the type's schema.
		return fmt.Sprintf("coalesce($%d, %s)", i+1, quoted(name)), nil
	}
	typ, err := sql.query(ctx, fmt.Sprintf(baseTypeSQL, quoted(name), t.quoted()))
	if err != nil {
		return "", err
	}
	if typ[0][1] == "t" {
		return fmt.Sprintf(storedValueSQL, i+1, typ[0][0]), nil
	}
	var escaped strings.Builder
	for digits := range slices.Chunk([]byte(c[i].text), 2) {
		escaped.WriteString(`\x` + string(digits))
	}
	return fmt.Sprintf(storedLiteralSQL, i+1, escaped.String(), quoted(name)), nil
}

// baseTypeSQL returns the type of a table's column, without a domain or a length, and whether the role may name it.
const baseTypeSQL = `select format_type(oid, -1), has_schema_privilege(typnamespace, 'usage') from pg_type
	where oid = pg_typeof(coalesce((select %s from %s limit 0), null))`

// storedLiteralSQL replaces storedValueSQL for a type that the role may not name. Only a literal can then have both
// that type and the stored bytes. The parameter must still occur in the statement.
const storedLiteralSQL = `case when $%d::text is not null then coalesce(E'%s', %s) end`

// storedValueSQL converts a parameter with the result of storedKeySQL to a type. The encoding's name would give the
// text the collation C. Outside of the subquery, the default collation yields to the column's.
const storedValueSQL = `(select (convert_from(decode($%d, 'hex'), getdatabaseencoding()) collate "default")::%s)`

// storedKeySQL returns the text of a column in the server's encoding and in hexadecimal, or NULL if its UTF-8 is exact.
const storedKeySQL = `encode(nullif(convert_to(concat(%[1]s), getdatabaseencoding()),
	convert(convert_to(concat(%[1]s), 'UTF8'), 'UTF8', getdatabaseencoding())), 'hex') as "stored key"`
