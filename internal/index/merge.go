package index

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// mergeWidth is how many tables of similar size are merged into one. So there are at most 3 of each size, and what
	// a segment holds is written log₄ n times in a log of n segments.
	mergeWidth = 4
	// mergeAtOnce bounds how many are, where an index without merged tables catches up: each is read through a buffer.
	mergeAtOnce = 16
	mergedExt   = ".merged"
	mergedTmp   = mergedExt + ".tmp"
)

// mergeJob is what to merge: segments that are in no merged table yet, or merged tables.
type mergeJob struct {
	from     int // of the first segment among the ingested ones
	segments []*segment
	at       int // of the first table among the merged ones
	tables   []*merged
	lost     int // of the first one's segments
	front    uint64
}

// toMerge returns the next job; false when there is none. Segments come first: until they are merged, each has to be
// asked.
func (v *view) toMerge(width int) (mergeJob, bool) {
	next := v.sealed[v.covered:]
	inMemory := func(s *segment) bool { return v.table(s.Segment) != nil }
	if len(next) >= width && !slices.ContainsFunc(next[:width], inMemory) {
		return mergeJob{from: v.covered, segments: next[:width], at: len(v.merged)}, true
	}
	job := mergeJob{lost: v.lost, front: v.front}
	for ; job.at < len(v.merged); job.at++ {
		if job.tables = similar(v.merged[job.at:]); len(job.tables) >= width {
			n := 0
			for i := range job.tables {
				n += v.under(job.at + i)
			}
			job.segments = v.sealed[job.from : job.from+n]
			return job, true
		}
		job.from += v.under(job.at)
		job.lost = 0
	}
	return mergeJob{}, false
}

// similar returns the first tables as far as their sizes are similar. When most streams are in each of them, a table
// over many segments is hardly larger than one over a few.
func similar(tables []*merged) []*merged {
	least, most := tables[0].size, tables[0].size
	for i, m := range tables {
		if least, most = min(m.size, least), max(m.size, most); most > 2*least || i == mergeAtOnce {
			return tables[:i]
		}
	}
	return tables
}

// Merge merges some tables into a larger one, and reports whether there was anything to do: then there may be more. It
// runs beside everything else, one at a time; it ends early when stop is closed. Without it the index answers the same,
// the slower the longer the log is.
//
// It fails with NoSpace when the disk has no room for it, and with Corrupt when what it reads is damaged.
func (ix *Index) Merge(stop <-chan struct{}) (bool, error) {
	ix.saveMarks(marksAfter)
	if ix.dropWorn() {
		if err := ix.fitFilters(); err != nil {
			return false, err
		}
	}
	job, ok := ix.view.Load().toMerge(ix.width)
	if !ok || ix.damaged.Load() {
		return false, nil
	}
	path := ix.fs.PathJoin(ix.o.Dir, fmt.Sprintf("%020d-%d%s", job.segments[0].Segment, len(job.segments), mergedExt))
	if err := ix.checkSpace(job); err != nil {
		return false, err
	}
	if err := ix.writeMerged(stop, path, job); errors.Is(err, errStopped) {
		return false, nil
	} else if err != nil {
		return false, coded(fmt.Errorf("merge index tables into %s: %w", path, err))
	}
	m, err := openMerged(ix.fs, path)
	if err != nil {
		return false, fmt.Errorf("open merged index table %s: %w", path, err)
	}
	if !ix.install(m, job) {
		return true, errors.Join(m.file.Close(), ix.fs.Remove(path))
	}
	for _, old := range job.tables {
		_ = ix.fs.Remove(old.path) // whoever reads it has it open; if it stays, the next Open removes it
	}
	return true, ix.fitFilters()
}

// dropWorn gives up the merged tables from the first on of which half of the segments were compacted since: by now they name many segments in which a stream
// no longer is. They are made anew.
func (ix *Index) dropWorn() bool {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	v := ix.view.Load()
	for i, worn := range v.worn {
		if worn > 0 && 2*worn >= v.under(i) {
			for _, m := range v.merged[i:] {
				_ = ix.fs.Remove(m.path) // as of those that were merged further
			}
			ix.view.Store(v.changed(v.sealed, v.active, v.merged[:i:i]))
			return true
		}
	}
	return false
}

// checkSpace refuses to fill the disk.
func (ix *Index) checkSpace(job mergeJob) error {
	need := uint64(spareBytes)
	for _, m := range job.tables {
		need += uint64(m.size)
	}
	if len(job.tables) == 0 {
		for _, s := range job.segments {
			need += s.streams * mergedStreamBytes
		}
	}
	du, err := ix.fs.GetDiskUsage(ix.o.Dir)
	if err == nil && du.AvailBytes < need {
		return errs.New(errs.NoSpace, "only %d bytes are free on the disk of %s, but merging index tables requires %d; free space so that the merge can be retried", du.AvailBytes, ix.o.Dir, need)
	}
	return nil
}

// install puts a merged table in the place of what it was made of, unless that has been replaced meanwhile.
func (ix *Index) install(m *merged, job mergeJob) bool {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	v := ix.view.Load()
	end := job.at + len(job.tables)
	if end > len(v.merged) || job.from+len(job.segments) > len(v.sealed) || !slices.Equal(v.merged[job.at:end], job.tables) ||
		!slices.Equal(v.sealed[job.from:job.from+len(job.segments)], job.segments) {
		return false
	}
	if len(job.tables) == 0 && v.covered != job.from {
		return false
	}
	ix.view.Store(v.changed(v.sealed, v.active, slices.Concat(v.merged[:job.at], []*merged{m}, v.merged[end:])))
	return true
}

// findMerged opens the merged tables that cover the ingested segments from the first on, the widest of each, and
// removes the others: what was merged further before a crash, what never got whole, and what belongs to segments that
// are no longer the same.
func (ix *Index) findMerged(sealed []*segment) ([]*merged, error) {
	names, err := ix.fs.List(ix.o.Dir)
	if err != nil {
		return nil, err
	}
	var all, found []*merged
	var useless []string
	for _, name := range names {
		path := ix.fs.PathJoin(ix.o.Dir, name)
		if strings.HasSuffix(name, mergedTmp) {
			useless = append(useless, path)
		}
		if !strings.HasSuffix(name, mergedExt) {
			continue
		}
		if m, err := openMerged(ix.fs, path); err == nil {
			all = append(all, m)
		} else if errors.Is(err, errNotMerged) {
			useless = append(useless, path)
		} else {
			return nil, err
		}
	}
	for rest := sealed; len(rest) > 0; {
		var best *merged
		most := 0
		for _, m := range all {
			lost := 0
			if len(found) == 0 {
				lost = m.before(rest[0].Segment)
			}
			if m.matches(rest, lost) && len(m.covers)-lost > most {
				best, most = m, len(m.covers)-lost
			}
		}
		if best == nil {
			break
		}
		found, rest = append(found, best), rest[most:]
	}
	for _, m := range all {
		if !slices.Contains(found, m) {
			_ = m.file.Close()
			useless = append(useless, m.path)
		}
	}
	if ix.o.ReadOnly {
		return found, nil
	}
	for _, path := range useless {
		if err := ix.fs.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return found, nil
}
