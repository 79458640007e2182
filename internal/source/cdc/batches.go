package cdc

import (
	"encoding/json"
	"maps"
	"strconv"

	"github.com/gesta-db/gesta/internal/source"
)

// What one commit of a reading has at most.
const (
	ReadingEvents = 1000
	ReadingBytes  = 1 << 20
)

// Bounds are what one commit of the log can have.
type Bounds struct {
	Events, Bytes int
}

// BoundsOf leaves room for the cursor, which is in the same commit.
func BoundsOf(at source.Place) Bounds {
	return Bounds{Events: at.Limits.CommitEvents - 1, Bytes: at.Limits.CommitBytes / 4 * 3}
}

// eventBytes is what an event takes beside its payload, key and names, at most.
const eventBytes = 128

// SizeOf is what an event takes in a commit, at most.
func SizeOf(e *source.Event) int {
	size := eventBytes + len(e.Data) + len(e.Key) + len(e.Topic) + len(e.Type) + len(e.ID)
	for k, v := range e.Metadata {
		size += len(k) + len(v) + 4
	}
	return size
}

// SizesOf adds up what events take.
func SizesOf(all []source.Event) (size int) {
	for i := range all {
		size += SizeOf(&all[i])
	}
	return size
}

// MarkPart says of events that they are a part of a transaction, which is too large for one commit.
func MarkPart(events []source.Event, transaction string, number int, last bool) {
	metadata := map[string]string{"transaction": transaction, "transaction_part": strconv.Itoa(number)}
	if last {
		metadata["transaction_end"] = "true"
	}
	for i := range events {
		if of := &events[i]; of.Metadata == nil {
			of.Metadata = metadata
		} else {
			of.Metadata = maps.Clone(of.Metadata)
			maps.Copy(of.Metadata, metadata)
		}
	}
}

// Patch is a change of a cursor, as a JSON merge patch.
type Patch map[string]any

// Bytes writes it.
func (p Patch) Bytes() json.RawMessage {
	b, err := json.Marshal(p)
	if err != nil {
		panic(err) // it is made of texts and numbers
	}
	return b
}
