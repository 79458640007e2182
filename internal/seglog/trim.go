package seglog

import (
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Trim removes the segments whose last entry is below before, except the last segment. The new first index is durable
// before any file is removed, so that a lost segment is never mistaken for a trimmed one.
func (l *Log) Trim(before uint64) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	l.sealing.Lock()
	defer l.sealing.Unlock()
	s := l.state.Load()
	n := 0
	for n < len(s.full) && s.full[n].last < before {
		n++
	}
	if n == 0 {
		return nil
	}
	rest := s.all()[n:]
	l.logFirst = rest[0].head.first
	if err := l.write(batchTrim, nil, nil, l.tail.commit, l.logFirst); err != nil {
		l.logFirst = s.first()
		return err
	}
	l.dropFirst(n)
	return l.removeAll(s.full[:n])
}

// removeAll removes files that are no longer visible to readers. After a crash, Open removes the rest.
func (l *Log) removeAll(removed []*segment) error {
	for _, s := range removed {
		_ = s.file.release()
		if err := l.o.FS.Remove(s.file.path); err != nil {
			return errs.New(errs.Unavailable, "seglog: remove trimmed segment %s: %w; retrying at the next open", s.file.path, err)
		}
	}
	if err := l.o.FS.SyncDir(l.o.Dir); err != nil {
		return l.poison("sync the directory", err)
	}
	return nil
}
