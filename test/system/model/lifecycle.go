package model

// Loss describes whether a topic has lost events other than by an erasure request.
type Loss int

// A loss is only possible if it may consist of tombstones, or of deleted streams that were erased afterward.
const (
	NoLoss Loss = iota
	PossibleLoss
	CertainLoss
)

func (m *Model) recordLoss(topic string, loss Loss) { m.Losses[topic] = max(m.Losses[topic], loss) }

func (m *Model) lossOf(topic string) Loss {
	for _, stream := range m.Streams[topic] {
		if stream.OnlyDeleted {
			return CertainLoss
		}
	}
	return m.Losses[topic]
}

// removeOldest removes a stream's first events, and the tombstone before them.
func (m *Model) removeOldest(topic string, stream *Stream, count int) {
	stream.Events = stream.Events[count:]
	if count > 0 {
		stream.Deleted = 0
		m.recordLoss(topic, CertainLoss)
	} else if stream.Deleted > 0 {
		m.recordLoss(topic, PossibleLoss)
	}
}

// Delete replaces a stream's events with a tombstone.
func (m *Model) Delete(topic, key string) {
	m.Streams[topic][key] = &Stream{Deleted: m.Step, Removed: countStored(m.Events(topic, key)), OnlyDeleted: true}
	m.recordLoss(topic, PossibleLoss)
	m.Audit = append(m.Audit, "DeleteStream")
}

// DeleteTopic deletes a topic with its events and tombstones, and creates it again.
func (m *Model) DeleteTopic(topic string) {
	for key, stream := range m.Streams[topic] {
		m.removeOldest(topic, stream, len(stream.Events))
		m.Streams[topic][key] = &Stream{}
	}
	m.recordLoss(topic, PossibleLoss)
	m.MissedTombstones = m.MissedTombstones || m.Lagging && topic == Reviews
	m.RebuildsViews = true
	m.Audit = append(m.Audit, "DeleteTopic")
}

// Expire removes the reviews that precede the current step.
func (m *Model) Expire() {
	for _, stream := range m.Streams[Reviews] {
		expired := len(stream.Events)
		if expired > 0 && stream.Events[expired-1].Step == m.Step {
			expired--
		}
		m.removeOldest(Reviews, stream, expired)
	}
}

// Compact keeps the newest event of each review, and the events of each order's two newest snapshots.
func (m *Model) Compact() {
	for topic, kept := range map[string]int{Reviews: 1, Orders: 2} {
		for _, stream := range m.Streams[topic] {
			superseded := max(len(stream.Events)-kept, 0)
			if topic == Orders {
				stream.Folded = append(stream.Folded, stream.Events[:superseded]...)
			}
			m.removeOldest(topic, stream, superseded)
		}
	}
}
