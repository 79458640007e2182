package mysql

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
)

// maxJSONDepth is MySQL's limit on nested arrays and objects.
const maxJSONDepth = 100

// validateJSON checks a value in MySQL's binary JSON format, or the first operation of a partial update, which is
// the only one that the library decodes. An empty value is valid.
func validateJSON(data []byte, diff bool) error {
	if len(data) == 0 {
		return nil
	}
	s := &scanner{rest: data}
	if diff {
		operation := replication.JsonDiffOperation(s.fixed(1))
		s.take(s.packed()) // path
		if operation > replication.JsonDiffOperationRemove {
			return fmt.Errorf("unknown operation %d in a partial JSON update", operation)
		}
		if operation == replication.JsonDiffOperationRemove {
			return s.err
		}
		s.rest = s.take(s.packed())
	}
	v := &jsonValidator{budget: len(s.rest)}
	typ := byte(s.fixed(1))
	if s.err != nil {
		return s.err
	}
	return v.value(typ, s.rest, 0)
}

// jsonValidator walks a document. Containers address their elements by offset, so a corrupt one can contain itself or
// the same element many times.
type jsonValidator struct {
	budget int // the bytes of the document that no element has used yet
}

// value checks one value of the given binary JSON type at the start of data.
func (v *jsonValidator) value(typ byte, data []byte, depth int) error {
	s := &scanner{rest: data}
	switch typ {
	case replication.JSONB_SMALL_OBJECT, replication.JSONB_SMALL_ARRAY:
		return v.container(data, 2, typ == replication.JSONB_SMALL_OBJECT, depth+1)
	case replication.JSONB_LARGE_OBJECT, replication.JSONB_LARGE_ARRAY:
		return v.container(data, 4, typ == replication.JSONB_LARGE_OBJECT, depth+1)
	case replication.JSONB_LITERAL:
		if s.fixed(1) > uint64(replication.JSONB_FALSE_LITERAL) {
			return errors.New("unknown JSON literal")
		}
	case replication.JSONB_INT16, replication.JSONB_UINT16:
		s.take(2)
	case replication.JSONB_INT32, replication.JSONB_UINT32:
		s.take(4)
	case replication.JSONB_INT64, replication.JSONB_UINT64, replication.JSONB_DOUBLE:
		s.take(8)
	case replication.JSONB_STRING:
		v.budget -= len(s.jsonBytes())
	case replication.JSONB_OPAQUE:
		inner := byte(s.fixed(1))
		opaque := &scanner{rest: s.jsonBytes()}
		v.budget -= len(opaque.rest)
		switch inner {
		case mysql.MYSQL_TYPE_NEWDECIMAL:
			opaque.decimal(opaque.fixed(1), opaque.fixed(1))
		case mysql.MYSQL_TYPE_TIME, mysql.MYSQL_TYPE_DATE, mysql.MYSQL_TYPE_DATETIME, mysql.MYSQL_TYPE_TIMESTAMP:
			opaque.take(8)
		}
		return errors.Join(s.err, opaque.err)
	default:
		return fmt.Errorf("unknown JSON type %d", typ)
	}
	return s.err
}

// jsonBytes reads a string that is prefixed with its variable-length size.
func (s *scanner) jsonBytes() []byte {
	length, n := binary.Uvarint(s.rest[:min(len(s.rest), binary.MaxVarintLen32)])
	if n <= 0 {
		s.fail(errTruncated)
		return nil
	}
	s.take(uint64(n))
	return s.take(length)
}

// container checks an array or object whose counts and offsets have width bytes.
func (v *jsonValidator) container(data []byte, width uint64, object bool, depth int) error {
	if depth > maxJSONDepth {
		return fmt.Errorf("JSON is nested more than %d levels deep", maxJSONDepth)
	}
	s := &scanner{rest: data}
	count, size := s.fixed(width), s.fixed(width)
	keys := &scanner{}
	if object {
		keys.rest = s.take(count * (width + 2))
	}
	values := &scanner{rest: s.take(count * (width + 1))}
	header := uint64(len(data) - len(s.rest))
	if s.err != nil || header > size || size > uint64(len(data)) {
		return errTruncated
	}
	v.budget -= int(header)
	for len(keys.rest) > 0 {
		offset, length := keys.fixed(width), keys.fixed(2)
		if v.budget -= int(length); offset < header || offset+length > size {
			return errors.New("a JSON key is outside its object")
		}
	}
	for len(values.rest) > 0 && v.budget >= 0 {
		typ, element := byte(values.fixed(1)), values.take(width)
		inline := typ >= replication.JSONB_LITERAL && typ <= replication.JSONB_UINT16 ||
			width == 4 && (typ == replication.JSONB_INT32 || typ == replication.JSONB_UINT32)
		if !inline {
			offset := mysql.FixedLengthInt(element)
			if offset < header || offset > size {
				return errors.New("a JSON element is outside its container")
			}
			element = data[offset:size]
		}
		if err := v.value(typ, element, depth); err != nil {
			return err
		}
	}
	if v.budget < 0 {
		return errors.New("JSON elements overlap")
	}
	return nil
}
