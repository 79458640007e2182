package meta

import (
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Verify checks a closed meta directory. It returns the number of topics and the corruption found in the log. The error
// reports a corrupt snapshot, missing or invalid entries, or an unreadable directory.
func Verify(fsys vfs.FS, dir string) (topics int, corruptions []seglog.Corruption, err error) {
	s, loadErr := loadSnapshot(fsys, dir)
	if loadErr != nil {
		s = newState() // still verify the log
	}
	c := &catalog{}
	c.setState(s)
	last := s.Index
	report, err := seglog.Verify(seglog.Options{FS: fsys, Dir: dir, Shard: group, SegmentBytes: segmentBytes}, func(e seglog.Entry, _ string, _ int64) error {
		// Nothing can be applied after a gap, which is already reported as corruption.
		if loadErr != nil || e.Index > last+1 {
			return nil
		}
		last = max(last, e.Index)
		_, err := c.applyEntry(e)
		return err
	})
	if loadErr != nil {
		err = loadErr
	} else if err == nil && len(report.Segments) == 0 && len(report.Corruptions) == 0 {
		err = errs.New(errs.Corrupt, "%s contains no meta log segments; %w", dir, replica.ErrLostState).With("file", dir).With("offset", "0")
	} else if err == nil && report.First > s.Index+1 {
		err = errMissingEntries(dir, report.First, s.Index)
	}
	return c.TopicCount(), report.Corruptions, err
}
