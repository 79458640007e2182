package mysql

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"io"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// The binlog library trusts the counts, lengths and offsets in an event: bad ones make it allocate, loop or recurse
// without bound, which recover cannot contain. This file checks them before the library sees the event.

const (
	// maxEventBytes is the largest max_allowed_packet, plus room for headers.
	maxEventBytes = 1<<30 + 1<<20
	// maxColumns is the servers' limit on the columns of a table.
	maxColumns = 4096
	// maxOmittedCells bounds the memory for a rows event whose images leave out most columns.
	maxOmittedCells = 1 << 22
	// maxDeflateRatio is the highest compression ratio of zlib.
	maxDeflateRatio = 1032
)

var errTruncated = errors.New("the data is truncated")

// scanner reads binlog fields. After an error it returns zero values.
type scanner struct {
	rest []byte
	err  error
}

// fail records the first error and discards the remaining input.
func (s *scanner) fail(err error) {
	if s.rest = nil; s.err == nil {
		s.err = err
	}
}

// take returns the next n bytes without copying them.
func (s *scanner) take(n uint64) []byte {
	if n > uint64(len(s.rest)) {
		s.fail(errTruncated)
		return nil
	}
	b := s.rest[:n:n]
	s.rest = s.rest[n:]
	return b
}

// fixed reads a little-endian integer of n bytes.
func (s *scanner) fixed(n uint64) uint64 { return mysql.FixedLengthInt(s.take(n)) }

// packed reads a length-encoded integer.
func (s *scanner) packed() uint64 {
	switch first := s.fixed(1); first {
	case 0xfb:
		return 0
	case 0xfc:
		return s.fixed(2)
	case 0xfd:
		return s.fixed(3)
	case 0xfe:
		return s.fixed(8)
	default:
		return first
	}
}

// tableName reads the start of a table map event.
func (s *scanner) tableName() (schema, table []byte) {
	s.take(8) // table ID and flags
	schema = s.take(s.fixed(1))
	s.take(1)
	table = s.take(s.fixed(1))
	s.take(1)
	return schema, table
}

// skipTableMapColumns reads a table map event up to its optional metadata.
func (s *scanner) skipTableMapColumns() {
	s.tableName()
	count := s.packed()
	if count > maxColumns {
		s.fail(fmt.Errorf("%d columns exceed the limit of %d", count, maxColumns))
	}
	s.take(count)           // types
	s.take(s.packed())      // type metadata
	s.take((count + 7) / 8) // nullability
}

// malformedEvent is like malformed, and names the table if the event is a table map.
func malformedEvent(kind replication.EventType, body []byte, err error) error {
	if kind == replication.TABLE_MAP_EVENT {
		schema, table := (&scanner{rest: body}).tableName()
		return errMalformed(fmt.Errorf("table map of %s.%s: %w", schema, table, err))
	}
	return errMalformed(fmt.Errorf("%s: %w", kind, err))
}

// validateTableMap checks the body of a table map event.
func validateTableMap(body []byte) error {
	s := &scanner{rest: body}
	for s.skipTableMapColumns(); len(s.rest) > 0; {
		kind := byte(s.fixed(1))
		field := &scanner{rest: s.take(s.packed())}
		for len(field.rest) > 0 {
			switch kind {
			case replication.TABLE_MAP_OPT_META_SET_STR_VALUE, replication.TABLE_MAP_OPT_META_ENUM_STR_VALUE:
				for labels := field.packed(); labels > 0 && field.err == nil; labels-- {
					field.take(field.packed())
				}
			default:
				field.rest = nil // the library allocates no more than the field's size
			}
		}
		if field.err != nil {
			s.fail(field.err)
		}
	}
	return s.err
}

// inflate decompresses the payload of one of MariaDB's compressed events, and checks the size that it declares.
func inflate(data []byte) ([]byte, error) {
	s := &scanner{rest: data}
	size := mysql.BFixedLengthInt(s.take(s.fixed(1) & 7))
	if s.err != nil || size > min(maxEventBytes, uint64(len(s.rest))*maxDeflateRatio) {
		return nil, errors.New("a compressed event declares an impossible size")
	}
	r, err := zlib.NewReader(bytes.NewReader(s.rest))
	if err != nil {
		return nil, err
	}
	inflated := make([]byte, size)
	_, err = io.ReadFull(r, inflated)
	return inflated, err
}

// validateCompressedQuery checks the body of MariaDB's compressed query event.
func validateCompressedQuery(body []byte) error {
	s := &scanner{rest: body}
	s.take(8) // thread and duration
	schema := s.fixed(1)
	s.take(2) // error code
	s.take(s.fixed(2) + schema + 1)
	_, err := inflate(s.rest)
	return err
}

// validateRows checks the row images of a rows event whose header has been decoded.
func validateRows(e *replication.RowsEvent, kind replication.EventType, images []byte) (err error) {
	if e.ColumnCount != e.Table.ColumnCount {
		return fmt.Errorf("a row has %d columns, but the table has %d", e.ColumnCount, e.Table.ColumnCount)
	}
	switch kind {
	case replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1, replication.MARIADB_UPDATE_ROWS_COMPRESSED_EVENT_V1,
		replication.MARIADB_DELETE_ROWS_COMPRESSED_EVENT_V1:
		if images, err = inflate(images); err != nil {
			return err
		}
	}
	s, cells := &scanner{rest: images}, uint64(0)
	for len(s.rest) > 0 {
		before := len(s.rest)
		if err = s.image(e.Table, e.ColumnBitmap1, false); err == nil && e.ColumnBitmap2 != nil {
			err = s.image(e.Table, e.ColumnBitmap2, kind == replication.PARTIAL_UPDATE_ROWS_EVENT)
		}
		if err != nil {
			return err
		}
		if cells += e.ColumnCount; len(s.rest) == before || cells > maxOmittedCells+8*uint64(len(images)) {
			return errors.New("the event has too many rows for its size")
		}
	}
	return nil
}

// bit reports whether bit i of a bitmap is set. Bits beyond its end are not.
func bit(bitmap []byte, i int) bool { return i/8 < len(bitmap) && bitmap[i/8]&(1<<(i%8)) != 0 }

// image skips one row image. If partial is set, its JSON columns can hold differences instead of documents.
func (s *scanner) image(table *replication.TableMapEvent, present []byte, partial bool) error {
	var diffs []byte
	if partial && s.packed()&uint64(replication.EnumBinlogRowValueOptionsPartialJsonUpdates) != 0 {
		diffs = s.take((table.JsonColumnCount() + 7) / 8)
	}
	count := uint64(0)
	for i := range table.ColumnType {
		if bit(present, i) {
			count++
		}
	}
	nulls := s.take((count + 7) / 8)
	sent, documents := 0, 0
	for i, typ := range table.ColumnType {
		if s.err != nil {
			break
		}
		diff := bit(diffs, documents)
		if typ == mysql.MYSQL_TYPE_JSON {
			documents++
		}
		if !bit(present, i) {
			continue
		}
		if sent++; !bit(nulls, sent-1) {
			if s.value(typ, uint64(table.ColumnMeta[i]), diff); s.err != nil {
				return fmt.Errorf("column %s: %w", table.ColumnName[i], s.err)
			}
		}
	}
	return s.err
}

// fixedSizes are the sizes of the types that need no metadata.
var fixedSizes = [256]uint64{
	mysql.MYSQL_TYPE_TINY: 1, mysql.MYSQL_TYPE_SHORT: 2, mysql.MYSQL_TYPE_INT24: 3, mysql.MYSQL_TYPE_LONG: 4,
	mysql.MYSQL_TYPE_LONGLONG: 8, mysql.MYSQL_TYPE_FLOAT: 4, mysql.MYSQL_TYPE_DOUBLE: 8, mysql.MYSQL_TYPE_YEAR: 1,
	mysql.MYSQL_TYPE_DATE: 3, mysql.MYSQL_TYPE_TIME: 3, mysql.MYSQL_TYPE_TIMESTAMP: 4, mysql.MYSQL_TYPE_DATETIME: 8,
}

// temporalSizes are the sizes, without fractional seconds, of the types that can have them.
var temporalSizes = [256]uint64{
	mysql.MYSQL_TYPE_TIME2: 3, mysql.MYSQL_TYPE_TIMESTAMP2: 4, mysql.MYSQL_TYPE_DATETIME2: 5,
}

// realType unpacks the metadata of MYSQL_TYPE_STRING, which also stands for ENUM and SET.
func realType(typ byte, meta int) (actual byte, length int) {
	if typ != mysql.MYSQL_TYPE_STRING || meta < 256 {
		return typ, meta
	}
	high, low := byte(meta>>8), meta&0xff
	return high | 0x30, low | int((high&0x30)^0x30)<<4
}

// value skips one value that is not NULL.
func (s *scanner) value(declared byte, meta uint64, diff bool) {
	typ, length := realType(declared, int(meta))
	lengthPrefixed := meta >= 1 && meta <= 4
	switch {
	case typ == mysql.MYSQL_TYPE_ENUM && (length == 1 || length == 2), typ == mysql.MYSQL_TYPE_SET && length <= 8:
		s.take(uint64(length))
	case typ != declared:
		s.fail(fmt.Errorf("unsupported string type %d", typ))
	case fixedSizes[typ] != 0:
		s.take(fixedSizes[typ])
	case temporalSizes[typ] != 0 && meta <= 6:
		s.take(temporalSizes[typ] + (meta+1)/2)
	case typ == mysql.MYSQL_TYPE_NEWDECIMAL:
		s.decimal(meta>>8, meta&0xff)
	case typ == mysql.MYSQL_TYPE_BIT && meta>>8*8+meta&0xff <= 64:
		s.take((meta>>8*8 + meta&0xff + 7) / 8)
	case typ == mysql.MYSQL_TYPE_STRING, typ == mysql.MYSQL_TYPE_VARCHAR, typ == mysql.MYSQL_TYPE_VAR_STRING:
		s.take(s.fixed(uint64(1 + min(length/256, 1))))
	case lengthPrefixed && (typ == mysql.MYSQL_TYPE_BLOB || typ == mysql.MYSQL_TYPE_GEOMETRY || typ == mysql.MYSQL_TYPE_VECTOR):
		s.take(s.fixed(meta))
	case lengthPrefixed && typ == mysql.MYSQL_TYPE_JSON:
		if err := validateJSON(s.take(s.fixed(meta)), diff); err != nil {
			s.fail(err)
		}
	default:
		s.fail(fmt.Errorf("unsupported type %d with metadata %d", typ, meta))
	}
}

// decimal skips a DECIMAL, which stores nine digits in four bytes on each side of the point.
func (s *scanner) decimal(precision, scale uint64) {
	if precision == 0 || scale > precision {
		s.fail(fmt.Errorf("invalid type DECIMAL(%d,%d)", precision, scale))
		return
	}
	size := func(digits uint64) uint64 { return digits/9*4 + (digits%9+1)/2 }
	s.take(size(precision-scale) + size(scale))
}
