package event

import (
	"encoding/json"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Decisions is the system topic that stores a decision's command ID, reply and snapshot while its event makes the round
// trip through Kafka, for a Kafka-backed topic. Each stream has the key "topic/key", and its newest event is the
// current note.
const Decisions = "@decisions"

// decisionNote is the data of an event in the Decisions topic.
type decisionNote struct {
	Source   string   `json:"source,omitempty"`
	ID       string   `json:"id"`
	Command  []byte   `json:"command,omitempty"`
	Digest   []byte   `json:"digest,omitempty"`
	Reply    *Payload `json:"reply,omitempty"`
	State    *State   `json:"state,omitempty"`
	Revision uint64   `json:"revision,omitempty"`
}

// HasDecisionData reports whether a single-event commit has a command ID or a snapshot in addition to the event.
func (c *Commit) HasDecisionData() bool { return len(c.CommandID) > 0 || c.Streams[0].State != nil }

// DecisionData returns the parts of a single-event commit other than the event.
func (c *Commit) DecisionData() *DecisionData {
	b := &DecisionData{CommandID: c.CommandID, State: c.Streams[0].State}
	if len(c.CommandID) > 0 {
		b.Digest, b.Reply = c.Digest(), c.Reply
	}
	switch e := c.Streams[0].Expect; e.Kind {
	case None:
		b.Revision = 1
	case Exact:
		b.Revision = e.Revision + 1
	}
	return b
}

// NewDecisionNote returns the commit that stores the decision data of another commit. id must be unique.
func NewDecisionNote(id string, of *Commit, b *DecisionData) *Commit {
	s := &of.Streams[0]
	n := decisionNote{
		Source: string(SourceOf(s.Events[0].Bytes)), ID: string(s.Events[0].ID), Command: b.CommandID, Digest: b.Digest[:], Reply: b.Reply,
		State: b.State, Revision: b.Revision,
	}
	data, _ := json.Marshal(&n) // cannot fail for strings and bytes
	return NewSystem(Decisions, DecisionNoteKey(s.Topic, s.Key), Expect{}, &Event{ID: id, Type: "decided", ContentType: "application/json", Data: data}, nil)
}

// DecisionNoteKey returns the key of the Decisions stream for a stream.
func DecisionNoteKey(topic, key []byte) string { return string(topic) + "/" + string(key) }

// ParseDecisionNote decodes a recorded event created by NewDecisionNote and reports whether it belongs to e.
func ParseDecisionNote(recorded []byte, e *Prepared) (b *DecisionData, matches bool, err error) {
	var r eventwire.Recorded
	var n decisionNote
	if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
		return nil, false, err
	}
	if err := json.Unmarshal(r.Data, &n); err != nil {
		return nil, false, errs.New(errs.Corrupt, "cannot decode the stored command ID, reply and snapshot in internal stream %s: %w", r.Key, err)
	}
	b = &DecisionData{CommandID: n.Command, Reply: n.Reply, State: n.State, Revision: n.Revision}
	copy(b.Digest[:], n.Digest)
	return b, n.ID == string(e.ID) && n.Source == string(SourceOf(e.Bytes)), nil
}
