package shard

import (
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// openCommit tracks the commit of the last event in a reader's batch, in order to fill in event.Batch.Commits.
type openCommit struct {
	// offset is the offset of that event, or 0 once the reader has seen an event of a later commit.
	offset uint64
	// first is the index in the batch of the commit's first event.
	first int
	// next locates the record after the last one that was read through the index, and ended is set if that one was
	// the last of its commit.
	next  index.Loc
	ended bool
}

// passRecord records that the reader has read the record at loc.
func (c *openCommit) passRecord(loc index.Loc, kind event.Kind, payload []byte) {
	c.next = index.Loc{Entry: loc.Entry, Off: loc.Off + seglog.RecordHeader + uint32(len(payload))}
	c.ended = kind.EndsCommit()
}

// addToCommit adds the batch's last event to the open commit, or starts a new commit with it.
func (r *reader) addToCommit(offset uint64) {
	if r.commit.offset == 0 {
		r.batch.Commits, r.commit.first = append(r.batch.Commits, offset), len(r.batch.Events)-1
	}
	r.commit.offset = offset
}

// dropOpenCommit removes the batch's last commit if an error may have interrupted it.
func (r *reader) dropOpenCommit() {
	if r.commit.offset == 0 {
		return
	}
	last := len(r.batch.Commits) - 1
	r.next = r.batch.Commits[last]
	r.batch.Events, r.batch.Commits = r.batch.Events[:r.commit.first], r.batch.Commits[:last]
}

// skipToRecord closes the open commit unless it includes the record at loc. The index does not store commit boundaries,
// so this reads the skipped records of the same entry, up to the end of the commit.
func (r *reader) skipToRecord(loc index.Loc) error {
	c := &r.commit
	for !c.ended && c.next.Entry == loc.Entry && c.next.Off < loc.Off {
		kind, payload, _, err := r.record(c.next)
		if err != nil {
			return err
		}
		c.passRecord(c.next, kind, payload)
	}
	if c.ended || c.next.Entry != loc.Entry {
		c.offset = 0
	}
	return nil
}
