package seglog

import (
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// salvage rewrites the last segment up to the corruption. It needs a new header, because the old one may record the
// corrupt data as durable or the file as longer. A crash leaves either the old or the new file.
func (l *Log) salvage(sc *scan) (*Truncation, error) {
	cut := &Truncation{File: sc.tail.file.path, Offset: sc.tail.end, Bytes: max(sc.dataEnd, sc.recordedSize) - sc.tail.end, Reason: sc.stop.reason}
	var err error
	if cut.HighestIndex, err = sc.maxPossibleIndex(); err != nil {
		return nil, err
	}
	l.raiseMaxLostIndex(cut.HighestIndex)
	seg := l.state.Load().active
	t, err := l.rewrite(seg, seg.last+1)
	if err != nil {
		return nil, err
	}
	if err := l.installRewritten(nil, t); err != nil {
		_ = t.file.release()
		return nil, err
	}
	l.publishState(newState(l.state.Load().full, t.view()), t.tail)
	if err := seg.file.release(); err != nil {
		return nil, errs.New(errs.Unavailable, "seglog: close %s: %w", seg.file.path, err)
	}
	if l.o.Listener.TailTruncated != nil {
		l.o.Listener.TailTruncated(*cut)
	}
	return cut, nil
}

// maxPossibleIndex returns an upper bound for the indexes after the valid batches. It uses the batch headers that are
// still readable, and counts one entry for each entry header that would fit in the rest.
func (s *scan) maxPossibleIndex() (uint64, error) {
	s.w = new(readBuffer)
	defer func() { s.w = nil }()
	index, end := s.tail.last, s.tail.end
	for {
		at := s.validHeaderAfter(end)
		if at == 0 {
			break
		}
		b, err := s.tail.file.read(make([]byte, batchHeader), at)
		if err != nil {
			return 0, err
		}
		h, _ := decodeBatch(b, &s.tail.head, at)
		index, end = max(index, h.first+uint64(h.count)-1), at
		if next := at + batchHeader + int64(h.length); next <= s.dataEnd {
			end = next - 8 // the next header may follow immediately
		}
	}
	if after := max(s.dataEnd, s.minWrittenEnd()) - end; after > batchHeader {
		index += uint64(after / EntryHeader)
	}
	return index, s.failed
}

// minWrittenEnd returns how far the file was written according to its headers, even if that data is gone.
func (s *scan) minWrittenEnd() int64 {
	if s.length < s.recordedSize {
		return s.recordedSize
	}
	return s.tail.head.durableEnd
}

// HighestIndex returns the highest index that a log which does not open can have held, based on its files. It cannot
// detect that the last file is missing entirely. It returns errs.Corrupt if there are no files.
func HighestIndex(o Options) (uint64, error) {
	if err := o.normalize(); err != nil {
		return 0, err
	}
	names, err := listSegments(&o)
	if err != nil {
		return 0, err
	}
	if len(names) == 0 {
		return 0, corrupt(o.Dir, 0, "log is missing")
	}
	highest := uint64(0)
	for _, name := range names {
		n, err := highestIn(&o, name)
		if err != nil {
			return 0, err
		}
		highest = max(highest, n)
	}
	return highest, nil
}

// highestIn returns the highest index that one segment can have held. If the header is corrupt, only the file size
// gives a bound.
func highestIn(o *Options, name string) (uint64, error) {
	f, err := openSegmentFile(o, name)
	if f == nil {
		return 0, err
	}
	defer func() { _ = f.file.release() }()
	if err == nil && f.file.packedBytes > 0 { // a scan cannot continue after a corrupt frame
		var foot *footer
		if foot, err = loadFooter(f.file, &f.head, f.seal); err == nil {
			return foot.last, nil
		}
	}
	if errs.CodeOf(err) == errs.Corrupt {
		first, _ := parseName(name)
		size, err := f.file.f.Size()
		if err != nil {
			return 0, errs.New(errs.Unavailable, "seglog: cannot get the size of %s: %w", filepath.Join(o.Dir, name), err)
		}
		return first + uint64(size)/EntryHeader, nil
	}
	if err != nil {
		return 0, err
	}
	sc := newScan(f.file, name, f.head, new(readBuffer))
	if err := sc.run(); err != nil || sc.stop == nil {
		return sc.tail.last, err
	}
	return sc.maxPossibleIndex()
}
