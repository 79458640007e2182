package mysql

import (
	"fmt"
	"math"
	"math/bits"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// This file decodes TIME, DATETIME and TIMESTAMP in the formats that MariaDB uses for tables that were created before
// 10.1, or with mysql56_temporal_format = OFF. The size and encoding of a value depend on the column's precision, which
// the binlog omits, so it comes from declaredTypes.

// oldTemporalSizes holds the size of a value in bytes, by type and precision.
var oldTemporalSizes = [256][]int{
	mysql.MYSQL_TYPE_TIME:      {3, 4, 4, 5, 5, 5, 6},
	mysql.MYSQL_TYPE_DATETIME:  {8, 6, 6, 7, 7, 7, 8},
	mysql.MYSQL_TYPE_TIMESTAMP: {4, 5, 5, 6, 6, 7, 7},
}

func isOldTemporal(typ byte) bool { return oldTemporalSizes[typ] != nil }

// oldTemporal is a column in an old temporal format.
type oldTemporal struct {
	index  int
	typ    byte
	digits int // of fractional seconds
}

func (c oldTemporal) size() int { return oldTemporalSizes[c.typ][c.digits] }

// oldFormatComment ends the catalog's type of a column in an old format.
const oldFormatComment = "/* mariadb-5.3 */"

// hasOldFormat reports whether the column with a lower-case name is in an old temporal format.
func (t *table) hasOldFormat(name string) bool {
	return slices.ContainsFunc(t.columns, func(c catalogColumn) bool {
		return strings.ToLower(c.name) == name && strings.HasSuffix(c.typ, oldFormatComment)
	})
}

// oldTemporalsOf returns the columns of a table map that have an old temporal format. types is the result of
// declaredTypes.byColumn. A column of unknown precision is assumed to have whole seconds.
func oldTemporalsOf(e *replication.TableMapEvent, types map[string]string) (all []oldTemporal) {
	for i, typ := range e.ColumnType {
		if isOldTemporal(typ) && i < len(e.ColumnName) {
			digits, _ := precisionOf(types[strings.ToLower(string(e.ColumnName[i]))])
			all = append(all, oldTemporal{i, typ, digits})
		}
	}
	return all
}

// oldTemporalReason describes why the rows of a table with old temporal columns cannot be decoded.
func oldTemporalReason(e *replication.TableMapEvent) string {
	var names []string
	for _, c := range oldTemporalsOf(e, nil) {
		names = append(names, string(e.ColumnName[c.index]))
	}
	return "the binlog omits the precision of columns in the old temporal format (" + strings.Join(names, ", ") +
		"), and it may have changed"
}

// errOldTemporal stops the source at rows that cannot be decoded without the precision of their temporal columns.
func errOldTemporal(e *replication.TableMapEvent) error {
	return stop("cannot decode a row: %s; run: set global mysql56_temporal_format = ON; alter table %s force; "+
		"then resync the source", oldTemporalReason(e), quoted(string(e.Schema), string(e.Table)))
}

// asBitColumns returns a copy of a table map in which the given columns have the type BIT, so that the library returns
// their bytes as big-endian integers.
func asBitColumns(e *replication.TableMapEvent, columns []oldTemporal) *replication.TableMapEvent {
	copied := *e
	copied.ColumnType, copied.ColumnMeta = slices.Clone(e.ColumnType), slices.Clone(e.ColumnMeta)
	for _, c := range columns {
		copied.ColumnType[c.index], copied.ColumnMeta[c.index] = mysql.MYSQL_TYPE_BIT, uint16(c.size())<<8
	}
	return &copied
}

// violatesNotNull reports whether a decoded row has NULL in a NOT NULL column. If a value is longer than expected, its
// last byte can look like a further row that has only NULLs.
func violatesNotNull(e *replication.RowsEvent) bool {
	for r, row := range e.Rows {
		for i, value := range row {
			if value == nil && !bit(e.Table.NullBitmap, i) && !slices.Contains(e.SkippedColumns[r], i) {
				return true
			}
		}
	}
	return false
}

// formatOldTemporals replaces the integers that result from asBitColumns with text. It reports whether all are valid.
func formatOldTemporals(rows [][]any, columns []oldTemporal) bool {
	for _, c := range columns {
		for _, row := range rows {
			if stored, present := row[c.index].(int64); present {
				text, valid := c.format(uint64(stored))
				if !valid {
					return false
				}
				row[c.index] = text
			}
		}
	}
	return true
}

// format returns a value as a query does, and reports whether it is in the range of its type.
func (c oldTemporal) format(stored uint64) (text string, valid bool) {
	if c.digits == 0 { // these formats are little-endian
		stored = bits.ReverseBytes64(stored) >> (64 - 8*c.size())
	}
	unit := uint64(math.Pow10(c.digits))
	var fraction uint64
	switch c.typ {
	case mysql.MYSQL_TYPE_TIME:
		text, fraction, valid = oldTime(stored, unit)
	case mysql.MYSQL_TYPE_DATETIME:
		text, fraction, valid = oldDatetime(stored, unit)
	default: // four bytes of Unix seconds precede the fraction
		fractionBits := 8 * (c.size() - 4)
		fraction = stored & (1<<fractionBits - 1)
		text, valid = zeroDatetime, fraction < unit
		if stored != 0 {
			text = time.Unix(int64(stored>>fractionBits), 0).UTC().Format(time.DateTime)
		}
	}
	if c.digits > 0 {
		text += fmt.Sprintf(".%0*d", c.digits, fraction)
	}
	return text, valid
}

// oldTime decodes a TIME that has unit steps per second. With whole seconds, it is the signed 24-bit number HHMMSS.
// Otherwise, it counts the steps since -839:00:00.
func oldTime(stored, unit uint64) (text string, fraction uint64, valid bool) {
	const hourLimit = 839
	signed, base := int64(stored-hourLimit*3600*unit), uint64(60)
	if unit == 1 {
		signed, base = int64(stored<<40)>>40, 100
	}
	sign := ""
	if signed < 0 {
		sign, signed = "-", -signed
	}
	whole := uint64(signed) / unit
	hour, minute, second := whole/base/base, whole/base%base, whole%base
	valid = hour < hourLimit && minute < 60 && second < 60
	return fmt.Sprintf("%s%02d:%02d:%02d", sign, hour, minute, second), uint64(signed) % unit, valid
}

// oldDatetime decodes a DATETIME that has unit steps per second. With whole seconds, it is the number YYYYMMDDHHMMSS.
// Otherwise, the base of each field is the number of values that it can have.
func oldDatetime(stored, unit uint64) (text string, fraction uint64, valid bool) {
	rest, valid := stored/unit, true
	next := func(limit uint64) uint64 {
		base := limit
		if unit == 1 {
			base = 100
		}
		field := rest % base
		rest, valid = rest/base, valid && field < limit
		return field
	}
	second, minute, hour, day, month := next(60), next(60), next(24), next(32), next(13)
	text = fmt.Sprintf("%04d-%02d-%02d %02d:%02d:%02d", rest, month, day, hour, minute, second)
	return text, stored % unit, valid && rest <= 9999
}
