package mysql

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"

	"github.com/gesta-db/gesta/internal/source/cdc"
)

// layout describes how a table's rows are encoded at one position in the binlog.
type layout struct {
	relation *cdc.Relation
	columns  []column
	raw      []byte // the encoded table map without the table ID
	// ambiguous names a column whose values cannot be decoded, because its type in MariaDB is unknown.
	ambiguous string
	// unsized reports that the size of such a column is unknown too, so the rows of an event cannot be separated.
	unsized      bool
	oldTemporals []oldTemporal
	// omitsPrecisions is set if those columns can have fractional seconds, which only MariaDB supports.
	omitsPrecisions bool
}

// column holds the information needed to convert a binlog value to the same text as a query returns.
type column struct {
	form           form
	typ            byte
	bits           int      // size of a floating-point type
	length         int      // length of a BINARY, whose trailing zeros the binlog omits
	fractionDigits int      // digits of fractional seconds
	labels         [][]byte // labels of an ENUM or SET
	charset        *charset
	collation      string
	mariadbType    string // MariaDB's uuid, inet4 or inet6, which the binlog encodes as bytes
	twoDigitYear   bool
	paddedLength   int // characters to which a query pads the values; see tableQuery.padsChars
}

// tableIDBytes is the length of the table ID at the start of a table map.
const tableIDBytes = 6

// layoutHints holds what a table map does not show.
type layoutHints struct {
	mariadb bool
	types   map[string]string // see declaredTypes
	columns []string          // the lower-case names of the columns in the catalog
}

// hashColumn matches the names of the columns that MariaDB appends to a table for unique indexes on long values.
var hashColumn = regexp.MustCompile(`^DB_ROW_HASH_\d+$`)

// hides reports whether a column of the binlog is internal to MariaDB, so that queries do not return it.
func (h *layoutHints) hides(name string) bool {
	return h.mariadb && hashColumn.MatchString(name) && !slices.Contains(h.columns, strings.ToLower(name))
}

// layoutOf builds a layout from a table map, whose encoded form is body. charsets resolves collations.
func layoutOf(e *replication.TableMapEvent, body []byte, charsets *charsets, hints *layoutHints) (*layout, error) {
	if len(e.ColumnName) != int(e.ColumnCount) {
		return nil, errors.New("the binlog has no column names")
	}
	l := &layout{raw: bytes.Clone(body[tableIDBytes:]), relation: &cdc.Relation{Schema: string(e.Schema), Table: string(e.Table)}}
	var collations, labelled map[int]uint64
	var types mapTypes
	if err := callRecovering(func() error {
		collations, labelled, types = collationsOf(e), e.EnumSetCollationMap(), mapTypesOf(e, body)
		return nil
	}); err != nil {
		return nil, fmt.Errorf("column metadata: %w", err)
	}
	l.oldTemporals = oldTemporalsOf(e, hints.types)
	l.omitsPrecisions = hints.mariadb && l.oldTemporals != nil
	enums, sets := e.EnumStrValue, e.SetStrValue
	count := int(e.ColumnCount)
	for count > 1 && hints.hides(string(e.ColumnName[count-1])) {
		count--
	}
	for i := range count {
		typ, length := realType(e.ColumnType[i], int(e.ColumnMeta[i]))
		c, name := column{typ: typ}, string(e.ColumnName[i])
		collation, declared := collations[i], hints.types[strings.ToLower(name)]
		switch c.typ {
		case mysql.MYSQL_TYPE_ENUM:
			if len(enums) == 0 {
				return nil, fmt.Errorf("column %s: the binlog has no ENUM labels", name)
			}
			c.labels, enums, collation = enums[0], enums[1:], labelled[i]
		case mysql.MYSQL_TYPE_SET:
			if len(sets) == 0 {
				return nil, fmt.Errorf("column %s: the binlog has no SET labels", name)
			}
			c.labels, sets, collation = sets[0], sets[1:], labelled[i]
		case mysql.MYSQL_TYPE_STRING:
			if hints.mariadb && collation == binaryCollation && !c.identifyBinary(length, declared) {
				l.ambiguous = name
			}
		case mysql.MYSQL_TYPE_TIME, mysql.MYSQL_TYPE_DATETIME, mysql.MYSQL_TYPE_TIMESTAMP:
			if digits, known := precisionOf(declared); known || !hints.mariadb {
				length = digits
			} else {
				l.ambiguous, l.unsized = name, true
			}
		}
		if err := c.complete(collation, length, charsets); err != nil {
			return nil, fmt.Errorf("column %s: %w", name, err)
		}
		described, err := types.columnType(i, &c, length)
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", name, err)
		}
		l.columns = append(l.columns, c)
		l.relation.Columns = append(l.relation.Columns,
			cdc.Column{Name: name, Type: uint32(c.form), SQLType: described.sqlType(declared), NotNull: !bit(e.NullBitmap, i)})
	}
	for _, i := range e.PrimaryKey {
		if i >= uint64(count) {
			return nil, fmt.Errorf("the primary key refers to column %d of %d", i, count)
		}
		l.relation.Columns[i].Key = true
		l.relation.KeyOrder = append(l.relation.KeyOrder, l.relation.Columns[i].Name)
	}
	return l, nil
}

// collationsOf returns the collations of a table map by column index. MySQL lists one for each VECTOR column too, which
// the library does not expect.
func collationsOf(e *replication.TableMapEvent) map[int]uint64 {
	copied := *e
	copied.ColumnType = bytes.ReplaceAll(e.ColumnType, []byte{mysql.MYSQL_TYPE_VECTOR}, []byte{mysql.MYSQL_TYPE_BLOB})
	return copied.CollationMap()
}

// binaryCollation is the ID of the collation of BINARY, VARBINARY and BLOB columns.
const binaryCollation = 63

// Column types that only MariaDB has.
const mariadbCompressedBlob, mariadbCompressedVarchar = 140, 141

// verbatim is the character set of ENUM and SET labels with the binary collation, which queries return unconverted.
var verbatim = &charset{isUTF8: true}

// complete derives a column's conversion from its type and its metadata in the table map. length is the type's length
// or its digits of fractional seconds.
func (c *column) complete(collation uint64, length int, charsets *charsets) (err error) {
	switch c.typ {
	case mysql.MYSQL_TYPE_TINY, mysql.MYSQL_TYPE_SHORT, mysql.MYSQL_TYPE_INT24, mysql.MYSQL_TYPE_LONG, mysql.MYSQL_TYPE_LONGLONG,
		mysql.MYSQL_TYPE_NEWDECIMAL, mysql.MYSQL_TYPE_BIT, mysql.MYSQL_TYPE_YEAR:
		c.form = asNumber
	case mysql.MYSQL_TYPE_FLOAT:
		c.form, c.bits = asNumber, 32
	case mysql.MYSQL_TYPE_DOUBLE:
		c.form, c.bits = asNumber, 64
	case mysql.MYSQL_TYPE_JSON:
		c.form = asJSON
	case mysql.MYSQL_TYPE_DATETIME, mysql.MYSQL_TYPE_DATETIME2:
		c.form, c.fractionDigits = asLocal, length
	case mysql.MYSQL_TYPE_TIMESTAMP, mysql.MYSQL_TYPE_TIMESTAMP2:
		c.form, c.fractionDigits = asInstant, length
	case mysql.MYSQL_TYPE_TIME, mysql.MYSQL_TYPE_TIME2:
		c.fractionDigits = length
	case mysql.MYSQL_TYPE_DATE:
	case mysql.MYSQL_TYPE_GEOMETRY, mysql.MYSQL_TYPE_VECTOR:
		c.form = asBytes
	case mysql.MYSQL_TYPE_ENUM, mysql.MYSQL_TYPE_SET:
		if c.charset = verbatim; collation != binaryCollation {
			err = c.setCollation(collation, charsets)
		}
	case mysql.MYSQL_TYPE_DECIMAL:
		return stop("the binlog omits the size of a DECIMAL in the format of MySQL 4.1; "+
			"convert it with ALTER TABLE ... FORCE, then %s", cdc.SkipRemedy)
	case mariadbCompressedBlob, mariadbCompressedVarchar:
		return stop("MariaDB's COMPRESSED columns are not supported; remove the attribute, then %s", cdc.SkipRemedy)
	case mysql.MYSQL_TYPE_STRING:
		if c.length = length; c.mariadbType != "" {
			return nil
		}
		fallthrough
	default:
		if collation == binaryCollation {
			c.form = asBytes
			return nil
		}
		err = c.setCollation(collation, charsets)
	}
	return err
}

// setCollation sets a text column's collation and character set.
func (c *column) setCollation(id uint64, charsets *charsets) error {
	found, err := charsets.collation(id)
	c.collation, c.charset = found.name, found.charset
	return err
}

// year0 is MySQL's text for the zero YEAR.
const year0 = "0000"

// zeroDatetime is MySQL's text for the zero DATETIME and TIMESTAMP.
const zeroDatetime = "0000-00-00 00:00:00"

// append appends a binlog value in UTF-8, in the form that a query returns.
func (c *column) append(to []byte, value any) ([]byte, error) {
	switch v := value.(type) {
	case int8:
		return strconv.AppendInt(to, int64(v), 10), nil
	case int16:
		return strconv.AppendInt(to, int64(v), 10), nil
	case int32:
		return strconv.AppendInt(to, int64(v), 10), nil
	case int64:
		return c.appendNumber(to, v)
	case int:
		if v == 0 {
			return append(to, year0...), nil
		}
		return strconv.AppendInt(to, int64(v), 10), nil
	case uint8:
		return strconv.AppendUint(to, uint64(v), 10), nil
	case uint16:
		return strconv.AppendUint(to, uint64(v), 10), nil
	case uint32:
		return strconv.AppendUint(to, uint64(v), 10), nil
	case uint64:
		return strconv.AppendUint(to, v, 10), nil
	case float32:
		return appendFloat(to, float64(v), 32), nil
	case float64:
		return appendFloat(to, v, c.bits), nil
	case string:
		return c.appendText(to, v)
	case []byte:
		switch {
		case c.form == asBytes:
			return appendBytes(to, v), nil
		case c.form == asJSON && len(v) == 0:
			// Rows that predate a JSON NOT NULL column, or that were written with IGNORE, hold an empty document.
			// MySQL reads it as the JSON literal null.
			return append(to, "null"...), nil
		case c.charset != nil:
			return c.charset.append(to, v)
		}
	}
	return nil, fmt.Errorf("unexpected binlog value of type %T", value)
}

// appendNumber appends a value that the library decodes as int64: a BIGINT, BIT, ENUM or SET.
func (c *column) appendNumber(to []byte, v int64) ([]byte, error) {
	switch c.typ {
	case mysql.MYSQL_TYPE_BIT:
		return strconv.AppendUint(to, uint64(v), 10), nil
	case mysql.MYSQL_TYPE_ENUM:
		if v < 1 || v > int64(len(c.labels)) {
			return to, nil // an invalid ENUM value reads as the empty string
		}
		return c.charset.append(to, c.labels[v-1])
	case mysql.MYSQL_TYPE_SET:
		var err error
		for i, start := 0, len(to); i < len(c.labels) && err == nil; i++ {
			if uint64(v)&(1<<i) == 0 {
				continue
			}
			if len(to) > start { // the server writes no comma after a leading empty label
				to = append(to, ',')
			}
			to, err = c.charset.append(to, c.labels[i])
		}
		return to, err
	}
	return strconv.AppendInt(to, v, 10), nil
}

// appendText appends a value that the library decodes as a string. It restores the padding and the fractional zeros
// that a query would return.
func (c *column) appendText(to []byte, v string) ([]byte, error) {
	switch {
	case c.mariadbType != "":
		return appendMariaDBType(to, c.mariadbType, pad([]byte(v), c.length))
	case c.form == asBytes:
		return appendBytes(to, pad([]byte(v), c.length)), nil
	case c.charset != nil:
		return c.charset.append(to, []byte(v))
	case c.form == asInstant && strings.HasPrefix(v, zeroDatetime) && strings.ContainsAny(v, "123456789"):
		// MariaDB allows times within the first second of 1970, which the library mistakes for the zero value.
		return append(append(to, "1970-01-01"...), v[dateLength:]...), nil
	case c.fractionDigits > 0 && len(v) > c.fractionDigits && v[len(v)-c.fractionDigits-1] != '.':
		to = append(append(to, v...), '.')
		return append(to, "000000"[:c.fractionDigits]...), nil
	}
	return append(to, v...), nil
}

// pad restores the trailing zeros of a BINARY value, which the binlog omits.
func pad(value []byte, length int) []byte {
	for len(value) < length {
		value = append(value, 0)
	}
	return value
}

// appendQueried appends the text of a value returned by a query. The driver has already parsed numbers.
func (c *column) appendQueried(to []byte, value any) ([]byte, error) {
	switch v := value.(type) {
	case float64:
		return appendFloat(to, v, c.bits), nil
	case float32:
		return appendFloat(to, float64(v), 32), nil
	case int64:
		if v == 0 && c.typ == mysql.MYSQL_TYPE_YEAR {
			return append(to, year0...), nil
		}
		return strconv.AppendInt(to, v, 10), nil
	case uint64:
		return strconv.AppendUint(to, v, 10), nil
	case []byte:
		switch {
		case c.typ == mysql.MYSQL_TYPE_BIT && len(v) > 8: // the column's type changed after the query was built
			return nil, fmt.Errorf("a BIT value has %d bytes", len(v))
		case c.typ == mysql.MYSQL_TYPE_BIT:
			return strconv.AppendUint(to, binary.BigEndian.Uint64(append(make([]byte, 8-len(v)), v...)), 10), nil
		case c.form == asBytes:
			return appendBytes(to, v), nil
		case c.form == asJSON: // the binlog's JSON has no whitespace
			b := bytes.NewBuffer(to)
			err := json.Compact(b, v)
			return b.Bytes(), err
		case c.typ == mysql.MYSQL_TYPE_NEWDECIMAL:
			return append(to, trimZerofill(v)...), nil
		}
		return append(to, v...), nil
	case string:
		return append(to, v...), nil
	}
	return nil, fmt.Errorf("unexpected query result of type %T", value)
}

// trimZerofill removes the leading zeros that ZEROFILL adds.
func trimZerofill(number []byte) []byte {
	for len(number) > 1 && number[0] == '0' && number[1] != '.' {
		number = number[1:]
	}
	return number
}
