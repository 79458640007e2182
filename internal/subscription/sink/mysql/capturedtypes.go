package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/mirror/tabledef"
)

// This file maps the types of captured columns to MySQL types, for copied columns (copy.go) and for mirrors.

// serverCatalog holds the properties of a server that determine names and types.
type serverCatalog struct {
	*serverInfo
	foldTables bool
	// collations maps each collation to the maximum size of a character in bytes.
	collations map[string]int
}

func readServerCatalog(ctx context.Context, s *session) (*serverCatalog, error) {
	name := "collation_name"
	if s.info.maria && !older(s.info.version, [3]int{10, 10, 1}) {
		name = "full_collation_name"
	}
	results, err := s.query(ctx, "select @@lower_case_table_names; select "+name+`, maxlen
		from information_schema.collation_character_set_applicability join information_schema.character_sets
		using (character_set_name)`)
	if err != nil {
		return nil, err
	}
	c := &serverCatalog{serverInfo: s.info, foldTables: results[0][0][0].String != "0", collations: map[string]int{}}
	for _, row := range results[1] {
		c.collations[row[0].String] = atoi(row[1].String)
	}
	return c, nil
}

// maxBytes returns the maximum size of a value in a row or an index, or 0 for a large object.
func (c *serverCatalog) maxBytes(t *sqlType) int {
	switch {
	case t.name == "char" || t.name == "varchar":
		return max(1, t.size(0)*cmp.Or(c.collations[t.collation], 4))
	case t.name == "binary" || t.name == "varbinary":
		return max(1, t.size(0))
	case t.isString() || t.name == "json":
		return 0
	case t.name == "decimal" || t.kind() == tabledef.Other:
		return 32
	}
	return 8
}

const (
	// A row has at most 65,535 bytes, not counting large objects, and about 8,000 bytes in its InnoDB page. The budgets
	// leave room for the columns that follow once they are used up.
	rowBudget, pageBudget = 56_000, 4_000
	// A column of up to maxInPage bytes is always stored in the page. A longer one needs offPage bytes there.
	maxInPage, offPage = 255, 41
)

// columnTypes maps the columns of a definition to types. Once the row is large, further string columns become large
// objects. The result for a column does not depend on later ones, so adding a column never converts another.
func (c *serverCatalog) columnTypes(def *tabledef.Table) ([]string, error) {
	types := make([]string, len(def.Columns))
	row, page := 0, 0
	for i, column := range def.Columns {
		key := slices.Contains(def.Key, column.Name)
		t, same := c.nativeType(def.Engine, &column.Type, key)
		if t == nil {
			if t = c.portableType(&column.Type, key); t == nil {
				return nil, fmt.Errorf("column %s has the unknown kind of type %q; upgrade this node", column.Name, column.Type.Kind)
			}
		}
		size := c.maxBytes(t)
		tooLarge := row+size > rowBudget || size > offPage && size <= maxInPage && page+size > pageBudget
		if t.isString() && size > 0 && !same && tooLarge && !(key && size <= maxKeyBytes) {
			t, size = largeObject(t, size), 0
		}
		if row += size; size == 0 || size > maxInPage {
			size = offPage
		}
		page, types[i] = page+size, t.String()
	}
	return types, nil
}

// largeObject returns the text or blob type that holds size bytes of the string type t.
func largeObject(t *sqlType, size int) *sqlType {
	name := "text"
	if t.kind() == tabledef.Bytes {
		name = "blob"
	}
	if size >= 1<<24 {
		name = "long" + name
	} else if size >= 1<<16 {
		name = "medium" + name
	}
	return &sqlType{name: name, collation: t.collation}
}

// mariaDBSince holds the MariaDB versions that introduced the types that MySQL lacks or defines differently.
var mariaDBSince = map[string][3]int{"inet6": {10, 5, 0}, "uuid": {10, 7, 0}, "inet4": {10, 10, 0}, "vector": {11, 7, 1}}

// largerText maps a text type to one that holds its values in any character set.
var largerText = map[string]string{"tinytext": "text", "text": "mediumtext", "mediumtext": "longtext"}

// nativeType returns the source's own type, or nil if this server lacks it. same is false if the character set may
// differ, so that values may be larger than in the source.
func (c *serverCatalog) nativeType(engine tabledef.Engine, source *tabledef.Type, key bool) (t *sqlType, same bool) {
	t = parseType(source.Native)
	sameEngine := c.maria == (engine == tabledef.MariaDB)
	if engine == tabledef.Postgres || t.kind() == "" || source.Kind == tabledef.JSONText || key && t.isOpaque() {
		return nil, false
	}
	if !c.maria && t.name == "decimal" && t.size(1) > maxScale { // MariaDB allows 38 fractional digits
		return nil, false
	}
	if since, special := mariaDBSince[t.name]; special {
		if !c.maria {
			since = [3]int{9, 0, 0}
		}
		if !sameEngine || older(c.version, since) {
			return nil, false
		}
	}
	if t.kind() == tabledef.Enum || t.kind() == tabledef.Set {
		if len(source.Labels) > 0 { // the catalog's type text lacks the characters outside utf8mb3
			t.labels = source.Labels
		}
		if hasDuplicates(t.labels) { // no collation distinguishes them
			return &sqlType{name: "text", collation: binaryCollation[c.maria]}, false
		}
	} else if t.kind() != tabledef.Text {
		t.collation = ""
		return t, true
	}
	// Collations of the same name differ between the engines, which could make two keys equal.
	if c.collations[t.collation] > 0 && (sameEngine || !key) {
		return t, true
	}
	if larger := largerText[t.name]; larger != "" && t.collation != "" && !strings.HasPrefix(t.collation, "utf8") {
		t.name, t.sizes = larger, nil
	}
	if !key && t.kind() == tabledef.Text && strings.HasSuffix(t.collation, "_ci") {
		t.collation = "utf8mb4_unicode_520_ci"
	} else {
		t.collation = binaryCollation[c.maria]
	}
	return t, false
}

// portableType returns the type for a kind of values, or nil if the kind is unknown.
func (c *serverCatalog) portableType(t *tabledef.Type, key bool) *sqlType {
	sized := func(name string, sizes ...int) *sqlType { return &sqlType{name: name, sizes: sizes} }
	textual := func(name string, sizes ...int) *sqlType {
		return &sqlType{name: name, sizes: sizes, collation: binaryCollation[c.maria]}
	}
	fractional := func(name string) *sqlType {
		if t.Scale <= 0 {
			return sized(name)
		}
		return sized(name, min(t.Scale, 6))
	}
	switch t.Kind {
	case tabledef.Bool:
		return sized("tinyint", 1)
	case tabledef.Int:
		name := "bigint"
		if t.Bits > 0 && t.Bits <= 16 {
			name = "smallint"
		} else if t.Bits > 0 && t.Bits <= 32 {
			name = "int"
		}
		return &sqlType{name: name, unsigned: t.Unsigned}
	case tabledef.Year:
		return sized("year")
	case tabledef.Decimal:
		if digits := max(t.Precision, t.Precision-t.Scale, t.Scale); t.Precision > 0 && digits <= maxDigits && t.Scale <= maxScale {
			return sized("decimal", digits, max(t.Scale, 0))
		}
	case tabledef.Float: // the server displays only six digits of a float
		return sized("double")
	case tabledef.Text:
		if t.Padded && t.Length > 0 && t.Length <= 255 {
			return textual("char", t.Length)
		} else if t.Length > 0 {
			return textual("varchar", t.Length)
		}
	case tabledef.Bytes:
		return sized("longblob")
	case tabledef.UUID: // MariaDB's uuid type rejects some values
		return textual("char", 36)
	case tabledef.Date:
		return sized("date")
	case tabledef.Time, tabledef.Duration:
		return fractional("time")
	case tabledef.Timestamp, tabledef.TimestampTZ:
		return fractional("datetime")
	case tabledef.Enum: // PostgreSQL's labels have at most 63 bytes, and new ones need no schema change
		return textual("varchar", 64)
	case tabledef.JSON, tabledef.Array:
		// PostgreSQL's json type keeps duplicate members and their order, which MySQL's does not.
		if !key && (c.maria || t.Native != "json" && (t.Element == nil || t.Element.Native != "json")) {
			return sized("json")
		}
	case tabledef.JSONText:
		if !key && c.maria {
			return sized("json")
		}
	case tabledef.Other, tabledef.Set:
		if slices.Contains([]string{"inet", "cidr", "inet4", "inet6", "macaddr", "macaddr8"}, t.Native) {
			return textual("varchar", 64)
		}
	default:
		return nil
	}
	return textual("longtext")
}

func hasDuplicates(all []string) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(all)))) < len(all)
}
