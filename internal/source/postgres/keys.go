package postgres

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// isDeclaredKey is a SQL condition that is true if index i is the declared key of table t: the index of REPLICA
// IDENTITY USING INDEX, or otherwise the primary key.
const isDeclaredKey = `case t.relreplident when 'i' then i.indisreplident else i.indisprimary end`

// isUniqueKey is a SQL condition that is true if index i identifies every row of table t at all times, by columns that
// are published and that compare as they do in a snapshot query. $2 is the publication.
const isUniqueKey = `i.indisunique and i.indisvalid and i.indimmediate and i.indpred is null
	and not exists(select from generate_series(0, i.indnkeyatts - 1) k
		left join pg_attribute a on a.attrelid = t.oid and a.attnum = i.indkey[k] left join pg_opclass o on o.oid = i.indclass[k]
		where (a.attnotnull and a.attgenerated = '' and a.attcollation = i.indcollation[k] and o.opcdefault
			and a.attnum <> all(i.indkey[:k - 1])) is not true)
	and not exists(select from pg_constraint c where c.conrelid = t.oid and c.contype = 'n' and not c.convalidated)
	and not exists(select from pg_publication_rel r join pg_publication p on p.oid = r.prpubid
		where r.prrelid = t.oid and p.pubname = $2 and to_jsonb(r)->>'prattrs' is not null)`

// keysColumn selects the candidate keys of table t: the declared key, and then the unique indexes, oldest first.
const keysColumn = `(select coalesce(json_agg(json_build_object('declared', ` + isDeclaredKey + `,
		'numbers', i.indkey[:i.indnkeyatts - 1],
		'names', array(select a.attname from pg_attribute a where a.attrelid = t.oid and a.attnum = any(i.indkey[:i.indnkeyatts - 1])))
		order by ` + isDeclaredKey + ` desc, i.indexrelid), '[]')
	from pg_index i where i.indrelid = t.oid and (` + isDeclaredKey + ` or ` + isUniqueKey + `))`

// rowKey lists the attribute numbers of a table's key columns in index order. It is empty if there is no key.
type rowKey []int

// String returns the key in the format of tableState.Key.
func (k rowKey) String() string {
	var numbers []string
	for _, n := range slices.Sorted(slices.Values(k)) {
		numbers = append(numbers, strconv.Itoa(n))
	}
	return strings.Join(numbers, " ")
}

// keyOf returns the key of a definition.
func keyOf(def *tabledef.Table) (key rowKey) {
	for _, name := range def.Key {
		key = append(key, def.Columns[def.Index(name)].Number)
	}
	return key
}

// chooseKey returns the key of a table, given the value of keysColumn. Without a declared key, a unique index serves
// as the key. A table that is already captured keeps the key it has, or stays without one, so that creating an index
// does not change its stream keys.
func (f *feed) chooseKey(name tableName, oid, keys string) (rowKey, error) {
	var candidates []struct {
		Declared bool
		Numbers  rowKey
		Names    []string
	}
	if err := json.Unmarshal([]byte(keys), &candidates); err != nil {
		return nil, fmt.Errorf("cannot decode the keys of %s: %w", name, err)
	}
	was, excluded := f.checkpoint.Tables[name.String()], f.connector.rows.ExcludedNames(name[0], name[1])
	captured := was != nil && was.OID == oid
	var first rowKey
	for _, c := range candidates {
		switch {
		case c.Declared:
			return c.Numbers, nil
		case captured && was.Key == "", slices.ContainsFunc(c.Names, func(n string) bool { return slices.Contains(excluded, n) }):
		case captured && was.Key == c.Numbers.String():
			return c.Numbers, nil
		case first == nil:
			first = c.Numbers
		}
	}
	return first, nil
}
