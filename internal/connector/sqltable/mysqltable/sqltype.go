package mysqltable

import (
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// Syntax holds the lexical rules of the catalog's SQL text, in which executable comments are only comments.
var Syntax = func() sqllex.Dialect {
	d := sqllex.MySQL
	d.Executable = false
	return d
}()

// SQLType is a parsed column type.
type SQLType struct {
	Name string
	// Sizes holds the numbers in parentheses, and labels the strings.
	Sizes              []int
	Labels             []string
	Unsigned, Zerofill bool
	Collation          string
}

// typeKinds maps the name of each known type to the format in which its values are read without loss.
var typeKinds = func() map[string]tabledef.Kind {
	all := map[string]tabledef.Kind{}
	for kind, names := range map[tabledef.Kind]string{
		tabledef.Int: "tinyint smallint mediumint int bigint bit", tabledef.Year: "year", tabledef.Decimal: "decimal",
		tabledef.Float: "float double", tabledef.Date: "date", tabledef.Timestamp: "datetime timestamp",
		tabledef.Duration: "time", tabledef.JSON: "json", tabledef.Enum: "enum", tabledef.Set: "set",
		tabledef.Text: "char varchar tinytext text mediumtext longtext", tabledef.Other: "uuid inet4 inet6",
		tabledef.Bytes: "binary varbinary tinyblob blob mediumblob longblob vector geometry point linestring polygon " +
			"multipoint multilinestring multipolygon geometrycollection",
	} {
		for name := range strings.FieldsSeq(names) {
			all[name] = kind
		}
	}
	return all
}()

// ParseType parses a type, and ignores the attributes that do not affect values.
func ParseType(s string) *SQLType {
	tokens := Syntax.Scan(s)
	t := &SQLType{Name: strings.Replace(strings.ToLower(tokens.At(0).Text), "geomcollection", "geometrycollection", 1)}
	arguments, _ := tokens.Group()
	for _, a := range arguments {
		if a.Kind == sqllex.String {
			t.Labels = append(t.Labels, a.Text)
		} else if a.Kind == sqllex.Word {
			size, _ := strconv.Atoi(a.Text)
			t.Sizes = append(t.Sizes, size)
		}
	}
	t.Unsigned, t.Zerofill = tokens.Find("unsigned") < len(tokens), tokens.Find("zerofill") < len(tokens)
	t.Collation = tokens.At(tokens.Find("collate") + 1).Text
	return t
}

// String returns the type as SQL. The name and the collation must be known to be valid.
func (t *SQLType) String() string {
	var arguments []string
	for _, n := range t.Sizes {
		arguments = append(arguments, strconv.Itoa(n))
	}
	for _, label := range t.Labels {
		arguments = append(arguments, string(AppendString(nil, []byte(label))))
	}
	s := t.Name
	if len(arguments) > 0 {
		s += "(" + strings.Join(arguments, ",") + ")"
	}
	if t.Unsigned {
		s += " unsigned"
	}
	if t.Zerofill {
		s += " zerofill"
	}
	if t.Collation != "" {
		s += " collate " + t.Collation
	}
	return s
}

// Kind returns the kind of the values, or "" for an unknown type.
func (t *SQLType) Kind() tabledef.Kind { return typeKinds[t.Name] }

// Size returns the i-th number in parentheses, or 0.
func (t *SQLType) Size(i int) int {
	if i < len(t.Sizes) {
		return t.Sizes[i]
	}
	return 0
}

// IsString reports whether an index can use a prefix of the values.
func (t *SQLType) IsString() bool { return t.Kind() == tabledef.Text || t.Kind() == tabledef.Bytes }

// IsOpaque reports whether t is a spatial or vector type, which cannot be compared with a binary string.
func (t *SQLType) IsOpaque() bool {
	return t.Kind() == tabledef.Bytes && !strings.HasSuffix(t.Name, "binary") && !strings.HasSuffix(t.Name, "blob")
}

// Folds reports whether the collation may treat different strings as equal.
func (t *SQLType) Folds() bool {
	return t.Kind() == tabledef.Text && t.Collation != BinaryCollation[false] && t.Collation != BinaryCollation[true]
}

// MaxDigits and MaxScale limit the precision and the scale of a decimal.
const MaxDigits, MaxScale = 65, 30

// BinaryCollation holds the collation that distinguishes all strings. The map key is true for MariaDB.
var BinaryCollation = map[bool]string{false: "utf8mb4_0900_bin", true: "utf8mb4_nopad_bin"}

// FloatBits returns the size of a floating-point type.
func (t *SQLType) FloatBits() int {
	if t.Name == "float" {
		return 32
	}
	return 64
}
