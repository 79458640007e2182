package event

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// InterleavedWrites is the system topic that records appends to Kafka-backed topics that an interleaved write moved
// from their expected revision. Once its ID has left the deduplication window, an append is normally found at its
// expected revision; these are found here instead. Each has its own stream, whose newest event is current.
// The topic also holds KeyLinks.
const InterleavedWrites = "@overtaken"

// interleavedAppend is the data of an event in the InterleavedWrites topic: where the append was actually stored.
type interleavedAppend struct {
	Revision uint64 `json:"revision"`
	Offset   uint64 `json:"offset"`
	Shard    uint32 `json:"shard"`
	History  uint64 `json:"history"`
}

// InterleavedPrefix returns the key prefix of the InterleavedWrites streams for a topic.
func InterleavedPrefix(topic []byte) string { return string(topic) + "/" }

// InterleavedKey returns the key of the InterleavedWrites stream for a single-event append.
func InterleavedKey(of *Append) string {
	e := &of.Events[0]
	h := sha256.New()
	for _, part := range [][]byte{of.Key, SourceOf(e.Bytes), e.ID} {
		h.Write(part)
		h.Write([]byte{0})
	}
	return InterleavedPrefix(of.Topic) + base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:18])
}

// NewInterleavedWrite returns the commit that records the outcome of an append that an interleaved write displaced. id
// must be unique.
func NewInterleavedWrite(id string, of *Append, o *Outcome) *Commit {
	s, at := &o.Streams[0], o.Position
	data, _ := json.Marshal(interleavedAppend{s.FirstRevision, s.FirstOffset, at.Shard, at.History}) // cannot fail for numbers
	return NewSystem(InterleavedWrites, InterleavedKey(of), Expect{}, &Event{ID: id, Type: "overtaken", ContentType: "application/json", Data: data}, nil)
}

// ParseInterleavedWrite decodes the outcome from a recorded event created by NewInterleavedWrite.
func ParseInterleavedWrite(recorded []byte) (o Outcome, err error) {
	var r eventwire.Recorded
	var kept interleavedAppend
	if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
		return o, err
	}
	if err := json.Unmarshal(r.Data, &kept); err != nil {
		return o, errs.New(errs.Corrupt, "cannot decode the stored result of an interleaved Kafka append in internal stream %s: %w", r.Key, err)
	}
	o.Streams = []StreamOutcome{{FirstRevision: kept.Revision, LastRevision: kept.Revision, FirstOffset: kept.Offset, LastOffset: kept.Offset}}
	o.Position, o.Duplicate = position.Position{Shard: kept.Shard, History: kept.History, Offset: kept.Offset}, true
	return o, nil
}
