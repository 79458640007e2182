package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgconn"
)

// keyRange selects up to limit rows after a key, in key order. Only the server compares keys, because their order
// depends on its collations.
type keyRange struct {
	after   []string // nil for the start of the table
	limit   int
	keyOnly bool // all non-key columns are NULL
}

// query starts the query for the range. rel has the columns to read, and filter is the publication's row filter.
func (r keyRange) query(ctx context.Context, sql session, t *table, rel *Relation, filter string) (*pgconn.ResultReader, error) {
	after, err := r.condition(ctx, sql, t, rel.KeyOrder)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, name := range rel.KeyOrder {
		names = append(names, quoted(name))
	}
	text := selectSQL(rel, t, andConditions(filter, after), r.keyOnly) +
		" order by " + strings.Join(names, ", ") + " limit " + strconv.Itoa(r.limit)
	return sql.ExecParams(ctx, text, paramsOf(r.after), nil, nil, nil), nil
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
		column, value := quoted(name), keyParameter(i, name)
		if mayBeLossy(sql, r.after[i]) {
			value = r.storedValue(t, key, i, hidden)
		}
		if hidden[name] {
			// Arrays compare their elements as ORDER BY does.
			column, value = "array[coalesce("+column+", null)]", "array["+value+"]"
		}
		columns, values = append(columns, column), append(values, value)
	}
	return "(" + strings.Join(columns, ", ") + ") > (" + strings.Join(values, ", ") + ")", nil
}

// keyParameter returns the SQL for the parameter of key column i. COALESCE has the column's base type, and the planner
// reduces it to the parameter. A cast would need a privilege on the type's schema.
func keyParameter(i int, name string) string {
	return fmt.Sprintf("coalesce($%d, %s)", i+1, quoted(name))
}

// mayBeLossy reports whether the server may convert a text to another value than the one that it was read from. The EUC
// encodings have several codes for some characters.
func mayBeLossy(sql session, text string) bool {
	return strings.HasPrefix(sql.ParameterStatus("server_encoding"), "EUC_") && utf8.RuneCountInString(text) < len(text)
}

// storedValue returns the SQL for key column i of the row that r.after was read from. The server scans the table only
// if the index has no such key, and uses the parameter if the row has been deleted.
func (r keyRange) storedValue(t *table, key []string, i int, hidden map[string]bool) string {
	var sameKey, sameText string
	for n, name := range key {
		text := fmt.Sprintf("convert_to(concat(%s), 'UTF8') = decode('%x', 'hex')", quoted(name), r.after[n])
		if sameText = andConditions(sameText, text); !hidden[name] {
			sameKey = andConditions(sameKey, quoted(name)+" = "+keyParameter(n, name))
		}
	}
	column := &Relation{Columns: []Column{{Name: key[i]}}}
	indexed, scanned := selectSQL(column, t, andConditions(sameKey, sameText), false), selectSQL(column, t, sameText, false)
	return fmt.Sprintf("coalesce((%s limit 1), (%s limit 1), %s)", indexed, scanned, keyParameter(i, key[i]))
}
