package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// This file maps the types of captured columns to MySQL types, for copied columns (copy.go) and for mirrors.

// ServerCatalog holds the properties of a server that determine names and types.
type ServerCatalog struct {
	*ServerInfo
	CaseInsensitiveTables bool
	// collations maps each collation to the maximum size of a character in bytes.
	collations map[string]int
}

// ReadServerCatalog reads the ServerCatalog of a session's server.
func ReadServerCatalog(ctx context.Context, s *Session) (*ServerCatalog, error) {
	name := "collation_name"
	if s.Info.MariaDB && !olderThan(s.Info.Version, [3]int{10, 10, 1}) {
		name = "full_collation_name"
	}
	results, err := s.Query(ctx, "select @@lower_case_table_names; select "+name+`, maxlen
		from information_schema.collation_character_set_applicability join information_schema.character_sets
		using (character_set_name)`)
	if err != nil {
		return nil, err
	}
	c := &ServerCatalog{ServerInfo: s.Info, CaseInsensitiveTables: results[0][0][0].String != "0", collations: map[string]int{}}
	for _, row := range results[1] {
		c.collations[row[0].String] = atoi(row[1].String)
	}
	return c, nil
}

// MaxBytes returns the maximum size of a value in a row or an index, or 0 for a large object.
func (c *ServerCatalog) MaxBytes(t *mysqltable.SQLType) int {
	switch {
	case t.Name == "char" || t.Name == "varchar":
		return max(1, t.Size(0)*cmp.Or(c.collations[t.Collation], 4))
	case t.Name == "binary" || t.Name == "varbinary":
		return max(1, t.Size(0))
	case t.IsString() || t.Name == "json":
		return 0
	case t.Name == "decimal" || t.Kind() == tabledef.Other:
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

// ColumnTypes maps the columns of a definition to types. Once the row is large, further string columns become large
// objects. The result for a column does not depend on later ones, so adding a column never converts another.
func (c *ServerCatalog) ColumnTypes(def *tabledef.Table) ([]string, error) {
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
		size := c.MaxBytes(t)
		tooLarge := row+size > rowBudget || size > offPage && size <= maxInPage && page+size > pageBudget
		if t.IsString() && size > 0 && !same && tooLarge && !(key && size <= MaxKeyBytes) {
			t, size = LargeObject(t, size), 0
		}
		if row += size; size == 0 || size > maxInPage {
			size = offPage
		}
		page, types[i] = page+size, t.String()
	}
	return types, nil
}

// LargeObject returns the text or blob type that holds size bytes of the string type t.
func LargeObject(t *mysqltable.SQLType, size int) *mysqltable.SQLType {
	name := "text"
	if t.Kind() == tabledef.Bytes {
		name = "blob"
	}
	if size >= 1<<24 {
		name = "long" + name
	} else if size >= 1<<16 {
		name = "medium" + name
	}
	return &mysqltable.SQLType{Name: name, Collation: t.Collation}
}

// mariaDBSince holds the MariaDB versions that introduced the types that MySQL lacks or defines differently.
var mariaDBSince = map[string][3]int{"inet6": {10, 5, 0}, "uuid": {10, 7, 0}, "inet4": {10, 10, 0}, "vector": {11, 7, 1}}

// largerText maps a text type to one that holds its values in any character set.
var largerText = map[string]string{"tinytext": "text", "text": "mediumtext", "mediumtext": "longtext"}

// nativeType returns the source's own type, or nil if this server lacks it. same is false if the character set may
// differ, so that values may be larger than in the source.
func (c *ServerCatalog) nativeType(engine tabledef.Engine, source *tabledef.Type, key bool) (t *mysqltable.SQLType, same bool) {
	t = mysqltable.ParseType(source.Native)
	sameEngine := c.MariaDB == (engine == tabledef.MariaDB)
	if engine == tabledef.Postgres || t.Kind() == "" || source.Kind == tabledef.JSONText || key && t.IsOpaque() {
		return nil, false
	}
	if !c.MariaDB && t.Name == "decimal" && t.Size(1) > mysqltable.MaxScale { // MariaDB allows 38 fractional digits
		return nil, false
	}
	if since, special := mariaDBSince[t.Name]; special {
		if !c.MariaDB {
			since = [3]int{9, 0, 0}
		}
		if !sameEngine || olderThan(c.Version, since) {
			return nil, false
		}
	}
	if t.Kind() == tabledef.Enum || t.Kind() == tabledef.Set {
		if len(source.Labels) > 0 { // the catalog's type text lacks the characters outside utf8mb3
			t.Labels = source.Labels
		}
		if HasDuplicates(t.Labels) { // no collation distinguishes them
			return &mysqltable.SQLType{Name: "text", Collation: mysqltable.BinaryCollation[c.MariaDB]}, false
		}
	} else if t.Kind() != tabledef.Text {
		t.Collation = ""
		return t, true
	}
	// Collations of the same name differ between the engines, which could make two keys equal.
	if c.collations[t.Collation] > 0 && (sameEngine || !key) {
		return t, true
	}
	if larger := largerText[t.Name]; larger != "" && t.Collation != "" && !strings.HasPrefix(t.Collation, "utf8") {
		t.Name, t.Sizes = larger, nil
	}
	if !key && t.Kind() == tabledef.Text && strings.HasSuffix(t.Collation, "_ci") {
		t.Collation = "utf8mb4_unicode_520_ci"
	} else {
		t.Collation = mysqltable.BinaryCollation[c.MariaDB]
	}
	return t, false
}

// portableType returns the type for a kind of values, or nil if the kind is unknown.
func (c *ServerCatalog) portableType(t *tabledef.Type, key bool) *mysqltable.SQLType {
	sized := func(name string, sizes ...int) *mysqltable.SQLType {
		return &mysqltable.SQLType{Name: name, Sizes: sizes}
	}
	textual := func(name string, sizes ...int) *mysqltable.SQLType {
		return &mysqltable.SQLType{Name: name, Sizes: sizes, Collation: mysqltable.BinaryCollation[c.MariaDB]}
	}
	fractional := func(name string) *mysqltable.SQLType {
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
		return &mysqltable.SQLType{Name: name, Unsigned: t.Unsigned}
	case tabledef.Year:
		return sized("year")
	case tabledef.Decimal:
		if digits := max(t.Precision, t.Precision-t.Scale, t.Scale); t.Precision > 0 && digits <= mysqltable.MaxDigits && t.Scale <= mysqltable.MaxScale {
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
		if !key && (c.MariaDB || t.Native != "json" && (t.Element == nil || t.Element.Native != "json")) {
			return sized("json")
		}
	case tabledef.JSONText:
		if !key && c.MariaDB {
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

// HasDuplicates reports whether two of the strings are equal.
func HasDuplicates(all []string) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(all)))) < len(all)
}
