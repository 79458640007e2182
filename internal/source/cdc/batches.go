package cdc

import (
	"encoding/json"
	"maps"
	"strconv"

	"github.com/gesta-db/gesta/internal/source"
)

// Limits for one commit of a snapshot.
const (
	SnapshotEvents = 1000
	SnapshotBytes  = 1 << 20
)

// Bounds are the limits for the events of one commit.
type Bounds struct {
	Events, Bytes int
}

// fit reports whether a commit with the given number of events and bytes is within the bounds.
func (b Bounds) fit(events, bytes int) bool { return events <= b.Events && bytes <= b.Bytes }

// BoundsOf returns the bounds for a source. They leave room for the checkpoint, which is in the same commit.
func BoundsOf(at source.Environment) Bounds {
	return Bounds{Events: at.Limits.CommitEvents - 1, Bytes: at.Limits.CommitBytes / 4 * 3}
}

// eventBytes is an upper bound on the size of an event excluding its payload, key and names.
const eventBytes = 128

// SizeOf returns an upper bound on the size of an event in a commit.
func SizeOf(e *source.Event) int {
	size := eventBytes + len(e.Data) + len(e.Key) + len(e.Topic) + len(e.Type) + len(e.ID)
	for k, v := range e.Metadata {
		size += len(k) + len(v) + 4
	}
	return size
}

// TotalSize returns the sum of SizeOf over all events.
func TotalSize(all []source.Event) (size int) {
	for i := range all {
		size += SizeOf(&all[i])
	}
	return size
}

// MarkPart adds metadata that labels events as one part of a transaction that is too large for a single commit.
func MarkPart(events []source.Event, transaction string, number int, last bool) {
	metadata := map[string]string{"transaction": transaction, "transaction_part": strconv.Itoa(number)}
	if last {
		metadata["transaction_end"] = "true"
	}
	for i := range events {
		if e := &events[i]; e.Metadata == nil {
			e.Metadata = metadata
		} else {
			e.Metadata = maps.Clone(e.Metadata)
			maps.Copy(e.Metadata, metadata)
		}
	}
}

// Patch is a checkpoint update, as a JSON merge patch.
type Patch map[string]any

// Bytes returns the patch as JSON.
func (p Patch) Bytes() json.RawMessage {
	b, err := json.Marshal(p)
	if err != nil {
		panic(err) // unreachable: a patch contains only strings and numbers
	}
	return b
}
