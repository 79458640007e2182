package postgres

import (
	"context"
	"slices"
	"strconv"
)

// interrupted replaces tableState.Published in the checkpoint when changes of a table were lost. It matches no
// publication, so the next feed takes a new snapshot of the table, or reports a gap for an outbox.
const interrupted = "interrupted"

// selection decides which changes in the stream belong to the source. An existing publication can contain any number
// of other tables. A table is selected by the name under which the stream announces it.
type selection struct {
	feed     *feed
	decided  map[uint32]decision // by table OID
	replaced map[tableName]bool  // see dropReplacedTables
	// announced holds the position at which the stream last announced each partitioned table, by OID.
	announced map[uint32]LSN
}

// decision caches the result for one Relation message.
type decision struct {
	described *Relation
	selected  *Relation // with its excluded columns flagged; nil if the table is not selected
	lost      string    // the selected table whose rows arrive under this other name, if any
	stale     bool      // the table is partitioned, and may have lost the announced name
}

// selects reports whether a relation belongs to a table that the source lists, or that a pattern selected when the
// feed opened or before. A table that has been created since is captured by the next feed, with a snapshot.
func (s *selection) selects(rel *Relation) bool {
	f, name := s.feed, nameOf(rel)
	if was := f.checkpoint.Tables[name.String()]; f.byName[name] == nil && f.connector.matches(name) {
		return was != nil && was.OID == oidOf(rel) && !s.replaced[name]
	}
	return f.byName[name] != nil || slices.Contains(f.absent, name) && !s.replaced[name]
}

// filter returns the relation to use for a change, or nil if the change must be skipped. If the change belongs to a
// selected table with another name, which therefore needs a new snapshot, filter also returns that name.
func (s *selection) filter(ctx context.Context, rel *Relation, at changePos) (selected *Relation, lost string, err error) {
	d := s.decided[rel.ID]
	if d.described != rel {
		if d, err = s.decide(ctx, rel, at); err != nil {
			return nil, "", err
		}
		s.decided[rel.ID] = d
	}
	if selected = d.selected; d.stale && !s.acceptsStale(rel, at) {
		selected = nil
	}
	if d.lost == "" || s.feed.snapshotIncludes(d.lost, at) {
		return selected, "", nil
	}
	s.feed.lost.Store(&d.lost)
	return selected, d.lost, nil
}

// decide compares a Relation message with the feed's tables.
func (s *selection) decide(ctx context.Context, rel *Relation, at changePos) (d decision, err error) {
	f := s.feed
	d.described = rel
	if !s.selects(rel) {
		d.lost = s.owner(rel.ID)
		return d, nil
	}
	if !f.connector.outbox && !f.hasTable(rel) { // an outbox's events do not depend on its name
		announced, partitioned := s.announced[rel.ID]
		// For example, with the pattern parts*, a table was renamed from parts to former, and is written while it is
		// briefly named parts again. If it keeps that name, the next feed captures it with a snapshot.
		leftPattern := f.byName[nameOf(rel)] == nil && f.connector.matches(nameOf(rel))
		d.lost, d.stale = s.owner(rel.ID), partitioned && (announced < f.selectedAt || leftPattern)
	}
	d.selected, err = f.excluded.resolve(ctx, rel, at)
	return d, err
}

// acceptsStale reports whether a change may be captured under a name that its partitioned table has lost: if the table
// that now has the name gets a snapshot that corrects it or, without such a table, if the change precedes the feed.
//
// PostgreSQL announces a partitioned table with the first change of each partition, and not again after a rename. For
// example, a feed that replays a change from before "alter table a rename to b" also receives b's later changes as a's.
func (s *selection) acceptsStale(rel *Relation, at changePos) bool {
	f, name := s.feed, nameOf(rel)
	if f.byName[name] == nil {
		return at.lsn < f.selectedAt
	}
	return f.snapshotIncludes(name.String(), at)
}

// snapshotIncludes reports whether this feed takes a complete snapshot of a table that starts after the given position.
func (f *feed) snapshotIncludes(name string, at changePos) bool {
	m := f.checkpoint.Tables[name]
	return m != nil && m.NeedsSnapshot && m.ResumeKey == nil && at.lsn < f.server.end && !f.connector.outbox
}

// owner returns the selected table that has this OID or a partition with it, or "". Its changes arrive under another
// name while it is renamed, or while publish_via_partition_root is off. A table that was missing when the feed opened
// needs no check, because it gets a snapshot if it returns.
func (s *selection) owner(id uint32) string {
	oid := strconv.FormatUint(uint64(id), 10)
	for _, t := range s.feed.tables {
		if m := s.feed.checkpoint.Tables[t.String()]; m != nil && (m.OID == oid || m.hasLeaf(id)) {
			return t.String()
		}
	}
	return ""
}
