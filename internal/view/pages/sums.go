package pages

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

const (
	// sumsMagic identifies the file and the version of its format.
	sumsMagic = 0x67737532
	// blockBytes is the unit in which checksums are read and written. The header occupies the first block.
	blockBytes   = 4096
	sumsPerBlock = blockBytes / crc32.Size
	// holeSum replaces zeroSum once the disk space of a page has been released.
	holeSum = 0x686f6c65
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	zeroSum    = checksum(make([]byte, PageBytes))
)

func checksum(data []byte) uint32 { return crc32.Checksum(data, castagnoli) }

// matches reports whether a page has a stored checksum.
func matches(page []byte, stored uint32) bool {
	sum := checksum(page)
	return sum == stored || sum == zeroSum && stored == holeSum
}

// SumsPath returns the path of a database's checksums. The extension changes with sumsMagic, so that another release finds
// no checksums, instead of a header that it would report as corrupt.
func SumsPath(database string) string { return strings.TrimSuffix(database, ".db") + ".crc" }

// header is stored in big-endian order, followed by its checksum. It fits in a sector, so it is written atomically.
type header struct {
	Magic uint32
	// Salt identifies the newest WAL. It is durable before that WAL is.
	Salt uint64
	// CopiedSalt identifies the WAL of the last checkpoint, which has copied CopiedFrames of its frames.
	CopiedSalt   uint64
	CopiedFrames int64
	// Zeroed counts the pages of zeros that were written since space was last released.
	Zeroed int64
}

func (h *header) encode() []byte {
	data, _ := binary.Append(nil, binary.BigEndian, h) // cannot fail for integers
	return binary.BigEndian.AppendUint32(data, checksum(data))
}

func decodeHeader(data []byte) (h header, valid bool) {
	n, err := binary.Decode(data, binary.BigEndian, &h)
	if err != nil || len(data) < n+crc32.Size {
		return header{}, false
	}
	return h, h.Magic == sumsMagic && binary.BigEndian.Uint32(data[n:]) == checksum(data[:n])
}

// sumsFile holds the checksums of a database. It reads a block when that is first needed, and keeps it. It is not
// memory-mapped, because a full or failing disk would then crash the process.
//
// Only get may be called concurrently with other methods.
type sumsFile struct {
	fs    vfs.FS
	path  string
	dirty map[int64][]byte
	// durable is set once the file and a header are known to survive a crash.
	durable bool

	mu     sync.Mutex
	file   vfs.File // nil until the file exists
	blocks map[int64][]byte
}

// open returns the header, or a zero one if there are no checksums.
func (s *sumsFile) open() (header, error) {
	file, err := s.fs.Open(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return header{}, nil
	} else if err != nil {
		return header{}, err
	}
	s.file = file
	data := make([]byte, blockBytes+1)
	n, err := file.ReadAt(data, 0)
	if err != nil && !errors.Is(err, io.EOF) {
		return header{}, err
	}
	if n <= blockBytes && isZero(data) { // a crash or a full disk has interrupted its creation
		return header{}, nil
	}
	h, valid := decodeHeader(data[:n])
	if !valid {
		return header{}, &Corruption{File: s.path, Problem: "the header does not match its checksum"}
	}
	return h, nil
}

// block returns the block with the checksum of a page. The caller holds s.mu.
func (s *sumsFile) block(page int64) ([]byte, error) {
	number := page / sumsPerBlock
	if block := s.blocks[number]; block != nil {
		return block, nil
	}
	block := make([]byte, blockBytes)
	if s.file != nil {
		if err := readPadded(s.file, block, (number+1)*blockBytes); err != nil {
			return nil, err
		}
	}
	s.blocks[number] = block
	return block, nil
}

// get returns the checksum of a page, or 0 if none was stored.
func (s *sumsFile) get(page int64) (uint32, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	block, err := s.block(page)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint32(block[page%sumsPerBlock*crc32.Size:]), nil
}

// set changes the checksum of a page in memory.
func (s *sumsFile) set(page int64, sum uint32) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	block, err := s.block(page)
	if err != nil {
		return err
	}
	binary.BigEndian.PutUint32(block[page%sumsPerBlock*crc32.Size:], sum)
	s.dirty[page/sumsPerBlock] = block
	return nil
}

// saveHeader makes a header durable, and creates the file if necessary.
func (s *sumsFile) saveHeader(h header) error {
	if s.file == nil {
		file, err := s.fs.Create(s.path)
		if err != nil {
			return err
		}
		s.mu.Lock()
		s.file = file
		s.mu.Unlock()
	}
	if _, err := s.file.WriteAt(h.encode(), 0); err != nil {
		return err
	}
	if err := s.file.SyncData(); err != nil || s.durable {
		return err
	}
	err := s.fs.SyncDir(filepath.Dir(s.path))
	s.durable = err == nil
	return err
}

// save makes a header and all checksums durable. After a failure, the next call writes all of them again.
func (s *sumsFile) save(h header) (err error) {
	if s.durable {
		_, err = s.file.WriteAt(h.encode(), 0)
	} else {
		err = s.saveHeader(h)
	}
	if err != nil {
		return err
	}
	for _, number := range slices.Sorted(maps.Keys(s.dirty)) {
		if _, err := s.file.WriteAt(s.dirty[number], (number+1)*blockBytes); err != nil {
			return err
		}
	}
	if err := s.file.SyncData(); err != nil {
		return err
	}
	clear(s.dirty)
	return nil
}

func (s *sumsFile) close() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}
