package event

import (
	"bytes"
	"slices"
)

// A client may append a deletion itself, for instance when it copies a topic. It then means what it says: the stream
// ends there.

// checkDeletions holds that deletions are the last events of their streams.
func (m *maker) checkDeletions(events []Prepared) error {
	for i := range events {
		if string(events[i].Type) == Tombstone && i < len(events)-1 {
			m.event = i
			return m.refuse("type", invalid("%s deletes the stream and must be its last event in the commit", Tombstone))
		}
	}
	return nil
}

// deletionProblem says what is wrong with an event of type Tombstone.
func (m *maker) deletionProblem(p *parts) (name string, bad *problem) {
	switch {
	case len(p.data) > 0:
		return "data", invalid("has %d bytes, but must be empty for a %s event; put the data in an event of another type", len(p.data), Tombstone)
	case len(m.commit.Streams[m.stream].Key) == 0:
		return "type", invalid("%s deletes an entity and requires a stream key", Tombstone)
	}
	return "", nil
}

// allowNewLife lets the commit continue its streams behind their deletion, as a copy of such streams asks for.
func (c *Commit) allowNewLife() {
	for i := range c.Streams {
		if topic := c.Streams[i].Topic; !c.allowsNewLife(topic) {
			c.NewLife = append(c.NewLife, topic)
		}
	}
}

func (c *Commit) allowsNewLife(topic []byte) bool {
	return slices.ContainsFunc(c.NewLife, func(t []byte) bool { return bytes.Equal(t, topic) })
}

// MayFollowDeletion reports whether an append of the commit may continue a deleted stream: its kind allows a new life,
// the commit copies one, or it was decided on that very event, or about an entity, whose state says so. A stream
// without a key is no entity: the first release took such an event there, and it ends nothing.
func (c *Commit) MayFollowDeletion(stream int) bool {
	return len(c.Streams[stream].Key) == 0 || len(c.RestsOn) > 0 || c.Request != nil || c.allowsNewLife(c.Streams[stream].Topic)
}
