package event

import (
	"bytes"
	"encoding/json"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/errs"
)

// A stream is deleted by an event of type Tombstone that says in its metadata that it removes what was before it. Unlike the end of an entity it ends nothing:
// the stream goes on behind it. What is to go stands beside it, in the same commit, in a system topic that only the server writes; no client can have events
// removed by an append.

// Erasures is the system topic that keeps what people have had removed. Each stream of it is one removal, and the newest event counts.
const Erasures = "@erasures"

// RemovesHistoryName is the metadata name by which a tombstone says that what was before it goes: with the value true.
const RemovesHistoryName = "removes_history"

// RemovesHistory reports whether a tombstone, an encoding of gesta.v1.Event, removes what was before it.
func RemovesHistory(event []byte) bool {
	if !bytes.Contains(event, []byte(RemovesHistoryName)) {
		return false
	}
	var e eventwire.Event
	return eventwire.AliasEvent(event, &e) == nil && e.Type == Tombstone && e.Metadata[RemovesHistoryName] == "true"
}

// EndsStream reports whether nothing but a new life follows the event.
func (p *Prepared) EndsStream() bool { return string(p.Type) == Tombstone && !RemovesHistory(p.Bytes) }

// NewRemoval makes the commit that deletes a stream. The id is drawn anew for each.
func NewRemoval(topic, key, id string, expect Expect, at time.Time) *Commit {
	b := eventwire.AppendEvent(nil, &Event{ID: id, Type: Tombstone, Time: at, Metadata: map[string]string{RemovesHistoryName: "true"}})
	return &Commit{
		Streams: []Append{{Topic: []byte(topic), Key: []byte(key), Expect: expect, Events: []Prepared{{ID: []byte(id), Type: []byte(Tombstone), Bytes: b}}}},
		State:   &State{Payload: Payload{Type: Tombstone}}, NewLife: [][]byte{[]byte(topic)}, Bytes: len(b),
	}
}

// Erasure is what is to go of a stream, and how far that has come.
type Erasure struct {
	Topic string `json:"topic"`
	Key   string `json:"key"`
	// Event is the id of the events that go alone, mostly one; empty: all that the stream had.
	Event string `json:"event,omitempty"`
	// First and End are the revisions: from the first, included, to the end, excluded. Between them, events with other ids than Event stay.
	First uint64 `json:"first"`
	End   uint64 `json:"end"`
	// Tombstone is the id of the event behind which nothing goes, where End is 0: it was not known then.
	Tombstone string `json:"tombstone,omitempty"`
	// Offset is that of the tombstone, or of the first event that goes alone.
	Offset uint64 `json:"offset,omitempty"`
	// Events is how many there were, and Since when the first was recorded.
	Events uint64    `json:"events"`
	Since  time.Time `json:"since,omitzero"`
	// Requested is when somebody asked for it, and Due when files are rewritten for its sake; zero: they need not be.
	Requested time.Time `json:"requested"`
	Due       time.Time `json:"due,omitzero"`
	// Removed: no reader is given the events any more.
	Removed bool `json:"removed,omitempty"`
	// Removal is the entry of the removal from which on files must lack them; 0: that is not due.
	Removal uint64 `json:"removal,omitempty"`
}

// Name is that of the erasure's stream among the Erasures. Those of whole streams have a slash behind the topic, and those of single events a colon.
func (e *Erasure) Name() string {
	if e.Event == "" {
		return e.Topic + "/" + e.Key
	}
	return e.EventsName() + e.Event
}

// EventsName is what the names of erasures of a stream's single events begin with.
func (e *Erasure) EventsName() string {
	return e.Topic + ":" + strconv.Itoa(len(e.Key)) + ":" + e.Key + ":"
}

// NewErasure makes the commit that keeps how far an erasure has come. The id is drawn anew for each.
func NewErasure(id string, e *Erasure) *Commit {
	data, _ := json.Marshal(e) // of texts and numbers
	return NewSystem(Erasures, e.Name(), Expect{}, &Event{ID: id, Type: "erasure.changed", ContentType: "application/json", Data: data}, nil)
}

// ParseErasure reads the data of an event of NewErasure, which is of the stream with the name.
func ParseErasure(name string, data []byte) (e Erasure, err error) {
	if err := json.Unmarshal(data, &e); err != nil {
		return e, errs.New(errs.Corrupt, "cannot decode erasure %s: %w", name, err)
	}
	return e, nil
}
