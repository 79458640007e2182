package event

import (
	"slices"

	"github.com/gesta-db/gesta/api/position"
)

// Tombstone is the type of the event that deletes an entity. Earlier events have no effect on any later state. A commit
// that ends with a tombstone carries a snapshot of this type, so loading never needs to read further back.
const Tombstone = "gesta.deleted"

// LoadSpec requests the snapshot and events that make up an entity's state.
type LoadSpec struct {
	Topic, Key []byte
	// MaxRevision is the last revision to load, or 0 for the newest.
	MaxRevision uint64
	// Accept selects the snapshots that the load may start from. The zero value accepts none, so all events are read.
	// Two kinds are always accepted: a tombstone's snapshot, and the snapshot at the first event of a stream that
	// starts above revision 1, which is the only record of the earlier events.
	Accept SnapshotSelector
	// Below, if not 0, excludes snapshots at this revision and later.
	Below uint64
	// After, if not 0, continues a load after this revision. No snapshot is looked up.
	After uint64
	// MaxBytes limits the size of the events in one result. At least one event is returned.
	MaxBytes int
	// SnapshotOnly requests only the snapshot at revision MaxRevision, if there is one.
	SnapshotOnly bool
	// Barrier makes the result include everything that was acknowledged before the call.
	Barrier bool
}

// SnapshotSelector selects snapshots of one type in the given versions. All selects every snapshot, for callers on the
// shard's own node.
type SnapshotSelector struct {
	Type     string
	Versions []uint32
	All      bool
}

// Has reports whether a snapshot of this type and version is selected.
func (s *SnapshotSelector) Has(typ string, version uint32) bool {
	return s.All || typ == s.Type && slices.Contains(s.Versions, version)
}

// LoadResult is the result of a load, which may be partial.
type LoadResult struct {
	// Head is the head of the stream, regardless of MaxRevision.
	Head Head
	// Base is the revision that Events follow: that of Snapshot, that of a tombstone (after which there is no state),
	// After, or 0.
	Base uint64
	// Snapshot is the snapshot to start from, or nil if there is none.
	Snapshot *State
	// Events are the encoded gesta.v1.RecordedEvent messages after Base. The caller owns them. The first can be a
	// tombstone, so take the revision from the last one.
	Events [][]byte
	// Revision and Position identify the last event, or Base if there are no events.
	Revision uint64
	Position position.Position
	// More is set if the requested revision was not reached. Continue with After set to Revision.
	More bool
	// Deleted is set if the event at Revision is a tombstone, which is then the only element of Events.
	Deleted bool
}

// Lookup is a linearizable query for a stream's head and the results of earlier commands.
type Lookup struct {
	Topic, Key []byte
	// IDs are the command IDs to look up. Empty ones are skipped.
	IDs []string
	// Head and Results are set by the query. Head is the stream's newest revision at some time after the query was
	// made. Results lists the commands whose IDs have been used.
	Head    uint64
	Results []CommandResult
}

// CommandResult is the stored result of an earlier command.
type CommandResult struct {
	Index   int // index of its ID in Lookup.IDs
	Outcome Outcome
	Digest  [32]byte // digest of the original request
}
