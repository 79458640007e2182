package event

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// A stream is erased by a Tombstone event whose metadata says that it removes the stream's history. Unlike the deletion
// of an entity, it does not end the stream. The events to remove are recorded in the same commit in a system topic that
// only the server writes, so a client cannot remove events with an append.

// Erasures is the system topic that records requested erasures. Each stream is one erasure, and its newest event is the
// current state.
const Erasures = "@erasures"

// OwnerErasures is the system topic that records the erasures of owners; see package ownership.
const OwnerErasures = "@ownererasures"

// RemovesHistoryName is the metadata name that, with the value "true", makes a tombstone remove the earlier events.
const RemovesHistoryName = "removes_history"

// RemovesHistory reports whether an encoded gesta.v1.Event is a tombstone that removes the earlier events.
func RemovesHistory(event []byte) bool {
	if !bytes.Contains(event, []byte(RemovesHistoryName)) {
		return false
	}
	var e eventwire.Event
	return eventwire.AliasEvent(event, &e) == nil && e.Type == Tombstone && e.Metadata[RemovesHistoryName] == "true"
}

// EndsStream reports whether the event deletes its stream, so that only a recreation can follow.
func (p *Prepared) EndsStream() bool { return string(p.Type) == Tombstone && !RemovesHistory(p.Bytes) }

// NewErasureTombstone returns the commit that erases a stream's history. id must be unique.
func NewErasureTombstone(topic, key, id string, expect Expect, at time.Time) *Commit {
	b := eventwire.AppendEvent(nil, &Event{ID: id, Type: Tombstone, Time: at, Metadata: map[string]string{RemovesHistoryName: "true"}})
	return &Commit{
		Streams: []Append{{
			Topic: []byte(topic), Key: []byte(key), Expect: expect, Events: []Prepared{{ID: []byte(id), Type: []byte(Tombstone), Bytes: b}},
			State: &State{Payload: Payload{Type: Tombstone}},
		}},
		RecreateTopics: [][]byte{[]byte(topic)}, Bytes: len(b),
	}
}

// Erasure describes the events to erase from a stream and the progress of the erasure.
type Erasure struct {
	Topic string `json:"topic"`
	Key   string `json:"key"`
	// Event is the ID of the individual events to erase, usually one. If it is empty, the stream's whole history is
	// erased.
	Event string `json:"event,omitempty"`
	// First and End are the revision range [First, End). If Event is set, other events in the range are retained.
	First uint64 `json:"first"`
	End   uint64 `json:"end"`
	// Tombstone is the ID of the event that bounds the erasure if End is 0 because the revision was not known yet.
	Tombstone string `json:"tombstone,omitempty"`
	// Offset is the offset of the tombstone, or of the first individually erased event.
	Offset uint64 `json:"offset,omitempty"`
	// Events is the number of erased events, and Since is the recorded time of the first.
	Events uint64    `json:"events"`
	Since  time.Time `json:"since,omitzero"`
	// Actions is the number of the entity's pending timers and undelivered commands that the erasure has discarded.
	Actions uint64 `json:"actions,omitempty"`
	// Requested is the time of the request. Due is when the files must be rewritten, or zero if there is no deadline.
	Requested time.Time `json:"requested"`
	Due       time.Time `json:"due,omitzero"`
	// Caller made the request. It is zero unless an audit resource existed at that time.
	Caller Caller `json:"caller,omitzero"`
	// Reimport lists the sources that may ingest the stream's events again, because a recovery or restore has rewound
	// them. The erasure is not complete until it is repeated after they have caught up.
	Reimport []string `json:"reimport,omitempty"`
	// Removed is set once readers no longer receive the events.
	Removed bool `json:"removed,omitempty"`
	// Removal is the entry of the removal record that requires the files to be rewritten, or 0 if that is not due yet.
	Removal uint64 `json:"removal,omitempty"`
	// ClaimsEnd is the revision of the entity's newest claim at that removal, which has kept it. It is 0 if there was
	// none, or if release 0.5 or earlier recorded the removal.
	ClaimsEnd uint64 `json:"claims_end,omitempty"`
	// Cause determines whether a restore repeats the erasure.
	Cause ErasureCause `json:"cause,omitempty"`
	// Anchor is the recorded time of the first erased event other than a tombstone. It distinguishes the owner's
	// stream from other uses of its key, and is set only for CauseOwner.
	Anchor time.Time `json:"anchor,omitzero"`
	// AnchorOffset is the offset of that event. Recorded times repeat after the clock was ahead, and offsets repeat
	// after a restore, so only both identify it.
	AnchorOffset uint64 `json:"anchor_offset,omitempty"`
	// FollowsDeletion is set if an earlier use of the key was deleted, and no request has named it since.
	FollowsDeletion bool `json:"follows_deletion,omitempty"`
	// Prior is the newest request that this record replaces, with its progress at that time; see NewestRequest.
	Prior *Erasure `json:"prior,omitempty"`
	// Rewritten is the newest complete record, of any cause, that this one replaces. It keeps earlier receipts closed.
	Rewritten Rewrite `json:"rewritten,omitzero"`
	// Inputs has the topics whose tombstones have reached a derived stream since a request last named it, newest first.
	// Their records for the same key have the causes.
	Inputs []ErasureInput `json:"inputs,omitempty"`
	// Reported is what a derived stream's receipt described before this record, unless this one is a request.
	Reported *Erasure `json:"reported,omitempty"`
	// Outputs has the topics that may have been derived from Topic, also indirectly, at the time of the request. It is nil
	// if they are unknown.
	Outputs []string `json:"outputs,omitzero"`
	// RowKeys has the keys in Topic that a captured row has had before or after an update of its key.
	RowKeys []string `json:"row_keys,omitempty"`
	// RowKeysIncomplete is set if RowKeys may lack a key.
	RowKeysIncomplete bool `json:"row_keys_incomplete,omitempty"`
	// Repositories has the backup repositories that were known when this record, or one that it replaces, was requested.
	Repositories []ErasureRepository `json:"repositories,omitempty"`
	// Unmatched is set if the request found no stream. It has no tombstone and no receipt, but a restore repeats it.
	Unmatched bool `json:"unmatched,omitempty"`
}

// ErasureRepository is a location to which a backup has written.
type ErasureRepository struct {
	Backup   string `json:"backup"`
	Location string `json:"location"`
	// Until is when the backup got another location, or zero if it still had this one.
	Until time.Time `json:"until,omitzero"`
}

// ErasureInput locates the Erasure whose tombstone a source has propagated. It is zero if that is unknown.
type ErasureInput struct {
	Topic string `json:"topic"`
	Shard uint32 `json:"shard"`
}

// Rewrite has the fields of a complete Erasure that show which events have left the files, and when.
type Rewrite struct {
	End     uint64    `json:"end"`
	Offset  uint64    `json:"offset"`
	Due     time.Time `json:"due"`
	Removal uint64    `json:"removal"`
	// Earlier has the newest rewrites of earlier uses of the key, oldest first. Their receipts must not wait until the
	// replicas and views have applied this one.
	Earlier []Rewrite `json:"earlier,omitempty"`
}

// maxEarlierRewrites limits the record of a key that is erased repeatedly. An older receipt waits for the oldest rewrite.
const maxEarlierRewrites = 4

// Covering returns the oldest known rewrite that has removed the revisions before end, which must not exceed r.End.
func (r Rewrite) Covering(end uint64) Rewrite {
	for _, earlier := range r.Earlier {
		if earlier.End >= end {
			return earlier
		}
	}
	return r
}

// LastRewrite returns the Rewritten of a record that replaces e.
func (e *Erasure) LastRewrite() Rewrite {
	if e.Removal == 0 || e.Unmatched {
		return e.Rewritten
	}
	previous, earlier := e.Rewritten, e.Rewritten.Earlier
	if 0 < previous.End && previous.End < e.End {
		previous.Earlier = nil
		earlier = append(slices.Clip(earlier), previous)
	}
	earlier = earlier[max(0, len(earlier)-maxEarlierRewrites):]
	return Rewrite{End: e.End, Offset: e.Offset, Due: e.Due, Removal: e.Removal, Earlier: earlier}
}

// Name returns the key of the erasure's stream in the Erasures topic. The topic is followed by a slash for a whole
// stream and by a colon for individual events.
func (e *Erasure) Name() string {
	if e.Event == "" {
		return e.Topic + "/" + e.Key
	}
	return e.EventsName() + e.Event
}

// EventsName returns the common prefix of the names of the stream's individual event erasures.
func (e *Erasure) EventsName() string {
	return e.Topic + ":" + strconv.Itoa(len(e.Key)) + ":" + e.Key + ":"
}

// NewErasure returns the commit that records an erasure's progress. id must be unique.
func NewErasure(id string, e *Erasure) *Commit {
	data, _ := json.Marshal(e) // cannot fail for strings and numbers
	return NewSystem(Erasures, e.Name(), Expect{}, &Event{ID: id, Type: "erasure.changed", ContentType: "application/json", Data: data}, nil)
}

// ParseErasure decodes the data of an event created by NewErasure. name is the key of its stream, for error messages.
func ParseErasure(name string, data []byte) (e Erasure, err error) {
	if err := json.Unmarshal(data, &e); err != nil {
		return e, errs.New(errs.Corrupt, "cannot decode erasure %s: %w", name, err)
	}
	return e, nil
}
