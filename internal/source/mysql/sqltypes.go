package mysql

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// columnType holds the properties of a column's type that both the catalog and the binlog show. Definitions are built
// only from these, so that snapshots and the stream describe a table identically.
type columnType struct {
	name     string // as in information_schema.columns.data_type
	unsigned bool
	// size is the length in characters, bytes or bits, the precision of a decimal, the digits of fractional seconds, or
	// the dimension of a vector.
	size, scale int
	labels      []string
	collation   string // empty for a binary string
}

var (
	integerBits = map[string]int{"tinyint": 8, "smallint": 16, "mediumint": 24, "int": 32, "bigint": 64}
	timeKinds   = map[string]tabledef.Kind{"time": tabledef.Duration, "datetime": tabledef.Timestamp, "timestamp": tabledef.TimestampTZ}
	// plainKinds lists the types that have no parameters.
	plainKinds = map[string]tabledef.Kind{
		"year": tabledef.Year, "date": tabledef.Date, "json": tabledef.JSON, "uuid": tabledef.UUID,
		"inet4": tabledef.Other, "inet6": tabledef.Other,
	}
)

// sqlType returns the type for a table's definition. declared is the column's entry in declaredTypes, if any.
func (c columnType) sqlType(declared string) tabledef.Type {
	t := tabledef.Type{Kind: plainKinds[c.name], Native: c.name}
	switch {
	case t.Kind != "":
	case c.name == "longtext" && declared == declaredJSON:
		return tabledef.Type{Kind: tabledef.JSONText, Native: declared}
	case integerBits[c.name] != 0:
		t.Kind, t.Bits, t.Unsigned = tabledef.Int, integerBits[c.name], c.unsigned
		if c.name == "tinyint" && declared == declaredBool {
			t.Native = declared
		}
	case c.name == "bit":
		return tabledef.Type{Kind: tabledef.Int, Native: c.sized(), Bits: c.size, Unsigned: true}
	case c.name == "decimal":
		t.Kind, t.Precision, t.Scale = tabledef.Decimal, c.size, c.scale
		t.Native = fmt.Sprintf("decimal(%d,%d)", c.size, c.scale)
	case c.name == "float":
		t.Kind, t.Bits = tabledef.Float, 32
	case c.name == "double":
		t.Kind, t.Bits = tabledef.Float, 64
	case timeKinds[c.name] != "":
		if t.Kind, t.Scale = timeKinds[c.name], c.size; c.size > 0 {
			t.Native = c.sized()
		}
	case c.name == "char", c.name == "varchar":
		t.Kind, t.Length, t.Native = tabledef.Text, c.size, c.sized()
	case c.name == "binary", c.name == "varbinary":
		t.Kind, t.Length, t.Native = tabledef.Bytes, c.size, c.sized()
	case c.name == "vector":
		t.Kind, t.Native = tabledef.Bytes, c.sized()
	case c.name == "enum", c.name == "set":
		return c.labelledType()
	case strings.HasSuffix(c.name, "text"):
		t.Kind = tabledef.Text
	default: // blob and spatial types
		t.Kind = tabledef.Bytes
	}
	if t.Unsigned {
		t.Native += " unsigned"
	}
	if t.Kind == tabledef.Text {
		t.Native += " collate " + c.collation
	}
	return t
}

func (c columnType) sized() string { return c.name + "(" + strconv.Itoa(c.size) + ")" }

var labelEscapes = strings.NewReplacer("'", "''", `\`, `\\`, "\x00", `\0`, "\n", `\n`, "\r", `\r`)

// labelledType returns the type of an ENUM or SET. The catalog shows a question mark for characters outside of utf8mb3,
// so a column whose labels may be affected is described as text.
func (c columnType) labelledType() tabledef.Type {
	inexact := func(r rune) bool { return r == '?' || r >= utf8.RuneError }
	if c.collation == "" || strings.ContainsFunc(strings.Join(c.labels, ""), inexact) {
		return tabledef.Type{Kind: tabledef.Text, Native: "text collate utf8mb4_bin"}
	}
	escaped := make([]string, len(c.labels))
	for i, label := range c.labels {
		escaped[i] = "'" + labelEscapes.Replace(label) + "'"
	}
	native := c.name + "(" + strings.Join(escaped, ",") + ") collate " + c.collation
	return tabledef.Type{Kind: tabledef.Kind(c.name), Native: native, Labels: c.labels}
}

// columnType returns the type of a column in the catalog.
func (c *catalogColumn) columnType(mariadb bool) columnType {
	t := columnType{name: c.dataType, collation: c.collation}
	if c.charset == "binary" {
		t.collation = ""
	}
	switch {
	case t.name == "enum", t.name == "set":
		for _, label := range labelsOf(c.typ) {
			t.labels = append(t.labels, string(label))
		}
		return t
	case t.name == "geomcollection":
		t.name = "geometrycollection"
	}
	_, parameters, _ := strings.Cut(c.typ, "(")
	_, _ = fmt.Sscanf(parameters, "%d,%d", &t.size, &t.scale) // both are optional
	t.unsigned = strings.Contains(c.typ, " unsigned")
	if t.name == "vector" && mariadb { // its binlog does not distinguish the two
		t.name, t.size = "varbinary", 4*t.size
	}
	return t
}

// mapTypes holds the metadata of a table map that only definitions need, by column index.
type mapTypes struct {
	unsigned   map[int]bool
	geometries map[int]uint64
	dimensions map[int]int
}

// mapTypesOf decodes the metadata of a table map. body is the encoded event.
func mapTypesOf(e *replication.TableMapEvent, body []byte) mapTypes {
	const vectorDimensions = 13 // a field of the optional metadata that the library ignores
	m := mapTypes{e.UnsignedMap(), e.GeometryTypeMap(), map[int]int{}}
	s := &scanner{rest: body}
	for s.skipTableMapColumns(); len(s.rest) > 0; {
		kind, field := s.fixed(1), &scanner{rest: s.take(s.packed())}
		for i := 0; i < len(e.ColumnType) && kind == vectorDimensions; i++ {
			if e.ColumnType[i] == mysql.MYSQL_TYPE_VECTOR {
				m.dimensions[i] = int(field.packed())
			}
		}
	}
	return m
}

var (
	binlogTypeNames = map[byte]string{
		mysql.MYSQL_TYPE_TINY: "tinyint", mysql.MYSQL_TYPE_SHORT: "smallint", mysql.MYSQL_TYPE_INT24: "mediumint",
		mysql.MYSQL_TYPE_LONG: "int", mysql.MYSQL_TYPE_LONGLONG: "bigint", mysql.MYSQL_TYPE_NEWDECIMAL: "decimal",
		mysql.MYSQL_TYPE_FLOAT: "float", mysql.MYSQL_TYPE_DOUBLE: "double", mysql.MYSQL_TYPE_BIT: "bit",
		mysql.MYSQL_TYPE_YEAR: "year", mysql.MYSQL_TYPE_DATE: "date", mysql.MYSQL_TYPE_JSON: "json",
		mysql.MYSQL_TYPE_TIME: "time", mysql.MYSQL_TYPE_TIME2: "time", mysql.MYSQL_TYPE_VECTOR: "vector",
		mysql.MYSQL_TYPE_DATETIME: "datetime", mysql.MYSQL_TYPE_DATETIME2: "datetime",
		mysql.MYSQL_TYPE_TIMESTAMP: "timestamp", mysql.MYSQL_TYPE_TIMESTAMP2: "timestamp",
		mysql.MYSQL_TYPE_ENUM: "enum", mysql.MYSQL_TYPE_SET: "set",
	}
	geometryNames = map[uint64]string{
		1: "point", 2: "linestring", 3: "polygon", 4: "multipoint", 5: "multilinestring", 6: "multipolygon",
		7: "geometrycollection",
	}
	// blobSizes maps the number of bytes that hold a value's length to the prefix of the type's name.
	blobSizes = map[int]string{1: "tiny", 3: "medium", 4: "long"}
)

// columnType returns the type of column i. meta is its metadata, as returned by realType.
func (m mapTypes) columnType(i int, c *column, meta int) (t columnType, err error) {
	t = columnType{name: binlogTypeNames[c.typ], unsigned: m.unsigned[i], size: meta}
	large, fixed := "blob", "binary"
	if c.charset != nil {
		large, fixed = "text", "char"
		t.collation, t.size = c.collation, meta/max(c.charset.maxLength, 1)
	}
	switch c.typ {
	case mysql.MYSQL_TYPE_NEWDECIMAL:
		t.size, t.scale = meta>>8, meta&0xff
	case mysql.MYSQL_TYPE_BIT:
		t.size = meta>>8*8 + meta&0xff
	case mysql.MYSQL_TYPE_VECTOR:
		t.size = m.dimensions[i]
	case mysql.MYSQL_TYPE_GEOMETRY:
		t.name = cmp.Or(geometryNames[m.geometries[i]], "geometry")
	case mysql.MYSQL_TYPE_BLOB:
		t.name = blobSizes[meta] + large
	case mysql.MYSQL_TYPE_STRING:
		t.name = cmp.Or(c.mariadbType, fixed)
	case mysql.MYSQL_TYPE_VARCHAR, mysql.MYSQL_TYPE_VAR_STRING:
		t.name = "var" + fixed
	}
	for _, label := range c.labels {
		if label, err = c.charset.append(nil, label); err != nil {
			return t, err
		}
		t.labels = append(t.labels, string(label))
	}
	return t, nil
}
