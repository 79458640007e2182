package shard

import (
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/replica"
	"github.com/gesta-db/gesta/internal/seglog"
)

// A log starts with its settings until its beginning is trimmed. From then on, the newest removal record carries the
// settings and describes everything that was removed. The summaries of the index tables locate that record, and
// segments without a table are scanned.

// settingsOf reads a shard's settings. A new shard has none yet.
func settingsOf(disk *replica.Disk, tables IndexFS, dir string) (event.Settings, error) {
	log := disk.Log
	if log.First() > 1 {
		r, _, err := newestRemoval(disk, tables, dir)
		if err == nil && r == nil {
			err = errs.New(errs.Corrupt, "%s starts at entry %d, but no removal record accounts for the earlier entries; %w", dir, log.First(), replica.ErrLostState).With("file", dir).With("offset", "0")
		}
		if err != nil {
			return event.Settings{}, err
		}
		return r.Settings, nil
	}
	for i := log.First(); i <= disk.LoadableIndex(); i++ {
		es, err := log.Entries(i, i+1, 1)
		if err != nil {
			return event.Settings{}, err
		}
		if es[0].Type != seglog.TypeRecords || len(es[0].Data) == 0 {
			continue
		}
		f := EntryDecoder{}
		if err := f.Decode(es[0]); err != nil || f.Settings == nil {
			return event.Settings{}, err
		}
		return *f.Settings, nil
	}
	return event.Settings{}, nil
}

// newestRemoval searches backward from the end of the log for the newest removal record, without using the index. It
// returns nil if there is none.
func newestRemoval(disk *replica.Disk, tables IndexFS, dir string) (r *event.Removal, entry uint64, err error) {
	segs := disk.Log.Segments()
	for i := len(segs) - 1; i >= 0 && r == nil && err == nil; i-- {
		s := segs[i]
		if s.Sealed {
			if m, err := index.ReadSummary(tables, s.First, IndexFile(dir, s.First)); err == nil && m.Generation == s.Generation {
				if m.Removal == 0 {
					continue
				}
				r, err = removalAt(disk.Log, m.Removal)
				return r, m.Removal, err
			}
		}
		r, entry, err = removalIn(disk, s)
	}
	return r, entry, err
}

// removalIn scans a segment for its newest removal record, and returns it with its entry index. It returns nil if there
// is none.
func removalIn(disk *replica.Disk, s seglog.Segment) (found *event.Removal, entry uint64, err error) {
	reader := disk.Log.NewReader(readAhead)
	for i := s.First; i <= min(s.Last, disk.LoadableIndex()); i++ {
		e, err := reader.Entry(i)
		if err != nil {
			return nil, 0, err
		}
		if r, err := removalOf(e); err != nil {
			return nil, 0, err
		} else if r != nil {
			found, entry = r, i
		}
	}
	return found, entry, nil
}

// removalAt reads the removal record at an entry index. It returns errs.Corrupt if the entry is something else.
func removalAt(log *seglog.Log, entry uint64) (*event.Removal, error) {
	es, err := log.Entries(entry, entry+1, 1)
	if err != nil {
		return nil, err
	}
	r, err := removalOf(es[0])
	if err == nil && r == nil {
		err = errs.New(errs.Corrupt, "log entry %d should be a removal record (a list of deleted events) but is not; stop the node and run gesta check", entry)
	}
	return r, err
}

// removalOf decodes an entry's removal record. It returns nil for any other entry.
func removalOf(e seglog.Entry) (*event.Removal, error) {
	if e.Type != seglog.TypeRecords {
		return nil, nil
	}
	w := seglog.WalkRecords(e.Data)
	if prelude := w.Next(); !prelude || !w.Next() || event.Kind(w.Kind()).Base() != event.KindRemoval {
		return nil, w.Err()
	}
	r, err := event.DecodeRemoval(w.Payload())
	return &r, err
}

// preludeOf decodes an entry's first record, which holds its term, first offset, event count and recorded time.
func preludeOf(e seglog.Entry) (event.Prelude, error) {
	w := seglog.WalkRecords(e.Data)
	if !w.Next() {
		return event.Prelude{}, errInconsistent(e, "does not begin with a header record")
	}
	return event.DecodePrelude(w.Payload())
}

// preludeFrom reads the first prelude at or after an entry, and reports whether there is one.
func preludeFrom(log *seglog.Log, entry uint64) (p event.Prelude, found bool, err error) {
	for i := entry; ; i++ {
		if i, err = log.NextRetained(i); err != nil || i > log.Last() {
			return p, false, err
		}
		es, err := log.Entries(i, i+1, 1)
		if err != nil {
			return p, false, err
		}
		if es[0].Type == seglog.TypeRecords && len(es[0].Data) > 0 {
			p, err = preludeOf(es[0])
			return p, err == nil, err
		}
	}
}

// removalInfoOf returns the generation and the original end (offset and time) of a compacted segment, whose remaining
// entries f has decoded. The segment's last events may have been removed, so its end offset comes from the next entry.
// That is at the latest its removal record, which may also be the segment's own last entry.
func removalInfoOf(log *seglog.Log, s seglog.Segment, f *EntryDecoder) (index.RemovalInfo, error) {
	removalInfo := index.RemovalInfo{Generation: s.Generation, EndOffset: f.LastOffset, EndTime: f.LastTime}
	p, found, err := preludeFrom(log, s.Last+1)
	if err != nil {
		return removalInfo, err
	}
	if found {
		removalInfo.EndOffset = p.FirstOffset - 1
		return removalInfo, nil
	}
	if s.Generation > s.Last {
		return removalInfo, errs.New(errs.Corrupt, "segment %s was compacted, but its removal record (entry %d) is missing from the log; stop the node and run gesta check", s.Name, s.Generation)
	}
	return removalInfo, nil
}

// loadRemovals determines which events are removed and which files still contain some of them.
func (l *loadedShard) loadRemovals() error {
	at := uint64(0)
	for _, m := range l.index.Ingested() {
		at = max(at, m.Removal)
	}
	at = max(at, l.index.ActiveRemoval())
	if at == 0 {
		return nil
	}
	log := l.disk.Log
	r, err := removalAt(log, at)
	if err != nil {
		return err
	}
	generations := map[uint64]uint64{}
	for _, s := range log.Segments() {
		generations[s.First] = s.Generation
	}
	due := map[uint64][]uint64{} // segments that still contain removed events, by removal record
	for _, l := range newestLists(at, r) {
		if generation, kept := generations[l.Segment]; kept && l.Segment >= r.Entry && generation < l.Removal {
			due[l.Removal] = append(due[l.Removal], l.Segment)
		}
	}
	all := *r
	all.Lists = nil
	for _, removal := range slices.Sorted(maps.Keys(due)) {
		from, err := removalAt(log, removal)
		if err != nil {
			return err
		}
		for _, list := range from.Lists {
			if _, is := slices.BinarySearch(due[removal], list.Segment); is {
				all.Lists = append(all.Lists, list)
			}
		}
	}
	l.removed.restore(at, &all, newestLists(at, r), l.oldestOutstanding(at, all.Lists, generations))
	if r.Entry > 0 {
		l.index.Drop(r.Entry, r.Offset)
	}
	return nil
}

// maxOutstandingScan limits the bytes that oldestOutstanding reads, because they delay the start.
const maxOutstandingScan = 256 << 20

// oldestOutstanding returns, for each list with events to erase, an entry such that its segment's file reflects all
// earlier erasures. A list repeats the earlier ones, so this needs the removal records up to the newest one, at last.
// If they cannot all be read, the entry is earlier than necessary.
func (l *loadedShard) oldestOutstanding(last uint64, lists []event.RemovalList, generations map[uint64]uint64) map[uint64]uint64 {
	oldest := map[uint64]uint64{}
	open := map[uint64]bool{}
	first := last + 1
	for i := range lists {
		if segment := lists[i].Segment; lists[i].Erase {
			open[segment] = true
			first = min(first, max(segment, generations[segment]+1))
		}
	}
	end := l.scanRemovals(first, last, func(entry uint64, r *event.Removal) bool {
		for i := range r.Lists {
			list := &r.Lists[i]
			if open[list.Segment] && list.Erase && !list.Relisted && entry > generations[list.Segment] {
				oldest[list.Segment] = entry
				delete(open, list.Segment)
			}
		}
		return len(open) > 0
	})
	for segment := range open {
		oldest[segment] = max(end, generations[segment]+1)
	}
	return oldest
}

// scanRemovals visits the removal records from first to last until visit returns false, a read fails, or it has read
// maxOutstandingScan bytes. It has visited all those before the entry that it returns.
func (l *loadedShard) scanRemovals(first, last uint64, visit func(entry uint64, r *event.Removal) bool) uint64 {
	reader := l.disk.Log.NewReader(readAhead)
	bytes := 0
	for _, s := range l.disk.Log.Segments() {
		end := min(s.Last, last)
		if summary, known := l.index.Summary(s.First); known {
			end = min(end, summary.Removal)
		}
		for i := max(s.First, first); i <= end; i++ {
			e, err := reader.Entry(i)
			bytes += len(e.Data)
			if err != nil || bytes > maxOutstandingScan {
				return i
			}
			r, err := removalOf(e)
			if err != nil || r != nil && !visit(i, r) {
				return i
			}
		}
	}
	return last + 1
}
