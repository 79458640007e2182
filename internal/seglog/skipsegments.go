package seglog

import (
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// skipBeforeStart drops the names of the segments before Options.StartSegment.
func (o *Options) skipBeforeStart(names []string) ([]string, error) {
	for len(names) > 0 {
		if first, _ := parseName(names[0]); first >= o.StartSegment {
			return names, nil
		}
		names = names[1:]
	}
	if o.StartSegment > 0 {
		return nil, corrupt(filepath.Join(o.Dir, segmentName(o.StartSegment)), 0, "file is missing")
	}
	return names, nil
}

// DropSkipped removes the segments that Open skipped because of Options.StartSegment, and durably records the new first
// index. It removes the files first, because a corrupt one would fail the next Open. A crash in between leaves a gap
// that is detected again; see Gaps.
func (l *Log) DropSkipped() error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	names, err := listSegments(&l.o)
	if err != nil {
		return err
	}
	first := l.state.Load().first()
	for _, name := range names {
		if at, _ := parseName(name); at >= first {
			break
		}
		if err := l.o.FS.Remove(filepath.Join(l.o.Dir, name)); err != nil {
			return errs.New(errs.Unavailable, "seglog: remove expired segment %s: %w", name, err)
		}
	}
	if err := syncDirs(&l.o, l.o.Dir); err != nil {
		return err
	}
	l.logFirst = max(l.logFirst, first)
	return l.write(batchTrim, nil, nil, l.tail.commit, l.logFirst)
}
