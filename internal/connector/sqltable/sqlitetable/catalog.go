package sqlitetable

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable"
)

// Query returns the rows of a query as text, with "" for NULL.
type Query func(ctx context.Context, query string, args ...any) ([][]string, error)

// Detail is the Detail of a sqltable.Table.
type Detail struct {
	// Definition is the CREATE statement.
	Definition string
	// StrictTypes is set if the table has the option STRICT.
	StrictTypes bool
}

// markPattern matches the mark in a managed table's definition.
var markPattern = regexp.MustCompile(`/\* made by Gesta: (\w+) \*/`)

// IDOf identifies an existing table by its CREATE statement.
func IDOf(create string) sqltable.ID {
	id := sqltable.ID{Exists: true}
	if at := markPattern.FindStringSubmatch(create); at != nil {
		id.Mark = at[1]
	}
	return id
}

// Identify returns the ID and the definition of a table or view.
func Identify(ctx context.Context, query Query, name string) (id sqltable.ID, definition string, _ error) {
	const find = "select sql from sqlite_schema where type in ('table', 'view') and name = ? collate nocase"
	rows, err := query(ctx, find, name)
	if err != nil || len(rows) == 0 {
		return id, "", err
	}
	return IDOf(rows[0][0]), rows[0][0], nil
}

// Describe reads a table or view from the schema. It returns nil if there is none.
func Describe(ctx context.Context, query Query, name sqltable.Name) (*sqltable.Table, error) {
	id, definition, err := Identify(ctx, query, name.Table)
	if !id.Exists {
		return nil, err
	}
	version := "(select count(*) || max(iif(type = 'trigger', '', sql)) from sqlite_schema " +
		"where type <> 'index' and tbl_name = " + Literal(name.Table) + " collate nocase)"
	rows, err := query(ctx, `select name, type, "notnull", dflt_value is null and hidden = 0, hidden > 1, pk,
		(select strict from pragma_table_list(?1)), `+version+`,
		exists (select 1 from sqlite_schema where type = 'trigger' and tbl_name = ?1 collate nocase), dflt_value
		from pragma_table_xinfo(?1) where hidden <> 1`, name.Table)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	detail := Detail{Definition: definition, StrictTypes: rows[0][6] == "1"}
	hasCheck := slices.ContainsFunc(sqllex.SQLite.Scan(definition), func(t sqllex.Token) bool { return t.Is("check") })
	t := &sqltable.Table{Name: name, Quoted: Quote(name.Table), ID: id, Detail: detail,
		Guard: version + " = " + Literal(rows[0][7]), Strict: hasCheck || rows[0][8] == "1"}
	key := map[string]string{} // by position
	for _, row := range rows {
		declared := strings.ToLower(row[1])
		notNull := row[2] == "1"
		typ := &Type{Affinity: AffinityOf(cmp.Or(declared, "blob")), key: row[5] != "0", defaultValue: defaultOf(row[9])}
		typ.converts = typ.Affinity != Text && typ.Affinity != Blob && !(declared == "any" && detail.StrictTypes)
		typ.JSONNull = notNull && (declared == "json" || declared == "jsonb")
		t.Columns = append(t.Columns, &sqltable.Column{
			Name: row[0], Quoted: Quote(row[0]), Type: row[1], Number: typ.converts, Detail: typ,
			NotNull: notNull || typ.key, Required: notNull && row[3] == "1", Generated: row[4] == "1",
		})
		if typ.key {
			key[row[5]] = row[0]
		}
	}
	for i := range len(key) {
		t.Key = append(t.Key, key[strconv.Itoa(i+1)])
	}
	if err := describeConversions(ctx, query, t); err != nil {
		return nil, err
	}
	return t, describeIndexes(ctx, query, t)
}

var collationConversions = map[string]sqltable.Conversion{"nocase": sqltable.IgnoreCase, "rtrim": sqltable.IgnoreSpaces}

// describeConversions sets the Conversion of the columns. Only an index shows the collation of a column.
func describeConversions(ctx context.Context, query Query, t *sqltable.Table) error {
	parts, err := query(ctx, `select c.name, lower(c.coll) from pragma_index_list(?) i, pragma_index_xinfo(i.name) c
		where i."unique" and c.key`, t.Name.Table)
	for _, row := range parts {
		if c := t.Column(row[0]); c != nil {
			c.Conversion = max(c.Conversion, collationConversions[row[1]])
		}
	}
	for _, c := range t.Columns {
		if typ := TypeOf(c); typ.converts && typ.Affinity != Integer {
			c.Conversion = sqltable.ToDecimal
		}
	}
	return err
}

// defaultOf converts a DEFAULT clause to an expression. In such a clause, a name stands for a string.
func defaultOf(clause string) string {
	tokens := sqllex.SQLite.Scan(clause)
	first := tokens.At(0)
	isKeyword := first.Is("null", "true", "false", "current_date", "current_time", "current_timestamp")
	if len(tokens) == 1 && first.IsName() && !isKeyword && strings.IndexAny(first.Raw, "0123456789") != 0 {
		return Literal(first.Text)
	}
	return "(" + cmp.Or(clause, "null") + "\n)" // the newline terminates a trailing comment
}

func describeIndexes(ctx context.Context, query Query, t *sqltable.Table) error {
	parts, err := query(ctx, `select c.seqno, c.name, i.partial or c.name is null
		from pragma_index_list(?) i, pragma_index_info(i.name) c where i."unique" and i.origin <> 'pk' order by i.seq, c.seqno`, t.Name.Table)
	for _, row := range parts {
		if row[0] == "0" {
			t.Unique = append(t.Unique, []string{})
		}
		if index := &t.Unique[len(t.Unique)-1]; row[2] == "1" {
			*index = nil
		} else if *index != nil {
			*index = append(*index, row[1])
		}
	}
	return err
}
