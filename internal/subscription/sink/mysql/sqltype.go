package mysql

import (
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/mirror/sqltext"
	"github.com/gesta-db/gesta/internal/mirror/tabledef"
)

var syntax = sqltext.Syntax{MySQL: true, Backslash: true}

// sqlType is a parsed column type.
type sqlType struct {
	name string
	// sizes holds the numbers in parentheses, and labels the strings.
	sizes              []int
	labels             []string
	unsigned, zerofill bool
	collation          string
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

func atoi(s string) int {
	n, _ := strconv.Atoi(s)
	return n
}

// parseType parses a type, and ignores the attributes that do not affect values.
func parseType(s string) *sqlType {
	tokens := syntax.Scan(s)
	t := &sqlType{name: strings.Replace(strings.ToLower(tokens.At(0).Text), "geomcollection", "geometrycollection", 1)}
	arguments, _ := tokens.Group()
	for _, a := range arguments {
		if a.Kind == sqltext.String {
			t.labels = append(t.labels, a.Text)
		} else if a.Kind == sqltext.Word {
			t.sizes = append(t.sizes, atoi(a.Text))
		}
	}
	t.unsigned, t.zerofill = tokens.Find("unsigned") < len(tokens), tokens.Find("zerofill") < len(tokens)
	t.collation = tokens.At(tokens.Find("collate") + 1).Text
	return t
}

// String returns the type as SQL. The name and the collation must be known to be valid.
func (t *sqlType) String() string {
	var arguments []string
	for _, n := range t.sizes {
		arguments = append(arguments, strconv.Itoa(n))
	}
	for _, label := range t.labels {
		arguments = append(arguments, string(appendString(nil, []byte(label))))
	}
	s := t.name
	if len(arguments) > 0 {
		s += "(" + strings.Join(arguments, ",") + ")"
	}
	if t.unsigned {
		s += " unsigned"
	}
	if t.zerofill {
		s += " zerofill"
	}
	if t.collation != "" {
		s += " collate " + t.collation
	}
	return s
}

func (t *sqlType) kind() tabledef.Kind { return typeKinds[t.name] }

// size returns the i-th number in parentheses, or 0.
func (t *sqlType) size(i int) int {
	if i < len(t.sizes) {
		return t.sizes[i]
	}
	return 0
}

// isString reports whether an index can use a prefix of the values.
func (t *sqlType) isString() bool { return t.kind() == tabledef.Text || t.kind() == tabledef.Bytes }

// isOpaque reports whether t is a spatial or vector type, which cannot be compared with a binary string.
func (t *sqlType) isOpaque() bool {
	return t.kind() == tabledef.Bytes && !strings.HasSuffix(t.name, "binary") && !strings.HasSuffix(t.name, "blob")
}

// folds reports whether the collation may treat different strings as equal.
func (t *sqlType) folds() bool {
	return t.kind() == tabledef.Text && t.collation != binaryCollation[false] && t.collation != binaryCollation[true]
}
