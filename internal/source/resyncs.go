package source

import "github.com/gesta-db/gesta/internal/event/coverage"

// This file is the part of a recorder that maintains coverage.Resync, from which erasure receipts learn that key links
// may be missing. Unlike spans, it also covers the tables that share a topic.
//
// A record precedes the batch that changes it. If a crash loses the batch that ends a snapshot, the next worker finds
// the table unread, and sets Pending again.

// resyncProgress is what a recorder has seen of a table.
type resyncProgress struct {
	// wasCaptured is set if the log may have rows from before the table's current or next snapshot.
	wasCaptured bool
	// isUnread is set if the table needed a snapshot when the open feed last described it.
	isUnread bool
}

// restartResyncs prepares for a new feed, which cannot tell what has happened since the last one ended.
func (r *recorder) restartResyncs() {
	known := r.resyncs
	r.resyncs = map[coverage.Rows]resyncProgress{}
	for rows := range known {
		r.resyncs[rows] = resyncProgress{wasCaptured: true}
	}
}

// examineResync updates the record of a table that has a key.
func (r *recorder) examineResync(name string, t TableCoverage) {
	before, atOpen := r.resyncs[t.Rows], r.atOpen.object("tables").object(name)
	wasCaptured := before.wasCaptured || atOpen != nil || r.history.hasRows[t.Rows] || t.MissedChanges
	wasUnread := before.isUnread || atOpen.has("unread", "true")
	r.resyncs[t.Rows] = resyncProgress{wasCaptured || !t.NeedsSnapshot, t.NeedsSnapshot}

	key := coverage.ResyncKey(t.Rows, r.sourceID)
	next := r.get(key).Resync
	switch {
	case t.NotStreamed, wasCaptured && t.NeedsSnapshot:
		next.Pending = true
	case wasUnread && !t.NeedsSnapshot:
		next.Pending = false
	}
	skips := r.atOpen.has("resume", `"accept"`) || !t.NeedsSnapshot && r.skipsSnapshot(name, t, false)
	startsSnapshot := t.NeedsSnapshot && (!wasUnread || r.atOpen.has("resume", `"resync"`))
	switch {
	case wasCaptured && skips:
		next.Skipped = true
	case startsSnapshot:
		next.Skipped = false
	}
	if next != r.get(key).Resync {
		r.edit(key).Resync = next
	}
}

// examineReread records a Batch.Reread. A first snapshot also reports one if streamed changes have preceded it.
func (r *recorder) examineReread(rows coverage.Rows) {
	if r.resyncs[rows].wasCaptured {
		r.edit(coverage.ResyncKey(rows, r.sourceID)).Resync.UpTo = r.lastChange
	}
}
