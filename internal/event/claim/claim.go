// Package claim defines the stored form of unique values.
//
// An entity has one stream in the system topic event.Unique, on its own shard. The stream's newest event has one tag
// for each of the entity's values, and names the entity unless it has none. A stream per value would be simpler, but its
// key would survive an erasure and confirm a guessed value.
//
// Keys, types and the encoding are stored, so their definitions must never change.
package claim

import (
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
)

// The types of claim events.
const (
	// Exclusive means that no other entity had any of the event's tags after its commit.
	Exclusive = "exclusive"
	// Shared means that another entity may have had one, because both had it before the constraint was built.
	Shared = "shared"
)

// StreamKey returns the key of an entity's stream. It is the prefix of the entity's other system streams.
func StreamKey(kind, key []byte) string {
	return action.Prefix(action.Entity{Kind: string(kind), Key: string(key)})
}

// CheckpointPrefix starts the key of the stream in event.Unique that holds the progress of a topic's backfill. The
// topic's name follows.
const CheckpointPrefix = "backfill/"

// NewEvent returns the event that records an entity's tags at a revision of its claim stream.
func NewEvent(of *event.Append, revision uint64, typ string, tags []string) event.Prepared {
	e := event.Event{ID: strconv.FormatUint(revision, 10), Type: typ, Tags: tags}
	if len(tags) > 0 {
		e.Data = []byte(string(of.Topic) + "/" + string(of.Key))
	}
	encoded := eventwire.AppendEvent(make([]byte, 0, eventwire.SizeEvent(&e)), &e)
	return event.Prepared{ID: []byte(e.ID), Type: []byte(typ), Bytes: encoded}
}

// Holder returns the entity whose values an event of event.Unique records. It is zero if the event records none.
func Holder(v *eventwire.View) action.Entity {
	if typ := string(v.Type); typ != Exclusive && typ != Shared {
		return action.Entity{}
	}
	_, _, data := eventwire.ViewPayload(v.Event)
	kind, key, _ := strings.Cut(string(data), "/")
	return action.Entity{Kind: kind, Key: key}
}

// Tags returns copies of an event's tags.
func Tags(v *eventwire.View) (all []string) {
	for tags := eventwire.WalkTags(v.Event); tags.Next(); {
		all = append(all, string(tags.Tag()))
	}
	return all
}
