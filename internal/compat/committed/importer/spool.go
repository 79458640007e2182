package importer

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/resource"
)

// opRefresh ends a snapshot. The captured entities of lower generations no longer exist.
const opRefresh = "refresh"

// entity is an element of a webhook request.
type entity struct {
	Op   string
	Key  []byte
	Type struct {
		ID, Name string
		Version  int
	}
	Data json.RawMessage
	// Generation is 0 for a proposed entity.
	Generation uint64
}

// decodeEntities parses a webhook request. It rejects unknown fields, whose meaning an import would lose.
func decodeEntities(body []byte, typeID string) ([]entity, error) {
	var request struct{ Entities []entity }
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&request); err != nil {
		return nil, err
	}
	for _, e := range request.Entities {
		if e.Type.ID != typeID || !slices.Contains([]string{resource.TypeUpsert, resource.TypeDelete, opRefresh}, e.Op) {
			return nil, fmt.Errorf("unexpected operation %.40q on type %.80q", e.Op, e.Type.ID)
		}
	}
	return request.Entities, nil
}

// headerBytes is the size of a record's header, which holds a CRC-32 of the rest of the record, the length of the
// request's body, and its index. The body follows.
const headerBytes = 4 + 4 + 8

var errBadRecord = errors.New("a record is incomplete or corrupt")

// spool is the file that holds the webhook requests for one type, in the order of their indexes.
type spool struct {
	typeID string
	file   *os.File

	mu   sync.Mutex
	size int64
	last uint64 // the index of the last record
}

// openSpool opens or creates a spool. intact is false if it has lost any of its first minSize bytes, or ends in a bad
// record. Such a record may be a torn write, but it may also have been acknowledged.
func openSpool(path, typeID string, minSize int64) (s *spool, intact bool, err error) {
	file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, false, err
	}
	s = &spool{typeID: typeID, file: file}
	records := bufio.NewReader(file)
	err = file.Sync() // a duplicate of the last record is acknowledged without a write
	for err == nil {
		var r record
		if r, err = readRecord(records); err == nil {
			s.size += int64(headerBytes + len(r.body))
			s.last = r.index
		}
	}
	if err != io.EOF && err != errBadRecord {
		return nil, false, errors.Join(err, file.Close())
	}
	return s, err == io.EOF && s.size >= minSize, nil
}

// record is one webhook request.
type record struct {
	index uint64
	body  []byte
}

// readRecord returns the next record, or io.EOF.
func readRecord(r io.Reader) (record, error) {
	var buffer bytes.Buffer
	n, err := io.CopyN(&buffer, r, headerBytes)
	if n == 0 {
		return record{}, err
	}
	if err == nil {
		_, err = io.CopyN(&buffer, r, int64(min(binary.BigEndian.Uint32(buffer.Bytes()[4:]), maxBodyBytes)))
	}
	switch b := buffer.Bytes(); {
	case err != nil && err != io.EOF:
		return record{}, err
	case err != nil, binary.BigEndian.Uint32(b) != crc32.ChecksumIEEE(b[4:]):
		return record{}, errBadRecord
	default:
		return record{binary.BigEndian.Uint64(b[8:]), b[headerBytes:]}, nil
	}
}

// append stores a record durably, unless it is a duplicate.
func (s *spool) append(r record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.index <= s.last {
		return nil
	}
	b := append(make([]byte, headerBytes), r.body...)
	binary.BigEndian.PutUint32(b[4:], uint32(len(r.body)))
	binary.BigEndian.PutUint64(b[8:], r.index)
	binary.BigEndian.PutUint32(b, crc32.ChecksumIEEE(b[4:]))
	_, err := s.file.WriteAt(b, s.size)
	if err == nil {
		err = s.file.Sync()
	}
	if err != nil {
		return errors.Join(err, s.file.Truncate(s.size))
	}
	s.size += int64(len(b))
	s.last = r.index
	return nil
}

// length returns the number of bytes that are stored durably.
func (s *spool) length() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size
}
