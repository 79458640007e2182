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
}

// decision caches the result for one Relation message.
type decision struct {
	described *Relation
	selected  *Relation // with its excluded columns flagged; nil if the table is not selected
	lost      string    // the selected table whose rows arrive under this other name, if any
	misnamed  string    // see selection.misnamed
	nameGone  bool      // see selection.nameGone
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

// filter returns the relation to use for a change, or nil if the change must be skipped. If skipping it loses a row
// of a selected table, filter also returns the name of that table.
//
// The name of a partitioned table can be out of date: PostgreSQL announces it with the first change of each partition,
// and not again after a rename. For example, a feed that replays a change from before "alter table a rename to b" also
// receives b's later changes as a's. They are skipped, and b gets a new snapshot if it is selected.
func (s *selection) filter(ctx context.Context, rel *Relation, partitioned bool, at changePos) (selected *Relation, lost string, err error) {
	d := s.decided[rel.ID]
	if d.described != rel {
		d = decision{described: rel}
		if !s.selects(rel) {
			d.lost = s.owner(rel.ID)
		} else if d.selected, err = s.feed.excluded.resolve(ctx, rel, at); err != nil {
			return nil, "", err
		} else {
			d.misnamed, d.nameGone = s.misnamed(rel, at), s.nameGone(rel)
		}
		s.decided[rel.ID] = d
	}
	if partitioned && d.misnamed != "" && !s.feed.snapshotIncludes(d.misnamed, at) {
		d.lost = d.misnamed
	} else if partitioned && d.nameGone && at.lsn >= s.feed.selectedAt {
		return nil, "", nil
	}
	if d.lost == "" {
		return d.selected, "", nil
	}
	if s.feed.snapshotIncludes(d.lost, at) {
		return nil, "", nil
	}
	s.feed.lost.Store(&d.lost)
	return nil, d.lost, nil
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

// misnamed returns the selected table that has the relation's OID and another name or, for a replayed change, its name
// and another OID. It returns "" if there is none, and for an outbox, whose rows do not depend on its name.
func (s *selection) misnamed(rel *Relation, at changePos) string {
	f, name := s.feed, nameOf(rel)
	named := f.byName[name]
	if f.connector.outbox || named != nil && named.oid == oidOf(rel) {
		return ""
	}
	if owner := s.owner(rel.ID); owner != "" {
		return owner
	}
	if named != nil && at.lsn < f.selectedAt {
		return name.String()
	}
	return ""
}

// nameGone reports whether a relation is a captured table whose name no longer existed when the feed opened.
func (s *selection) nameGone(rel *Relation) bool {
	f, name := s.feed, nameOf(rel)
	was := f.checkpoint.Tables[name.String()]
	return !f.connector.outbox && f.byName[name] == nil && was != nil && was.OID == oidOf(rel)
}
