package pages

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

const (
	// PageBytes is the size of a page.
	PageBytes = 4096
	// databaseHeaderBytes is the part of the first page that SQLite also reads separately, as a hint.
	databaseHeaderBytes = 100
	// lockPage has the bytes that SQLite locks. It is never written, and Windows refuses to read it.
	lockPage = (1 << 30) / PageBytes
)

// File is a database or its WAL.
type File interface {
	io.ReaderAt
	io.WriterAt
	SyncData() error
	Truncate(size int64) error
}

// ErrNoChecksums means that a database cannot be verified, because this layer has not written it.
var ErrNoChecksums = errors.New("the file has no checksums of this release")

// Corruption is the error for data that differs from what was written.
type Corruption struct {
	File    string
	Offset  int64
	Problem string
}

// Error names the file, the offset and the problem.
func (c *Corruption) Error() string {
	return fmt.Sprintf("%s is corrupt at byte %d: %s", c.File, c.Offset, c.Problem)
}

// Layer holds the checksums of one database, for all connections to it. It is safe for concurrent use.
type Layer struct {
	path       string
	corruption atomic.Pointer[Corruption]
	reads      atomic.Int64
	writes     atomic.Int64
	cache      atomic.Pointer[cache] // nil until SetCache

	// writing makes the change of a page and that of its checksum one step. It is locked before mu.
	writing  sync.Mutex
	sums     sumsFile
	unsynced bool // the database was written since its last sync
	buffer   [PageBytes]byte

	// mu is never held during I/O.
	mu     sync.Mutex
	header header // changed under both locks, so either suffices to read it
	log    logState
}

// Open returns the layer of a database, which need not exist. It reads only the WAL and a header, and writes nothing.
// It fails with ErrNoChecksums if the database has data, but no checksums.
func Open(disk vfs.FS, path string) (*Layer, error) {
	l := &Layer{path: path}
	l.sums = sumsFile{fs: disk, path: SumsPath(path), blocks: map[int64][]byte{}, dirty: map[int64][]byte{}}
	if err := l.load(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func (l *Layer) load() error {
	h, err := l.sums.open()
	if err != nil {
		return err
	}
	if l.log, err = readLog(l.sums.fs, l.logPath()); err != nil {
		return err
	}
	if l.log.salt == h.CopiedSalt && l.log.committed < h.CopiedFrames {
		return &Corruption{l.logPath(), frameOffset(int64(len(l.log.sums))), "a synced frame is invalid or missing"}
	}
	count, err := l.pageCount()
	if err != nil {
		return err
	}
	// Another program, such as the sqlite3 shell, has written such a WAL. Its pages have not been cleared or checksummed.
	hasForeignLog := l.log.committed > 0 && l.log.salt != h.Salt && l.log.salt != h.CopiedSalt
	if h == (header{}) && count > 0 || hasForeignLog {
		return ErrNoChecksums
	}
	h.Magic = sumsMagic
	h.Salt = l.log.salt
	l.header = h
	return nil
}

// pageCount returns the number of pages in the database file.
func (l *Layer) pageCount() (int64, error) {
	info, err := l.sums.fs.Stat(l.path)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	return (info.Size() + PageBytes - 1) / PageBytes, nil
}

// Close closes the file of the checksums, and stops using the memory of the cache.
func (l *Layer) Close() error {
	l.cache.Store(nil)
	return l.sums.close()
}

// Corruption returns the first corruption that any connection has found, or nil.
func (l *Layer) Corruption() error {
	if c := l.corruption.Load(); c != nil {
		return c
	}
	return nil
}

func (l *Layer) reportCorruption(file string, offset int64, problem string) error {
	c := &Corruption{file, offset, problem}
	l.corruption.CompareAndSwap(nil, c)
	return c
}

// Counts returns the numbers of pages that were read from and written to the database and its WAL.
func (l *Layer) Counts() (reads, writes int64) { return l.reads.Load(), l.writes.Load() }

// Conn wraps the files of one connection. It must be used by one goroutine at a time.
type Conn struct {
	layer    *Layer
	cache    *cache // nil unless the connection reads through it
	database File   // below the layer
	// lastFrame is the number, from 1, of the frame that was read last. A checkpoint writes that to the database next.
	lastFrame int64
}

// Connect returns the wrapper for a new connection.
func (l *Layer) Connect() *Conn { return &Conn{layer: l} }

// Database returns a file that verifies the reads of the database, and clears and checksums its writes.
func (c *Conn) Database(f File) File {
	c.database = f
	return databaseFile{f, c}
}

type databaseFile struct {
	File
	*Conn
}

func isPage(data []byte, offset int64) bool { return len(data) == PageBytes && offset%PageBytes == 0 }

func (f databaseFile) ReadAt(data []byte, offset int64) (int, error) {
	l := f.layer
	if offset+int64(len(data)) <= databaseHeaderBytes {
		return f.File.ReadAt(data, offset)
	}
	if !isPage(data, offset) {
		return 0, l.reportCorruption(l.path, 0, "the header has a wrong page size")
	}
	intact, err := l.readPage(f.File, data, offset/PageBytes)
	if err == nil && !intact { // a new connection reads one page unlocked, which a checkpoint may be writing
		l.writing.Lock()
		intact, err = l.readPage(f.File, data, offset/PageBytes)
		l.writing.Unlock()
	}
	if err != nil {
		return 0, err
	}
	if !intact {
		return 0, l.reportCorruption(l.path, offset, "a page does not match its checksum")
	}
	return len(data), nil
}

// readPage reads a page, and reports whether it matches its checksum.
func (l *Layer) readPage(database File, data []byte, page int64) (intact bool, err error) {
	l.reads.Add(1)
	if err := readPadded(database, data, page*PageBytes); err != nil {
		return false, err
	}
	sum, err := l.sums.get(page)
	return matches(data, sum), err
}

func (f databaseFile) WriteAt(data []byte, offset int64) (int, error) {
	l := f.layer
	if !isPage(data, offset) {
		return 0, l.reportCorruption(l.path, 0, "the header has a wrong page size")
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	if l.header.CopiedSalt != l.log.salt {
		l.header.CopiedSalt = l.log.salt
		l.header.CopiedFrames = 0
	}
	l.header.CopiedFrames = max(l.header.CopiedFrames, f.lastFrame)
	l.mu.Unlock()
	f.lastFrame = 0

	page := l.buffer[:]
	copy(page, data)
	if err := l.writeCleared(f.File, page, offset/PageBytes); err != nil {
		return 0, err
	}
	return len(data), nil
}

// writeCleared zeroes the unallocated space of a page, and writes it. Like the next two methods, it requires l.writing.
func (l *Layer) writeCleared(database File, data []byte, page int64) error {
	clear(unallocated(data))
	l.unsynced = true
	l.writes.Add(1)
	defer l.dropPage(page)
	if _, err := database.WriteAt(data, page*PageBytes); err != nil {
		return err
	}
	return l.record(data, page)
}

// record sets the checksum of a page.
func (l *Layer) record(data []byte, page int64) error {
	sum := checksum(data)
	if sum == zeroSum {
		l.mu.Lock()
		l.header.Zeroed++
		l.mu.Unlock()
	}
	return l.sums.set(page, sum)
}

// sync makes the database durable, and then its checksums.
func (l *Layer) sync(database File) error {
	if err := database.SyncData(); err != nil {
		return err
	}
	l.unsynced = false
	return l.sums.save(l.header)
}

func (f databaseFile) SyncData() error {
	f.layer.writing.Lock()
	defer f.layer.writing.Unlock()
	return f.layer.sync(f.File)
}

func (f databaseFile) Truncate(size int64) error {
	defer f.layer.dropPagesFrom(size / PageBytes)
	return f.File.Truncate(size)
}

// unallocated returns the space between the cell pointers and the cells of a b-tree page, or nil for another page.
// Other pages start with a page number, whose first byte is below 2. The first page holds only the schema.
func unallocated(page []byte) []byte {
	header := 8
	switch page[0] {
	case 0x02, 0x05: // interior
		header = 12
	case 0x0a, 0x0d: // leaf
	default:
		return nil
	}
	start := header + 2*int(binary.BigEndian.Uint16(page[3:]))
	end := int(binary.BigEndian.Uint16(page[5:]))
	if start > end || end > len(page) {
		return nil
	}
	return page[start:end]
}

func isZero(data []byte) bool { return bytes.Count(data, []byte{0}) == len(data) }

// readPadded fills data from a file, and with zeros beyond its end.
func readPadded(f io.ReaderAt, data []byte, offset int64) error {
	n, err := f.ReadAt(data, offset)
	if errors.Is(err, io.EOF) {
		clear(data[n:])
		return nil
	}
	return err
}
