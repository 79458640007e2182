package mysql

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// numberSize describes the values that a numeric column must hold.
type numberSize struct {
	// scale is the number of fractional digits. large is set if the integer part may exceed a bigint.
	scale int
	large bool
}

func (z *numberSize) add(v filter.Result) {
	s := v.Text
	if strings.ContainsAny(s, "eE") {
		if s = sqltable.Integer(v); s == v.Text {
			z.scale = mysqltable.MaxScale
			return
		}
	}
	s, fraction, _ := strings.Cut(s, ".")
	z.scale = max(z.scale, min(len(fraction), mysqltable.MaxScale))
	if len(s) > len(strconv.Itoa(math.MaxInt64))-1 {
		z.large = true
	}
}

func (z numberSize) String() string {
	if z.scale == 0 && !z.large {
		return "bigint"
	}
	scale := z.scale
	if scale == 1 { // monetary amounts need two, even if the first value has one
		scale = 2
	}
	return fmt.Sprintf("decimal(%d,%d)", mysqltable.MaxDigits, scale)
}

// width returns the Field.Width of the column for such values.
func (z numberSize) width() int {
	if z.scale == 0 && !z.large {
		return 1
	}
	return 2 + z.scale
}

// numberType returns the type for a column's numbers, or "" if its existing type can store them.
func numberType(n *sqlsink.Need) string {
	var size numberSize
	for v := range n.Values {
		if v.Kind == filter.Number {
			size.add(v)
		}
	}
	if n.Has != nil {
		if size.width() <= n.Has.Width {
			return ""
		}
		// grow in steps, because altering a large table is slow
		size.scale = max(size.scale, min(2*mysqltable.TypeOf(n.Has).Size(1), mysqltable.MaxScale))
	}
	return size.String()
}

// Define returns a column's configured type, or else that of the captured column that it copies, or else that of its
// first values. It converts copies, and widens the numeric columns that it has chosen the type for.
func (d *Dialect) Define(n *sqlsink.Need) (typ, comment string) {
	mariaDB := d.mariaDB.Load()
	typeOf := func(origin sqlsink.Origin) string { return d.copyType(n.Key, origin, mariaDB) }
	origin, copied := n.Origin()
	if n.Has != nil {
		origin, copied = n.Retyped(typeOf)
	}
	switch {
	case n.Has != nil && n.Has.Width > 0 && n.Table.Managed:
		return numberType(n), numberComment
	case n.Has != nil && !copied:
		return "", ""
	case n.Has == nil && n.Type != "":
		return n.Type, plainComment
	case copied:
		return typeOf(origin), origin.Mark(typeOf(origin))
	case n.Document:
		return "longtext", jsonComment // accepts values that json rejects, and preserves all digits
	case n.Integer:
		return "bigint", plainComment
	}
	switch kind := n.ValueKind(); {
	case kind == filter.Number:
		return numberType(n), numberComment
	case n.Key && (kind == filter.Text || kind == filter.JSON):
		return d.textKey(mariaDB), plainComment
	case n.Key && kind == filter.Bytes:
		return fmt.Sprintf("varbinary(%d)", MaxKeyBytes/len(d.plan.Keys)), plainComment
	case kind == filter.JSON:
		return "json", jsonComment
	default:
		return kindTypes[kind], plainComment
	}
}

var kindTypes = map[filter.Kind]string{filter.Bool: "boolean", filter.Text: "longtext", filter.Time: "datetime(6)", filter.Bytes: "longblob"}

// typeAliases maps the other names of types to those that the catalog shows.
var typeAliases = map[string]string{"integer": "int", "bool": "tinyint", "boolean": "tinyint", "numeric": "decimal",
	"dec": "decimal", "fixed": "decimal", "real": "double", "character": "char"}

// SameType ignores the display widths of integers, and the sizes of a type that is declared without any.
func (*Dialect) SameType(declared string, f *sqlsink.Field) bool {
	want, has := mysqltable.ParseType(strings.Replace(strings.ToLower(declared), "character varying", "varchar", 1)), mysqltable.ParseType(f.Type)
	want.Name = cmp.Or(typeAliases[want.Name], want.Name)
	sized := len(want.Sizes) > 0 && (want.Kind() != tabledef.Int || want.Name == "bit")
	return (want.Name == has.Name || want.Name == "json" && f.Document) && want.Unsigned == has.Unsigned &&
		(!sized || want.Size(0) == has.Size(0) && want.Size(1) == has.Size(1))
}

// textKey returns the type of a key column for strings.
func (d *Dialect) textKey(mariaDB bool) string {
	return fmt.Sprintf("varchar(%d) character set utf8mb4 collate %s", MaxKeyBytes/4/len(d.plan.Keys), mysqltable.BinaryCollation[mariaDB])
}

// MaxKeyBytes is the maximum size of an index key.
const MaxKeyBytes = 3072

// TableOptions follows the columns in every CREATE TABLE statement.
const TableOptions = " engine=InnoDB default charset=utf8mb4"

// columnSQL returns a column's definition. A converted column keeps NOT NULL.
func columnSQL(c sqlsink.Definition) string {
	c.Key = c.Key || c.Existing != nil && c.Existing.NotNull
	return c.String() + " comment " + mysqltable.Text(c.Comment)
}

// addColumns returns the statements that create a table, or that add the missing ones among the columns.
func addColumns(t *sqlsink.Table, columns []sqlsink.Definition) []string {
	var added []string
	for _, c := range columns {
		if c.Existing == nil {
			added = append(added, columnSQL(c))
		}
	}
	switch {
	case len(added) == 0:
		return nil
	case !t.Exists:
		return []string{fmt.Sprintf("create table if not exists %s (%s, %s)%s comment=%s", t.Quoted, strings.Join(added, ", "),
			sqlsink.PrimaryKey(columns), TableOptions, mysqltable.Text(commentOf(rand.Text(), len(added))))}
	}
	return []string{"alter table " + t.Quoted + " add column " + strings.Join(added, ", add column "),
		// separate, because ADD COLUMN is instant only on its own
		"alter table " + t.Quoted + " comment=" + mysqltable.Text(commentOf(t.Mark, createdColumns(t)+len(added)))}
}

// ChangeTable creates a table, or adds and converts its columns. Another worker may do the same concurrently. A copy
// whose values do not fit its new type becomes a text column.
func (d *Dialect) ChangeTable(ctx context.Context, s *Session, t *sqlsink.Table, columns []sqlsink.Definition) error {
	for _, c := range columns {
		if c.Existing == nil {
			continue
		}
		modify := "alter table " + t.Quoted + " modify column "
		err := s.Run(ctx, modify+columnSQL(c))
		if c.Comment != numberComment && hasNumber(err, faultByCode[subscription.FaultEvent]...) {
			if c.Type = "longtext"; c.Key {
				c.Type = d.textKey(s.Info.MariaDB)
			}
			err = s.Run(ctx, modify+columnSQL(c))
		}
		if err != nil {
			return err
		}
	}
	_ = s.Exec(ctx, addColumns(t, columns)...) // only queues them
	return s.sendQueued(ctx)
}
