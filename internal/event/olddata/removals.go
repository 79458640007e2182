package olddata

import "github.com/gesta-db/gesta/internal/event"

// StreamLister lists the streams of one shard.
type StreamLister interface {
	Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error)
}

// RemovedByPolicy returns the highest offset of a topic that a retention policy may have removed, or 0. Only deletions
// and erasures in a topic without any known policy rule that out.
func RemovedByPolicy(log StreamLister, removed event.TopicRemoval, hadPolicy bool) (uint64, error) {
	if removed.Offset <= removed.DeletedUpTo {
		return 0, nil
	}
	if removed.ExpiredUpTo > removed.DeletedUpTo || hadPolicy {
		return removed.Offset, nil
	}
	for _, separator := range []string{"/", ":"} { // see event.Erasure.Name
		found, _, err := log.Streams([]byte(event.Erasures), []byte(removed.Topic+separator), nil, false, 1)
		if err != nil || len(found) > 0 {
			return 0, err
		}
	}
	return removed.Offset, nil
}

// Removal describes the events that a topic has lost.
type Removal struct {
	event.TopicRemoval
	// TrimmedUpTo is the offset up to which the shard's segments have been deleted.
	TrimmedUpTo uint64
	// HadPolicy is set if a known version of the topic has a retention policy, and HadLimit if one has a limit.
	HadPolicy, HadLimit bool
}

// ByLimit returns the offset up to which a result of RemovedByPolicy may be due to a trim under a retention limit, or 0.
// Only a topic whose known policies all compact rules that out.
func (r Removal) ByLimit(byPolicy uint64) uint64 {
	if r.HadPolicy && !r.HadLimit {
		return 0
	}
	return min(byPolicy, r.TrimmedUpTo)
}
