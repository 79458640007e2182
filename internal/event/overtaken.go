package event

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
)

// Overtakings is the system topic that keeps where appends are which stand at another revision than they expected. Others are found by their
// place when their id is forgotten; these are found here. Each has a stream of its own, in which the newest event counts.
const Overtakings = "@overtaken"

// overtaking is the data of such an event.
type overtaking struct {
	Revision uint64 `json:"revision"`
	Offset   uint64 `json:"offset"`
	Shard    uint32 `json:"shard"`
	History  uint64 `json:"history"`
}

// OvertakingsOf begins the names of the streams that belong to a topic.
func OvertakingsOf(topic []byte) string { return string(topic) + "/" }

// OvertakingKey names the stream of an append of one event.
func OvertakingKey(of *Append) string {
	e := &of.Events[0]
	h := sha256.New()
	for _, part := range [][]byte{of.Key, SourceOf(e.Bytes), e.ID} {
		h.Write(part)
		h.Write([]byte{0})
	}
	return OvertakingsOf(of.Topic) + base64.RawURLEncoding.EncodeToString(h.Sum(nil)[:18])
}

// NewOvertaking makes the commit that keeps an outcome. The id is drawn anew.
func NewOvertaking(id string, of *Append, o *Outcome) *Commit {
	s, at := &o.Streams[0], o.Position
	data, _ := json.Marshal(overtaking{s.FirstRevision, s.FirstOffset, at.Shard, at.History}) // of numbers
	return NewSystem(Overtakings, OvertakingKey(of), Expect{}, &Event{ID: id, Type: "overtaken", ContentType: "application/json", Data: data}, nil)
}

// ReadOvertaking reads the outcome from a recorded event.
func ReadOvertaking(recorded []byte) (o Outcome, err error) {
	var r eventwire.Recorded
	var kept overtaking
	if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
		return o, err
	}
	if err := json.Unmarshal(r.Data, &kept); err != nil {
		return o, errs.New(errs.Corrupt, "cannot decode append note in stream %s: %w", r.Key, err)
	}
	o.Streams = []StreamOutcome{{FirstRevision: kept.Revision, LastRevision: kept.Revision, FirstOffset: kept.Offset, LastOffset: kept.Offset}}
	o.Position, o.Repeated = position.Position{Shard: kept.Shard, History: kept.History, Offset: kept.Offset}, true
	return o, nil
}
