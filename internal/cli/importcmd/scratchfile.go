package importcmd

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"sync"
)

// The sizes up to which a copy of the input and a tally stay in memory.
const (
	spoolMemory = 4 << 20
	tallyMemory = 32 << 20
)

// scratchFile is temporary storage that moves from memory to a file when it outgrows a limit.
type scratchFile struct {
	limit int

	mu     sync.Mutex
	memory []byte
	file   *os.File
	closed bool
}

// ReadAt implements io.ReaderAt.
func (s *scratchFile) ReadAt(p []byte, offset int64) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil {
		return s.file.ReadAt(p, offset)
	}
	return bytes.NewReader(s.memory).ReadAt(p, offset)
}

// WriteAt implements io.WriterAt.
func (s *scratchFile) WriteAt(p []byte, offset int64) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	end := offset + int64(len(p))
	switch {
	case s.closed:
		return 0, os.ErrClosed
	case s.file == nil && end <= int64(s.limit):
		s.memory = append(s.memory, make([]byte, max(0, int(end)-len(s.memory)))...)
		return copy(s.memory[offset:], p), nil
	case s.file == nil:
		if err := s.spill(); err != nil {
			return 0, fmt.Errorf("create a temporary file (set TMPDIR to use another directory): %w", err)
		}
	}
	return s.file.WriteAt(p, offset)
}

// spill moves the contents to a file.
func (s *scratchFile) spill() error {
	f, err := os.CreateTemp("", "gesta-import-")
	if err != nil {
		return err
	}
	_ = os.Remove(f.Name()) // so that a killed process leaves no data; Windows refuses, and close removes the file there
	if _, err := f.Write(s.memory); err != nil {
		return errors.Join(err, f.Close())
	}
	s.file, s.memory = f, nil
	return nil
}

// close discards the contents.
func (s *scratchFile) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.file != nil && !s.closed {
		s.file.Close()
		_ = os.Remove(s.file.Name())
	}
	s.closed = true
}
