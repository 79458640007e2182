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
// of other tables. A table is selected by the name it had when the change was made.
type selection struct {
	feed    *feed
	decided map[uint32]decision // by table OID
}

// decision caches the result for one Relation message.
type decision struct {
	described *Relation
	selected  *Relation // with its excluded columns flagged; nil if the table is not selected
	lost      string    // the selected table whose rows arrive under this other name, if any
}

// selects reports whether the source's configuration lists a table.
func (s *settings) selects(rel *Relation) bool {
	return slices.Contains(s.tables, tableName{rel.Schema, rel.Table})
}

// filter returns the relation to use for a change, or nil if the change must be skipped. If skipping it loses a row
// of a selected table, filter also returns the name of that table.
func (s *selection) filter(ctx context.Context, rel *Relation, at changePos) (selected *Relation, lost string, err error) {
	d := s.decided[rel.ID]
	if d.described != rel {
		d = decision{described: rel}
		if !s.feed.connector.selects(rel) {
			d.lost = s.owner(rel.ID)
		} else if d.selected, err = s.feed.excluded.resolve(ctx, rel, at); err != nil {
			return nil, "", err
		}
		s.decided[rel.ID] = d
	}
	if d.lost == "" {
		return d.selected, "", nil
	}
	if s.feed.snapshotIncludes(d.lost, at) {
		return nil, "", nil
	}
	if !slices.Contains(s.feed.absent, d.lost) { // the watcher reconnects when an absent table returns
		s.feed.lost.Store(&d.lost)
	}
	return nil, d.lost, nil
}

// snapshotIncludes reports whether this feed takes a complete snapshot of a table that starts after the given position.
func (f *feed) snapshotIncludes(name string, at changePos) bool {
	m := f.at.Tables[name]
	return m.Unread && m.After == nil && at.lsn < f.server.end && !f.connector.outbox
}

// owner returns the selected table that has this OID or a partition with it, or "". Its changes arrive under another
// name while it is renamed, or while publish_via_partition_root is off.
func (s *selection) owner(id uint32) string {
	oid := strconv.FormatUint(uint64(id), 10)
	for name, m := range s.feed.at.Tables {
		if m.OID == oid || m.hasLeaf(id) {
			return name
		}
	}
	return ""
}
