package seglog

import (
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Name returns the file name of the segment that starts at index first.
func Name(first uint64) string { return segmentName(first) }

// ParseName returns the first index in a segment's file name, or false for any other name.
func ParseName(name string) (first uint64, ok bool) { return parseName(name) }

// Describe describes a sealed segment using only its header page and footer. Possible errors are errs.Corrupt and
// errs.Unavailable.
func Describe(o Options, first uint64) (Segment, error) {
	f, s, err := openSealed(&o, segmentName(first))
	if err != nil {
		return Segment{}, err
	}
	return s.describe(), f.file.release()
}

// VerifySealed reads and verifies a whole sealed segment file in o.Dir, and describes it. The file can have any name,
// and may or may not belong to an open log. throttle, if not nil, is called with the number of bytes read and can abort
// the check with an error. A corrupt or unsealed segment is reported as errs.Corrupt.
func VerifySealed(o Options, first uint64, file string, throttle func(bytes int) error) (Segment, error) {
	return VisitSealed(o, first, file, func(e Entry) error {
		if throttle == nil {
			return nil
		}
		return throttle(int(entryBytes(len(e.Data))))
	})
}

// VisitSealed is like VerifySealed, but calls visit in order for each entry that compaction has not removed. The
// entry's data is valid during the call. An error from visit aborts the check.
func VisitSealed(o Options, first uint64, file string, visit func(Entry) error) (Segment, error) {
	f, err := openSegmentFileAs(&o, segmentName(first), file)
	if f != nil {
		defer func() { _ = f.file.release() }()
	}
	if err != nil {
		return Segment{}, err
	}
	if !f.sealed {
		return Segment{}, corrupt(f.file.path, sealOffset, "segment is not sealed")
	}
	c := &verifier{o: &o, files: []*segmentFile{f}, visit: func(e Entry, _ string, _ int64) error { return visit(e) }}
	if err := c.verifySegment(0, nil); err != nil {
		return Segment{}, err
	}
	if len(c.r.Corruptions) > 0 {
		d := c.r.Corruptions[0]
		return Segment{}, corrupt(d.File, d.Offset, "%s", d.Reason)
	}
	return c.r.Segments[0], nil
}

// ReadSealed reads one entry of a sealed segment without opening the log. Possible errors are errs.Corrupt,
// errs.NotFound and errs.Unavailable.
func ReadSealed(o Options, first, index uint64) (Entry, error) {
	f, s, err := openSealed(&o, segmentName(first))
	if err != nil {
		return Entry{}, err
	}
	defer func() { _ = f.file.release() }()
	if index < first || index > s.last {
		return Entry{}, errs.New(errs.NotFound, "seglog: entry %d is not in %s", index, s.name)
	}
	return new(segmentSet).entryOf(s, new(readBuffer), index, 0)
}

// IntactPrefix returns the end of the last intact batch in a sealed segment file that is incomplete or was corrupted in
// transit. It returns 0 if the header page is not intact.
func IntactPrefix(o Options, first uint64, file string) (int64, error) {
	f, err := openSegmentFileAs(&o, segmentName(first), file)
	if f == nil {
		return 0, err
	}
	defer func() { _ = f.file.release() }()
	if errs.CodeOf(err) == errs.Corrupt || err == nil && !f.sealed {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	sc := newScan(f.file, f.name, f.head, new(readBuffer))
	sc.length = min(sc.length, f.seal.footer)
	for sc.failed == nil && sc.stop == nil && sc.batch() {
	}
	return sc.tail.end, sc.failed
}

// HeaderBytes is the length of the prefix that uniquely identifies a segment file, because it contains a random salt.
const HeaderBytes = pageBytes

// FileSize returns the size of a sealed segment file, given its first HeaderBytes. Possible errors are errs.Corrupt and
// errs.Unsupported.
func FileSize(o Options, first uint64, page []byte) (int64, error) {
	f := &segmentFile{name: segmentName(first), file: newFile(nil, segmentName(first))}
	if err := f.decode(&o, page); err != nil {
		return 0, err
	}
	if !f.sealed {
		return 0, corrupt(f.name, sealOffset, "segment is not sealed")
	}
	return f.seal.size, nil
}

// Replace replaces a sealed segment with the file of the same name in directory from. That file must hold the same
// entries or a compaction of them, and the caller must have verified and synced it. Reads in progress finish with the
// old file. Replace may run concurrently with all other methods. It returns errs.Invalid if the file does not match the
// segment.
func (l *Log) Replace(first uint64, from string) error {
	l.sealing.Lock()
	defer l.sealing.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	old, err := l.sealedAt(first)
	if err != nil {
		return err
	}
	if err := l.checkReplacement(old, from); err != nil {
		return err
	}
	old.file.mayBePacked.Store(true)
	// keep it open, also on failure below, or a read could reopen the new file as the old one
	held, _ := old.file.acquire()
	if err := l.o.FS.Rename(filepath.Join(from, old.name), old.file.path); err != nil {
		if held {
			old.file.done()
		}
		return errs.New(errs.Unavailable, "seglog: replace %s: %w", old.file.path, err)
	}
	if err := l.o.FS.SyncDir(l.o.Dir); err != nil {
		return l.poison("sync the directory", err)
	}
	if err := l.o.FS.SyncDir(from); err != nil {
		return errs.New(errs.Unavailable, "seglog: sync %s: %w", from, err)
	}
	_, fresh, err := openSealed(&l.o, old.name)
	if err != nil {
		return err
	}
	l.replace(fresh)
	l.files.manage(fresh.file)
	if held {
		old.file.done()
	}
	_ = old.file.release()
	return nil
}

// checkReplacement checks that the file in directory from has the same entries as the segment that it replaces.
func (l *Log) checkReplacement(old *segment, from string) error {
	o := l.o
	o.Dir = from
	f, fresh, err := openSealed(&o, old.name)
	if err != nil {
		return err
	}
	defer func() { _ = f.file.release() }()
	if fresh.last != old.last || fresh.lastTerm() != old.lastTerm() || fresh.head.generation == old.head.generation && fresh.foot.digest != old.foot.digest {
		return errs.New(errs.Invalid, "seglog: %s does not contain the same entries as %s", f.file.path, old.file.path)
	}
	return nil
}

// openSealed opens a sealed segment file and reads its header page and footer.
func openSealed(o *Options, name string) (*segmentFile, *segment, error) {
	f, err := openSegmentFile(o, name)
	if err == nil && !f.sealed {
		err = corrupt(f.file.path, sealOffset, "segment is not sealed")
	}
	var foot *footer
	if err == nil {
		foot, err = loadFooter(f.file, &f.head, f.seal)
	}
	if err != nil {
		if f != nil {
			_ = f.file.release()
		}
		return nil, nil, err
	}
	return f, f.sealedView(foot), nil
}
