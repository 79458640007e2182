package index

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// mergeWidth is the number of tables of similar size that are merged into one. There are therefore at most 3 of
	// each size, and a segment's data is written log₄ n times in a log of n segments.
	mergeWidth = 4
	// maxMergeInputs limits the inputs of one merge when an index without merged tables catches up, because each needs
	// a read buffer.
	maxMergeInputs = 16
)

// mergeJob describes the inputs of a merge: either unmerged segments or merged tables.
type mergeJob struct {
	kind        mergedKind
	from        int // position of the first segment in view.sealed
	segments    []*segment
	at          int // position of the first table in its chain
	tables      []*mergedTable
	dropped     int    // dropped segments under the first table
	firstOffset uint64 // offset of the first retained event
}

// nextMerge returns the next merge job, or false if there is none.
func (ix *Index) nextMerge() (mergeJob, bool) {
	v := ix.view.Load()
	inMemory := func(s *segment) bool { return v.table(s.Segment) != nil }
	job, ok := v.toMerge(streamTables, ix.width, inMemory)
	if !ok && ix.wantsTags.Load() {
		job, ok = v.toMerge(tagTables, ix.width, func(s *segment) bool { return inMemory(s) || ix.needsRebuild(s) })
	}
	if !ok && ix.wantsPostings.Load() {
		// Every segment gets a posting table at once. Tables go first, which keeps their number small while catching up.
		if job, ok = v.tablesToMerge(postingTables, ix.width); !ok {
			job, ok = v.segmentsToMerge(postingTables, 1, inMemory)
		}
	}
	return job, ok
}

// request sets a flag that makes Merge maintain another kind of table.
func (ix *Index) request(wanted *atomic.Bool) {
	if wanted.Load() || wanted.Swap(true) {
		return
	}
	select {
	case ix.mergeRequested <- struct{}{}:
	default:
	}
}

// MergeRequested returns a channel that is signaled when reads have given Merge new work.
func (ix *Index) MergeRequested() <-chan struct{} { return ix.mergeRequested }

// toMerge returns the next merge job of a kind, or false if there is none. Unmerged segments have priority, because
// lookups must check each of them. mustWait reports whether a segment cannot be merged yet.
func (v *view) toMerge(kind mergedKind, width int, mustWait func(*segment) bool) (mergeJob, bool) {
	if job, ok := v.segmentsToMerge(kind, width, mustWait); ok {
		return job, true
	}
	return v.tablesToMerge(kind, width)
}

// segmentsToMerge returns the job that merges the next n unmerged segments, or false if they are not ready.
func (v *view) segmentsToMerge(kind mergedKind, n int, mustWait func(*segment) bool) (mergeJob, bool) {
	c := v.chain(kind)
	if next := v.sealed[c.covered:]; len(next) >= n && !slices.ContainsFunc(next[:n], mustWait) {
		return mergeJob{kind: kind, from: c.covered, segments: next[:n], at: len(c.merged)}, true
	}
	return mergeJob{}, false
}

// tablesToMerge returns the job that merges the first run of at least width similar tables, or false if there is none.
func (v *view) tablesToMerge(kind mergedKind, width int) (mergeJob, bool) {
	c := v.chain(kind)
	job := mergeJob{kind: kind, dropped: c.dropped, firstOffset: v.firstOffset}
	for ; job.at < len(c.merged); job.at++ {
		if job.tables = similarSizedPrefix(kind, c.merged[job.at:]); len(job.tables) >= width {
			n := 0
			for i := range job.tables {
				n += c.coveredCount(job.at + i)
			}
			job.segments = v.sealed[job.from : job.from+n]
			return job, true
		}
		job.from += c.coveredCount(job.at)
		job.dropped = 0
	}
	return mergeJob{}, false
}

// similarSizedPrefix returns the leading tables that have similar sizes. It goes by size rather than segment count: if
// most streams occur in every segment, a table over many segments is barely larger than one over a few.
// Posting tables are the exception, because they grow with their events.
func similarSizedPrefix(kind mergedKind, tables []*mergedTable) []*mergedTable {
	lowest, highest := int64(math.MaxInt64), int64(0)
	for i, m := range tables {
		size := m.size
		if kind == postingTables {
			size = int64(len(m.covers))
		}
		if lowest, highest = min(size, lowest), max(size, highest); highest > 2*lowest || i == maxMergeInputs {
			return tables[:i]
		}
	}
	return tables
}

// Merge performs one merge and reports whether it found work, in which case there may be more. It may run concurrently
// with other methods, but not with itself, and returns early when stop is closed. Merging does not affect results, but
// without it lookups get slower as the log grows. It calls advance, which may be nil, as it makes progress.
//
// It returns errs.NoSpace if the disk is too full and errs.Corrupt if an input is corrupt.
func (ix *Index) Merge(stop <-chan struct{}, advance func()) (bool, error) {
	ix.saveSummaries(summarySaveChanges)
	ix.dropOutdated(tagTables)
	ix.dropOutdated(postingTables)
	if ix.dropOutdated(streamTables) {
		if err := ix.rebalanceFilters(); err != nil {
			return false, err
		}
	}
	job, ok := ix.nextMerge()
	if !ok || ix.corrupt.Load() {
		return false, nil
	}
	path := ix.fs.PathJoin(ix.o.Dir, fmt.Sprintf("%020d-%d%s", job.segments[0].Segment, len(job.segments), job.kind))
	if err := ix.checkSpace(job); err != nil {
		return false, err
	}
	if err := ix.writeMerged(stop, advance, path, job); errors.Is(err, errStopped) {
		return false, nil
	} else if err != nil {
		return false, wrapNoSpace(fmt.Errorf("merge index tables into %s: %w", path, err))
	}
	m, err := openMerged(ix.fs, path)
	if err != nil {
		return false, fmt.Errorf("open merged index table %s: %w", path, err)
	}
	if !ix.install(m, job) {
		return true, errors.Join(m.file.Close(), ix.fs.Remove(path))
	}
	for _, old := range job.tables {
		_ = ix.fs.Remove(old.path) // readers have it open; if this fails, the next Open removes it
	}
	return true, ix.rebalanceFilters()
}

// dropOutdated discards the first merged table of a kind in which half of the segments have since been compacted, and
// all later ones. Such a table points to many segments that no longer contain the entry. Later merges rebuild them.
func (ix *Index) dropOutdated(kind mergedKind) bool {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	v := ix.view.Load()
	c := v.chain(kind)
	for i, outdated := range c.outdated {
		if outdated > 0 && 2*outdated >= c.coveredCount(i) {
			for _, m := range c.merged[i:] {
				_ = ix.fs.Remove(m.path) // best effort, as in Merge
			}
			ix.view.Store(v.withChain(kind, c.merged[:i:i]))
			return true
		}
	}
	return false
}

// checkSpace returns an error if the merge could fill the disk.
func (st *store) checkSpace(job mergeJob) error {
	need := uint64(minFreeBytes)
	if job.kind == postingTables {
		need += st.o.ReserveBytes
	}
	for _, m := range job.tables {
		need += uint64(m.size)
	}
	if len(job.tables) == 0 {
		for _, s := range job.segments {
			entries := s.streams
			if job.kind == tagTables {
				entries = s.terms
				need += min(s.terms*maxOffsetsBytes, s.Events*listedPostingBytes)
			}
			if need += entries * mergedStreamBytes; job.kind == postingTables {
				need += s.Events * listedPostingBytes
			}
		}
	}
	du, err := st.fs.GetDiskUsage(st.o.Dir)
	if err == nil && du.AvailBytes < need {
		return errs.New(errs.NoSpace, "only %d bytes are free on the disk of %s, but merging index tables requires %d; free space so that the merge can be retried", du.AvailBytes, st.o.Dir, need)
	}
	return nil
}

// install replaces a merge's inputs with its result. It returns false if the inputs have changed in the meantime.
func (vh *viewHolder) install(m *mergedTable, job mergeJob) bool {
	vh.mu.Lock()
	defer vh.mu.Unlock()
	v := vh.view.Load()
	c, end := v.chain(job.kind), job.at+len(job.tables)
	if end > len(c.merged) || job.from+len(job.segments) > len(v.sealed) || !slices.Equal(c.merged[job.at:end], job.tables) ||
		!slices.Equal(v.sealed[job.from:job.from+len(job.segments)], job.segments) {
		return false
	}
	if len(job.tables) == 0 && c.covered != job.from {
		return false
	}
	vh.view.Store(v.withChain(job.kind, slices.Concat(c.merged[:job.at], []*mergedTable{m}, c.merged[end:])))
	return true
}

// findMerged opens the widest merged tables of a kind that cover the ingested segments from the first on. It removes the
// others: inputs of a merge that completed before a crash, incomplete files, and tables over segments that have changed.
func (st *store) findMerged(kind mergedKind, sealed []*segment) ([]*mergedTable, error) {
	names, err := st.fs.List(st.o.Dir)
	if err != nil {
		return nil, err
	}
	var all, found []*mergedTable
	var useless []string
	for _, name := range names {
		path := st.fs.PathJoin(st.o.Dir, name)
		if strings.HasSuffix(name, string(kind)+".tmp") {
			useless = append(useless, path)
		}
		if !strings.HasSuffix(name, string(kind)) {
			continue
		}
		if m, err := openMerged(st.fs, path); err == nil {
			all = append(all, m)
		} else if errors.Is(err, errNotMerged) {
			useless = append(useless, path)
		} else {
			return nil, err
		}
	}
	for rest := sealed; len(rest) > 0; {
		var best *mergedTable
		highest := 0
		for _, m := range all {
			dropped := 0
			if len(found) == 0 {
				dropped = m.countBefore(rest[0].Segment)
			}
			if m.matches(rest, dropped) && len(m.covers)-dropped > highest {
				best, highest = m, len(m.covers)-dropped
			}
		}
		if best == nil {
			break
		}
		found, rest = append(found, best), rest[highest:]
	}
	for _, m := range all {
		if !slices.Contains(found, m) {
			_ = m.file.Close()
			useless = append(useless, m.path)
		}
	}
	if st.o.ReadOnly {
		return found, nil
	}
	for _, path := range useless {
		if err := st.fs.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return found, nil
}
