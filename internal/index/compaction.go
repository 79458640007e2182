package index

import (
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Draft is the new table for a segment that is being compacted. It receives the retained events.
type Draft struct {
	ix    *Index
	t     *table
	began time.Time
}

// Draft starts a new table for a segment. It is not safe for concurrent use and is invisible to readers.
func (ix *Index) Draft(segment uint64) *Draft {
	events, streams := 0, 0
	if s := ix.sealed(segment); s != nil { // compaction cannot increase the counts
		events, streams = int(s.ids), int(s.streams)
	}
	return &Draft{ix: ix, t: newTable(segment, events, streams, ix.o.TermBytes), began: time.Now()}
}

// NewDraft starts a table for a segment of a log that has no open index. A nil fsys selects the operating system's.
func NewDraft(fsys vfs.FS, segment uint64) *Draft {
	if fsys == nil {
		fsys = vfs.Default
	}
	return &Draft{ix: &Index{store: store{fs: fsys}}, t: newTable(segment, 0, 0, termBytes), began: time.Now()}
}

// Add is like Index.Add.
func (d *Draft) Add(events []Event) { d.t.add(events) }

// AddCommand indexes the hash of a command ID (see CommandHash) under the offset of its commit's first event.
func (d *Draft) AddCommand(hash, offset uint64) { d.t.addCommand(hash, offset) }

// AddState indexes a snapshot.
func (d *Draft) AddState(topic, key []byte, revision uint64, loc Loc) {
	d.t.addState(topic, key, revision, loc)
}

// Write atomically writes the table to a synced file. past describes the compaction that produced the segment and its
// newest removal record, and is stored in the table's SegmentSummary.
func (d *Draft) Write(file string, past RemovalInfo) (BuiltTable, error) {
	d.t.removalInfo = past
	d.t.freeze()
	return d.ix.buildFrom(d.t, file, d.began)
}

// ReadSummary verifies all block checksums of a table file and returns its segment summary.
func ReadSummary(fsys vfs.FS, segment uint64, file string) (SegmentSummary, error) {
	if fsys == nil {
		fsys = vfs.Default
	}
	f, err := fsys.Open(file)
	if err != nil {
		return SegmentSummary{}, err
	}
	s, err := readSummary(segment, f)
	if err != nil {
		return SegmentSummary{}, err
	}
	return s.SegmentSummary, nil
}

// Replacement is a verified table that can replace a segment's current one.
type Replacement struct {
	of   *segment
	file string
}

// Verify reads and verifies a whole table file. It returns the same errors as Ingest.
func (st *store) Verify(segment uint64, file string) (*Replacement, error) {
	s, err := st.verify(segment, file)
	if err != nil {
		return nil, err
	}
	return &Replacement{of: s, file: file}, nil
}

// ReplaceTable replaces a segment's table after compaction or a rebuild. Both preserve stream heads, so cached
// heads and merged tables remain valid. The caller must ensure that WaitLoaded has returned and that no read, merge or
// ingestion runs concurrently.
func (ix *Index) ReplaceTable(r *Replacement) error {
	ix.ingestMu.Lock()
	defer ix.ingestMu.Unlock()
	ix.closeCursors()
	if err := ix.ingestFile(r.of, r.file); err != nil {
		return wrapNoSpace(fmt.Errorf("ingest index table %s: %w", r.file, err))
	}
	ix.version.Add(1)
	ix.change(func(v *view) *view { return v.withReplaced(r.of) })
	ix.ids.replace(r.of)
	ix.generation.Add(1)
	return nil
}
