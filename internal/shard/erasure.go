package shard

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/replica"
)

// An erasure is complete when no file of any replica contains its events. Each replica reports the last removal up to
// which its files contain nothing that must be erased. For each segment it must therefore know the oldest erasure that
// is still outstanding, which the segment's newest list alone does not show.

// erasingAfter returns the segments that await an erasure once the removal record r at entry is applied, each with the
// oldest removal for which it waits. before is the same list prior to r. Both are sorted by segment.
func erasingAfter(before []event.RemovalListRef, entry uint64, r *event.Removal) []event.RemovalListRef {
	after := slices.DeleteFunc(slices.Clone(before), func(l event.RemovalListRef) bool { return l.Segment < r.Entry })
	for i := range r.Lists {
		segment := r.Lists[i].Segment
		at, waits := slices.BinarySearchFunc(after, segment, func(l event.RemovalListRef, segment uint64) int { return cmp.Compare(l.Segment, segment) })
		if r.Lists[i].Erase && !r.Lists[i].Relisted && !waits {
			after = slices.Insert(after, at, event.RemovalListRef{Segment: segment, Removal: entry})
		}
	}
	return after
}

// awaitsErasure reports whether a segment's file still contains events that must be erased.
func (l *removalView) awaitsErasure(segment uint64) bool {
	_, waits := slices.BinarySearchFunc(l.erasing, segment, func(l event.RemovalListRef, segment uint64) int { return cmp.Compare(l.Segment, segment) })
	return waits
}

// erasedUpTo returns the highest entry index such that this replica's files reflect every erasure recorded up to it.
func (l *removalView) erasedUpTo() uint64 {
	upTo := max(l.at, 1)
	for _, waits := range l.erasing {
		upTo = min(upTo, waits.Removal-1)
	}
	return upTo
}

// LastRemoval returns the entry index of the newest applied removal record, or 0 if there is none.
func (s *store) LastRemoval() uint64 { return s.removed.load().at }

// ErasedUpTo returns an entry index such that this replica's files reflect every erasure recorded up to it. known is
// false while segments are being fetched, since stray copies of erased events may then exist. Rewriting or deleting
// segments cannot bring events back, so the previous result, if any, applies meanwhile.
func (s *store) ErasedUpTo() (entry uint64, known bool, err error) {
	if err := s.acquire(); err != nil {
		return 0, false, err
	}
	defer s.release()
	for _, name := range []string{incomingDir, repairDir} {
		if some, err := hasFiles(s.o.FS, s.o.Dir, name); some || err != nil {
			s.erased.Store(0)
			return 0, false, err
		}
	}
	rewriting := false
	if !s.packing.Load() { // a packed copy is gone before its original can change
		rewriting, err = hasFiles(s.o.FS, s.o.Dir, compactDir)
	}
	l := s.removed.load()
	if rewriting || err != nil || l.Entry > s.disk.Log.First() {
		entry = min(s.erased.Load(), l.erasedUpTo())
		return entry, entry > 0, err
	}
	s.erased.Store(l.erasedUpTo())
	return l.erasedUpTo(), true, nil
}

// hasFiles reports whether the subdirectory name of dir exists and is not empty.
func hasFiles(fsys vfs.FS, dir, name string) (bool, error) {
	names, err := fsys.List(filepath.Join(dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return len(names) > 0, diskError(err, dir)
}

// neededByFollower reports whether an active replica still needs entries up to the given one. Compacting them would
// force it to fetch files instead. It is always false on a follower.
func (k *maintainer) neededByFollower(entry uint64) bool {
	return slices.ContainsFunc(k.s.status.Load().Members, func(m replica.Member) bool { return m.Active && m.Match < entry })
}
