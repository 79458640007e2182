package index

import (
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Draft is the table of a segment in the making that is compacted: it gets what is left of its events.
type Draft struct {
	ix    *Index
	t     *table
	began time.Time
}

// Draft begins one. It is used by one goroutine, and readers know nothing of it.
func (ix *Index) Draft(segment uint64) *Draft {
	events, streams := 0, 0
	if s := ix.sealed(segment); s != nil { // there is no more than before
		events, streams = int(s.ids), int(s.streams)
	}
	return &Draft{ix: ix, t: newTable(segment, events, streams), began: time.Now()}
}

// Add, AddCommand and AddState do what those of the Index do.
func (d *Draft) Add(events []Event) { d.t.add(events) }

// AddCommand files a command's id.
func (d *Draft) AddCommand(hash, offset uint64) { d.t.addCommand(hash, offset) }

// AddState files a carried state.
func (d *Draft) AddState(topic, key []byte, revision uint64, loc Loc) {
	d.t.addState(topic, key, revision, loc)
}

// Write writes the table to a file, whole and synced, or not at all.
func (d *Draft) Write(file string, past Past) (Built, error) {
	d.t.past = past
	d.t.freeze()
	return d.ix.buildFrom(d.t, file, d.began)
}

// ReadMark reads what the table in a file says of its segment, and holds every block against its checksum.
func ReadMark(fsys vfs.FS, segment uint64, file string) (SegmentMark, error) {
	if fsys == nil {
		fsys = vfs.Default
	}
	f, err := fsys.Open(file)
	if err != nil {
		return SegmentMark{}, err
	}
	s, err := readMark(segment, f)
	if err != nil {
		return SegmentMark{}, err
	}
	return s.SegmentMark, nil
}

// Replacement is a table that was verified and may take the place of the one that its segment has.
type Replacement struct {
	of   *segment
	file string
}

// Verify reads the table in a file whole. Errors: as those of Ingest.
func (ix *Index) Verify(segment uint64, file string) (*Replacement, error) {
	s, err := ix.verify(segment, file)
	if err != nil {
		return nil, err
	}
	return &Replacement{of: s, file: file}, nil
}

// Exchange puts a compacted segment's table in the place of the one before. Its streams end where they did, so what is cached of them stays, and so do the merged
// tables over it. Nobody reads the index, merges or ingests meanwhile, and Settle has returned: the caller sees to that.
func (ix *Index) Exchange(r *Replacement) error {
	ix.taking.Lock()
	defer ix.taking.Unlock()
	if err := ix.take(r.of, r.file); err != nil {
		return coded(fmt.Errorf("ingest index table %s: %w", r.file, err))
	}
	ix.version.Add(1)
	ix.change(func(v *view) *view { return v.exchanged(r.of) })
	ix.ids.replace(r.of)
	ix.generation.Add(1)
	return nil
}
