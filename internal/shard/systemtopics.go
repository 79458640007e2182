package shard

import (
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// systemTopics lists the system topics that a shard may contain.
var systemTopics = event.SystemTopics

// recordLastEvent tracks the offset of the newest non-system event.
func (a *appliedState) recordLastEvent(events []index.Event) {
	for i := len(events) - 1; i >= 0; i-- {
		if !event.IsSystem(events[i].Topic) {
			a.lastEvent = events[i].Offset
			return
		}
	}
}

// countUserEvents counts the events of all non-system topics in each time bucket. times holds the bucket boundaries in
// Unix nanoseconds.
func (s *store) countUserEvents(times []int64) ([]uint64, error) {
	counts, err := s.ix.Counts(nil, times)
	for _, topic := range systemTopics {
		if err != nil {
			return nil, err
		}
		var own []uint64
		own, err = s.ix.Counts([]byte(topic), times)
		for i, n := range own {
			counts[i] -= min(n, counts[i]) // an event may have arrived between the two counts
		}
	}
	return counts, err
}
