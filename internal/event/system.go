package event

import "github.com/gesta-db/gesta/api/eventwire"

// Cursors is the system topic in which a shard stores the checkpoints of the subscriptions that read it. System topics
// start with @, which is invalid in user topics. Each shard has its own; they are not declared and always count as in
// use. Except for Inbox, Unique, Outbox and Timers, only workers on the shard's leader write to them. A read of the
// whole shard skips their events, which appear as gaps in the offsets.
const Cursors = "@cursors"

// Tables is the system topic that holds the definitions of captured tables; see package tabledef.
const Tables = "@tables"

// Outbox and Timers are the system topics that hold the actions of decisions, in the shard of the deciding entity: the
// commands to send now, and those to send later. See package action.
const (
	Outbox = "@outbox"
	Timers = "@timers"
)

// HoldsActions reports whether the append is to the Outbox or Timers topic.
func (s *Append) HoldsActions() bool { return string(s.Topic) == Outbox || string(s.Topic) == Timers }

// SystemTopics lists all system topics.
var SystemTopics = [...]string{
	Cursors, Decisions, InterleavedWrites, Erasures, OwnerErasures, Tables, Inbox, Unique, Outbox, Timers,
}

// IsSystem reports whether topic is a system topic.
func IsSystem(topic []byte) bool { return len(topic) > 0 && topic[0] == '@' }

// NewSystem returns a commit of one event to a stream of a system topic. The event ID must be unique, except that a
// retry of the same write reuses it. state may be nil.
func NewSystem(topic, key string, expect Expect, e *Event, state *State) *Commit {
	b := eventwire.AppendEvent(make([]byte, 0, eventwire.SizeEvent(e)), e)
	c := &Commit{Bytes: len(b), Streams: []Append{{
		Topic: []byte(topic), Key: []byte(key), Expect: expect, State: state,
		Events: []Prepared{{ID: []byte(e.ID), Type: []byte(e.Type), Bytes: b}},
	}}}
	if state != nil {
		c.Bytes += len(state.Data)
	}
	return c
}

// With appends the streams and conditions of other to c, so that both are written atomically. other must not have a
// command ID.
func (c *Commit) With(other *Commit) *Commit {
	c.Streams = append(c.Streams, other.Streams...)
	c.RecreateTopics = append(c.RecreateTopics, other.RecreateTopics...)
	c.Conditions = append(c.Conditions, other.Conditions...)
	c.Bytes += other.Bytes
	c.NotBefore = max(c.NotBefore, other.NotBefore)
	return c
}
