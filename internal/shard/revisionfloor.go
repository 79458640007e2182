package shard

// RevisionFloor returns the highest revision of the topic's streams that were deleted entirely, or 0 if there is none.
// A new stream starts above it.
func (s *store) RevisionFloor(topic []byte) uint64 { return s.removed.load().forTopic(topic).Floor }
