package shard

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/replica"
)

// ErrActiveSegmentMissing means that a replica writes to a file that a restart would not find.
var ErrActiveSegmentMissing = errors.New("the segment that receives new events is missing")

// CheckFiles returns an error if a file of the log is missing, and schedules the repair of missing sealed segments. It
// only lists the directory.
func (b *Scrubber) CheckFiles() error {
	segments := b.s.Segments()
	if len(segments) == 0 { // the shard has been closed
		return nil
	}
	names, err := b.o.FS.List(b.o.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	var missing error
	for i, s := range slices.Backward(segments) {
		if _, found := slices.BinarySearch(names, s.Name); found || !b.isNeeded(s) {
			continue
		}
		file := filepath.Join(b.o.Dir, s.Name)
		if i == len(segments)-1 {
			return fmt.Errorf("%s: %w", file, ErrActiveSegmentMissing)
		}
		missing = errs.New(errs.Corrupt, "%s is missing", file).With("file", file)
		if s.Sealed {
			b.Suspect(missing)
		}
	}
	if missing != nil {
		return missing
	}
	return replica.CheckFiles(b.o.FS, b.o.Dir)
}
