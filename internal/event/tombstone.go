package event

import (
	"bytes"
	"slices"
)

// A client can append a tombstone itself, for example when it copies a topic. The tombstone has its usual effect: the
// stream ends there.

// checkDeletions checks that a tombstone is the last event of its stream in the commit.
func (m *builder) checkDeletions(events []Prepared) error {
	for i := range events {
		if string(events[i].Type) == Tombstone && i < len(events)-1 {
			m.event = i
			return m.reject("type", invalid("%s deletes the stream and must be its last event in the commit", Tombstone))
		}
	}
	return nil
}

// deletionProblem validates an event of type Tombstone.
func (m *builder) deletionProblem(p *eventFields) (name string, bad *problem) {
	switch {
	case len(p.data) > 0:
		return "data", invalid("has %d bytes, but must be empty for a %s event; put the data in an event of another type", len(p.data), Tombstone)
	case len(m.commit.Streams[m.stream].Key) == 0:
		return "type", invalid("%s deletes an entity and requires a stream key", Tombstone)
	}
	return "", nil
}

// allowRecreation lets the commit recreate deleted streams, which is necessary to copy streams that were recreated.
func (c *Commit) allowRecreation() {
	for i := range c.Streams {
		if topic := c.Streams[i].Topic; !c.allowsRecreation(topic) {
			c.RecreateTopics = append(c.RecreateTopics, topic)
		}
	}
}

// allowsRecreation reports whether the commit may recreate deleted streams of a topic.
func (c *Commit) allowsRecreation(topic []byte) bool {
	return slices.ContainsFunc(c.RecreateTopics, func(t []byte) bool { return bytes.Equal(t, topic) })
}

// MayFollowDeletion reports whether an append may continue a deleted stream. It may if the entity kind allows
// recreation, if the commit copies a recreated stream, or if the commit was decided on that tombstone or on an entity's
// state, which reflects the deletion. A stream without a key is not an entity: the first release accepted tombstones
// there, and they do not end the stream. Neither does one in a system topic, where it marks an erasure.
// stream is an index for Checked. A guard recreates nothing.
func (c *Commit) MayFollowDeletion(stream int) bool {
	s := c.Checked(stream)
	decided := len(s.ExpectedID) > 0 || c.Transaction != nil || stream == 0 && c.Request != nil
	return decided || len(s.Key) == 0 || len(s.Events) > 0 && c.allowsRecreation(s.Topic) || IsSystem(s.Topic)
}
