package repository

import (
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// The JSON encodings of the types in this file are stored data; see DESIGN.md.

// Timeline is one cluster's line of backups. A restore or a forced recovery starts a new one.
type Timeline struct {
	// ID has at most 64 lowercase letters, digits and dashes.
	ID      string    `json:"id"`
	Cluster string    `json:"cluster"`
	Created time.Time `json:"created"`
	// Histories lists the histories of the cluster's first shard, ending with the one in which the timeline was created.
	// The earlier ones are those of the clusters from which it was restored, and the first is always 0. Older releases
	// leave it empty.
	Histories []uint64 `json:"histories,omitempty"`
	// Forked is when the last of Histories began, which for a restored cluster is its first start. It is zero for the
	// original history, and in the timelines of older releases.
	Forked time.Time `json:"forked,omitzero"`
}

// Object refers to immutable content, which is stored in one or more parts.
type Object struct {
	Key string `json:"key"`
	// Bytes is the size of the content before compression.
	Bytes    int64     `json:"bytes"`
	Parts    []Part    `json:"parts"`
	Uploaded time.Time `json:"uploaded"`
	// Damaged is set if the last verification found a part to be missing or corrupt.
	Damaged bool `json:"damaged,omitempty"`
}

// Part describes one stored object: its size and SHA-256 after compression and encryption.
type Part struct {
	Size   int64 `json:"size"`
	SHA256 Hash  `json:"sha256"`
}

// ChainID identifies the log of one shard in one history. A shard that continues after data loss starts a new chain.
// History may be any number that changes then and only then.
type ChainID struct {
	Shard   uint32 `json:"shard"`
	History uint64 `json:"history"`
}

// Span describes consecutive log entries.
type Span struct {
	// First and Last are entry indexes.
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Term is the term of the last entry.
	Term uint64 `json:"term"`
	// FirstTime and LastTime are the first and last recorded time in Unix nanoseconds, and LastOffset is the last
	// offset. They are 0 if no entry has a prelude. In a compacted segment, they describe the remaining entries.
	FirstTime  int64  `json:"first_time"`
	LastTime   int64  `json:"last_time"`
	LastOffset uint64 `json:"last_offset"`
}

// Chunk is an object with committed entries, exactly as they were written to the log. Chunks may overlap.
type Chunk struct {
	Chain ChainID `json:"chain"`
	Span
	Object
}

// Segment is an object with a sealed segment file of one generation. Object.Bytes is the size of the file.
type Segment struct {
	Chain ChainID `json:"chain"`
	Span
	Generation uint64 `json:"generation"`
	// Digest is seglog.Segment.Digest.
	Digest Hash `json:"digest"`
	// Begin is the first retained entry according to the segment's newest removal record, or 0.
	Begin uint64 `json:"begin,omitempty"`
	Object
}

// End describes the last shipped entry of a chain.
type End struct {
	Chain ChainID `json:"chain"`
	// Index, Term and Checksum identify the entry; see EntryChecksum.
	Index    uint64 `json:"index"`
	Term     uint64 `json:"term"`
	Checksum uint32 `json:"checksum"`
	// Offset and Recorded are the shard's last offset and recorded time (Unix nanoseconds) at that entry.
	Offset   uint64 `json:"offset"`
	Recorded int64  `json:"recorded"`
	// Through is the watermark: no entry after Index was or will be recorded at or before it.
	Through time.Time `json:"through"`
}

// Meta is an object with a state of the meta group, or with the named cursors. The repository does not interpret it.
type Meta struct {
	// Index is the applied index of the meta group.
	Index uint64 `json:"index"`
	// Time is when the state was read.
	Time time.Time `json:"time"`
	// Until is the time of the last checkpoint before the next state. It is zero for the newest state.
	Until time.Time `json:"until,omitzero"`
	// NotBefore is the last time at which the previous state was seen to be current, or zero if that is unknown.
	NotBefore time.Time `json:"not_before,omitzero"`
	// Chains lists all shards of this state with their histories. It is empty for cursors.
	Chains []ChainID `json:"chains,omitempty"`
	Object
}

// Erasure is an erasure with a deadline. Its cause determines whether a restore to an earlier time repeats it.
type Erasure struct {
	Shard uint32 `json:"shard"`
	// Timeline is set by Commit.
	Timeline string `json:"timeline"`
	event.Erasure
}

// Cut describes where a restored log ends: after the last entry within both limits.
type Cut struct {
	Chain    ChainID `json:"chain"`
	MaxIndex uint64  `json:"max_index"`
	// MaxTime is a recorded time in Unix nanoseconds.
	MaxTime int64 `json:"max_time"`
	// ClockAhead reports that the recorded time was in the future, so that the cut is the end of a checkpoint.
	ClockAhead bool `json:"clock_ahead,omitempty"`
}

// Point is a restore point that does not expire with the window.
type Point struct {
	Name string    `json:"name"`
	Time time.Time `json:"time"`
	// Monthly is set for a point that Expire created and will delete.
	Monthly bool  `json:"monthly,omitempty"`
	Cuts    []Cut `json:"cuts"`
	// Meta and Cursors are object keys. Cursors may be empty.
	Meta    string `json:"meta"`
	Cursors string `json:"cursors,omitempty"`
}

// Checkpoint is an atomic change to a timeline's catalog. All fields are optional.
type Checkpoint struct {
	Chunks   []Chunk   `json:"chunks,omitempty"`
	Segments []Segment `json:"segments,omitempty"`
	// Ends advances chains. A chain that is not listed keeps its end, and an end with a lower index is ignored.
	Ends []End `json:"ends,omitempty"`
	// Meta must be set in the first checkpoint and whenever the state has changed. Read the state after Ends.
	Meta    *Meta `json:"meta,omitempty"`
	Cursors *Meta `json:"cursors,omitempty"`
	// Erasures may repeat known erasures, which they replace.
	Erasures []Erasure `json:"erasures,omitempty"`
	// Owners may repeat known requests. OwnerMark must be set in every checkpoint, or Catalog.Owners is incomplete.
	Owners    []event.OwnerRequest `json:"owners,omitempty"`
	OwnerMark OwnerMark            `json:"owner_mark,omitzero"`
	// CreatePoints names the latest restorable state after this checkpoint. Commit returns errs.Exists for a name
	// that is taken, and the error of Catalog.Plan if that state is not restorable.
	CreatePoints []string `json:"create_points,omitempty"`
	DeletePoints []string `json:"delete_points,omitempty"`
	// Expiry and Verification are results of Repository.Expire and Repository.Verify. They may have been computed from
	// an earlier catalog of the timeline, so that neither delays checkpoints.
	Expiry       *Expiry       `json:"expiry,omitempty"`
	Verification *Verification `json:"verification,omitempty"`
}
