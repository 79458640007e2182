package pages

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"math"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// The layout of the WAL; see https://sqlite.org/fileformat.html#the_write_ahead_log.
const (
	logMagic       = 0x377f0682 // the lowest bit is set if the checksums read big-endian words
	logSaltAt      = 16
	logChecksumAt  = 24
	logHeaderBytes = 32

	frameCommitAt    = 4 // the number of pages after a commit, or 0 in its earlier frames
	frameSaltAt      = 8
	frameChecksumAt  = 16
	frameHeaderBytes = 24
	frameBytes       = frameHeaderBytes + PageBytes
)

func frameOffset(frame int64) int64 { return logHeaderBytes + frame*frameBytes }

func frameAt(offset int64) int64 { return (offset - logHeaderBytes) / frameBytes }

func endsCommit(frame []byte) bool { return binary.BigEndian.Uint32(frame[frameCommitAt:]) != 0 }

func (l *Layer) logPath() string { return l.path + "-wal" }

// logState describes the WAL. It is zero if that is empty.
type logState struct {
	salt      uint64
	sums      []uint32 // the checksum of the page in each frame
	committed int64    // the number of frames up to the last commit
}

// logChecksum is SQLite's running checksum of the WAL.
type logChecksum struct {
	order  binary.ByteOrder
	s0, s1 uint32
}

func (c *logChecksum) add(data []byte) {
	for ; len(data) > 0; data = data[8:] {
		c.s0 += c.order.Uint32(data) + c.s1
		c.s1 += c.order.Uint32(data[4:]) + c.s0
	}
}

func (c *logChecksum) equals(stored []byte) bool {
	return c.s0 == binary.BigEndian.Uint32(stored) && c.s1 == binary.BigEndian.Uint32(stored[4:])
}

// readLog describes the frames of a WAL that SQLite's recovery accepts.
func readLog(disk vfs.FS, path string) (log logState, err error) {
	file, err := disk.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return log, nil
	} else if err != nil {
		return log, err
	}
	defer file.Close()
	r := bufio.NewReaderSize(io.NewSectionReader(file, 0, math.MaxInt64), 16*frameBytes)
	header := make([]byte, logHeaderBytes)
	if _, err := io.ReadFull(r, header); err != nil || isZero(header) {
		return log, ignoreEOF(err)
	}
	magic := binary.BigEndian.Uint32(header)
	running := logChecksum{order: binary.LittleEndian}
	if magic&1 != 0 {
		running.order = binary.BigEndian
	}
	running.add(header[:logChecksumAt])
	if magic&^1 != logMagic || !running.equals(header[logChecksumAt:]) {
		return log, &Corruption{File: path, Problem: "the header does not match its checksum"}
	}
	log.salt = binary.BigEndian.Uint64(header[logSaltAt:])
	frame := make([]byte, frameBytes)
	for {
		if _, err := io.ReadFull(r, frame); err != nil {
			return log, ignoreEOF(err)
		}
		running.add(frame[:frameSaltAt])
		running.add(frame[frameHeaderBytes:])
		if binary.BigEndian.Uint64(frame[frameSaltAt:]) != log.salt || !running.equals(frame[frameChecksumAt:]) {
			return log, nil
		}
		log.sums = append(log.sums, checksum(frame[frameHeaderBytes:]))
		if endsCommit(frame) {
			log.committed = int64(len(log.sums))
		}
	}
}

func ignoreEOF(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil
	}
	return err
}

// UncopiedBytes returns the size of the commits in the WAL that no checkpoint has copied to the database.
func (l *Layer) UncopiedBytes() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	frames := l.log.committed
	if l.header.CopiedSalt == l.log.salt {
		frames -= l.header.CopiedFrames
	}
	return frames * frameBytes
}

// Log returns a file that verifies the reads of the WAL. It never alters a frame, which SQLite has checksummed already.
func (c *Conn) Log(f File) File { return logFile{f, c} }

type logFile struct {
	File
	*Conn
}

func (f logFile) ReadAt(data []byte, offset int64) (int, error) {
	if len(data) < PageBytes {
		return f.File.ReadAt(data, offset)
	}
	if f.readCached(data, offset) {
		return len(data), nil
	}
	if err := f.readFrame(data, offset); err != nil {
		return 0, err
	}
	f.lastFrame = frameAt(offset) + 1
	return len(data), nil
}

// readFrame reads and verifies a frame, or only its page.
func (f logFile) readFrame(data []byte, offset int64) error {
	l := f.layer
	l.reads.Add(1)
	if err := readPadded(f.File, data, offset); err != nil {
		return err
	}
	frame := frameAt(offset)
	sum := checksum(data[len(data)-PageBytes:])
	intact := len(data) == frameBytes // recovery reads one frame beyond the valid ones, and rejects it
	l.mu.Lock()
	if frame < int64(len(l.log.sums)) {
		intact = sum == l.log.sums[frame]
	}
	l.mu.Unlock()
	if !intact {
		return l.reportCorruption(l.logPath(), frameOffset(frame), "a frame does not match its checksum")
	}
	return nil
}

// WriteAt writes the header of the WAL, the header of a frame, or the page of a frame.
func (f logFile) WriteAt(data []byte, offset int64) (int, error) {
	l := f.layer
	if offset == 0 {
		if err := l.beginLog(binary.BigEndian.Uint64(data[logSaltAt:])); err != nil {
			return 0, err
		}
	}
	frame := frameAt(offset)
	n, err := f.File.WriteAt(data, offset)
	l.dropFrame(frame)
	if err != nil {
		return n, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case len(data) == frameHeaderBytes && endsCommit(data):
		l.log.committed = frame + 1
	case len(data) == PageBytes:
		l.writes.Add(1)
		for int64(len(l.log.sums)) <= frame {
			l.log.sums = append(l.log.sums, 0)
		}
		l.log.sums[frame] = checksum(data)
	}
	return n, nil
}

// beginLog records that the WAL is about to be reused with a new salt.
func (l *Layer) beginLog(salt uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	l.log = logState{salt: salt}
	l.header.Salt = salt
	l.mu.Unlock()
	l.dropFrames()
	return l.sums.saveHeader(l.header)
}

// Truncate also syncs a WAL that it empties, so that a power failure cannot bring erased data back.
func (f logFile) Truncate(size int64) error {
	defer f.layer.dropFrames()
	if err := f.File.Truncate(size); err != nil || size > 0 {
		return err
	}
	return f.SyncData()
}
