package mysql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/mirror/sqltext"
	"github.com/gesta-db/gesta/internal/mirror/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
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

// ColumnTypes maps the columns of a definition to types.
func (d *mirrorDialect) ColumnTypes(ctx context.Context, s *session, def *tabledef.Table) ([]string, error) {
	if err := checkNameCharacters(def); err != nil {
		return nil, err
	}
	server := d.server.Load()
	types, err := server.columnTypes(def)
	for i := 0; i < len(types) && err == nil; i++ {
		var ambiguous bool
		t := parseType(types[i])
		if ambiguous, err = s.hasEqualLabels(ctx, t); ambiguous {
			t.collation = binaryCollation[server.maria]
			types[i] = t.String()
		}
	}
	return types, err
}

func exceedsUTF8MB3(name string) bool {
	return strings.ContainsFunc(name, func(r rune) bool { return r > 0xffff })
}

// checkNameCharacters fails if a name has a character outside of utf8mb3, which MySQL would replace with a question mark.
func checkNameCharacters(def *tabledef.Table) error {
	failure := func(column, name string) error {
		return &subscription.Failure{Fault: subscription.FaultSink, Table: def.QualifiedName(), Column: column,
			Message: "the name " + name + " has a character above U+FFFF, which the target does not allow in names; " +
				"leave the table out of the subscription's topics"}
	}
	if exceedsUTF8MB3(def.QualifiedName()) {
		return failure("", def.QualifiedName())
	}
	for _, c := range def.Columns {
		if exceedsUTF8MB3(c.Name) {
			return failure(c.Name, c.Name)
		}
	}
	return nil
}

// hasEqualLabels reports whether two labels of an ENUM or SET are equal under its collation. Only a non-strict session
// can create such a type, and the server stores the first of those labels in place of the others.
func (s *session) hasEqualLabels(ctx context.Context, t *sqlType) (bool, error) {
	if len(t.labels) < 2 {
		return false, nil
	}
	charset, _, _ := strings.Cut(t.collation, "_")
	weights := make([]string, len(t.labels))
	for i, label := range t.labels {
		weights[i] = fmt.Sprintf("hex(weight_string(convert(%s using %s) collate %s))", text(label), quote(charset), quote(t.collation))
	}
	results, err := s.query(ctx, "select concat_ws(',', "+strings.Join(weights, ", ")+")")
	if err != nil {
		return false, err
	}
	return hasDuplicates(strings.Split(results[0][0][0].String, ",")), nil
}

func hasDuplicates(all []string) bool {
	return len(slices.Compact(slices.Sorted(slices.Values(all)))) < len(all)
}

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
