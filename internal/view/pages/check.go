package pages

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// Report is the result of Check.
type Report struct {
	// Corruption describes the first corruption, or is nil.
	Corruption *Corruption
	// Torn is set if the WAL has a commit that recovery will discard, which is normal after a power failure.
	Torn *Corruption
	// Unchecked is set if the database has no checksums, so that a node will replace it.
	Unchecked bool
}

// Check verifies a database that no connection has open. It modifies nothing.
func Check(disk vfs.FS, path string) (r Report, err error) {
	if _, err := disk.Stat(path + "-journal"); err == nil { // its creation was interrupted, so it has no data
		return r, nil
	}
	l, err := Open(disk, path)
	if errors.Is(err, ErrNoChecksums) {
		return Report{Unchecked: true}, nil
	}
	if err == nil {
		defer l.Close()
		err = l.check(&r)
	}
	if errors.As(err, &r.Corruption) {
		return r, nil
	}
	return r, err
}

func (l *Layer) check(r *Report) error {
	replaced, err := l.checkLog(r)
	if err != nil {
		return err
	}
	count, err := l.pageCount()
	if err != nil {
		return err
	}
	database, err := l.sums.fs.Open(l.path)
	if err != nil {
		return err
	}
	defer database.Close()
	data := l.buffer[:]
	var first, corrupt int64
	for page := int64(0); ; page++ {
		sum, err := l.sums.get(page)
		if err != nil {
			return err
		}
		if page >= count && sum == 0 { // a page beyond the end that has a checksum was lost
			break
		}
		intact, err := l.readPage(database, data, page)
		if err != nil {
			return err
		}
		if intact || replaced[page] || page == lockPage {
			continue
		}
		if corrupt == 0 {
			first = page
		}
		corrupt++
	}
	if corrupt == 0 {
		return nil
	}
	problem := "a page does not match its checksum in " + filepath.Base(l.sums.path)
	return &Corruption{l.path, first * PageBytes, fmt.Sprintf("%s (%d in all)", problem, corrupt)}
}

// checkLog sets r.Torn, and returns the pages that SQLite reads from the WAL instead of the database.
func (l *Layer) checkLog(r *Report) (map[int64]bool, error) {
	file, err := l.sums.fs.Open(l.logPath())
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer file.Close()
	replaced := map[int64]bool{}
	header := make([]byte, frameHeaderBytes)
	for frame := int64(0); ; frame++ {
		if _, err := file.ReadAt(header, frameOffset(frame)); err != nil {
			return replaced, ignoreEOF(err)
		}
		if frame < l.log.committed {
			replaced[int64(binary.BigEndian.Uint32(header))-1] = true
		} else if endsCommit(header) && binary.BigEndian.Uint64(header[frameSaltAt:]) == l.log.salt {
			r.Torn = &Corruption{l.logPath(), frameOffset(int64(len(l.log.sums))), "an unsynced frame is invalid"}
		}
	}
}
