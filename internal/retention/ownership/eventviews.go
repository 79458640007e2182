package ownership

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// A view without with_state computes its rows from the retained events of its topic. Once it has applied the removals
// that preceded a search, it has nothing that the search could not read, so the receipt omits it. That does not hold for
// a view of states, which snapshots preserve, nor for a view of a derived topic, which keeps its own events.

// markEventViews sets EventsOf in the views of a topic's events. holders are the places that may have data from its
// removed events. A record stores the mark, because a deployment may delete the view before the receipt is read, which
// would then name it forever.
func (s *Service) markEventViews(topic string, holders []receipt.Holder) {
	for i, h := range holders {
		if h.Kind == receipt.HolderView && s.isViewOfEvents(h.Name, topic) {
			holders[i].EventsOf = topic
		}
	}
}

// markOldEventViews does the same for a record's copies that release 0.6 has written. Only the reason shows
// for which topic such a view is named. Suppose that an ownership has the topics a and b, and b is derived from a. A view
// of b is then named for each, and applying the removals of b does not clear it of the removed events of a.
func (s *Service) markOldEventViews(topic string, copies []receipt.Holder) {
	for i, h := range copies {
		if h == retention.Unreached(receipt.HolderView, h.Name, topic) {
			s.markEventViews(topic, copies[i:i+1])
		}
	}
}

// eventViews returns the names of the holders that are marked as views of a topic's events.
func eventViews(topic string, holders []receipt.Holder) (names []string) {
	for _, h := range holders {
		if h.EventsOf == topic {
			names = append(names, h.Name)
		}
	}
	return names
}

func (s *Service) isViewOfEvents(name, topic string) bool {
	r, exists := s.Meta.Resource(resource.KindView, name)
	if !exists {
		return false
	}
	v, err := r.View()
	return err == nil && v.Topic == topic && !v.WithState
}

// newestRemovals returns the newest removal of each available shard of a topic.
func (s *Service) newestRemovals(ctx context.Context, topic string) map[uint32]receipt.RemovalMark {
	ctx, cancel := context.WithTimeout(ctx, shardTimeout)
	defer cancel()
	marks := map[uint32]receipt.RemovalMark{}
	for _, shard := range s.Meta.ShardsOf(topic) {
		if mark, err := s.NewestRemoval(ctx, shard); err == nil {
			marks[shard] = mark
		}
	}
	return marks
}

// withoutUpdatedViews omits the marked views of a topic that have applied its removals. recorded is the value of
// coverage.NewestRemovals. Without it, or after a recovery, the views must have applied all removals up to the present.
func (s *Service) withoutUpdatedViews(
	ctx context.Context, topic string, recorded map[uint32]receipt.RemovalMark, holders []receipt.Holder,
) (remaining []receipt.Holder) {
	pending := eventViews(topic, holders)
	if len(pending) == 0 {
		return holders
	}
	marks := s.newestRemovals(ctx, topic)
	// If Bob's stream is deleted after the search, Ann's receipt must not name the view again until it has applied that
	// too. But a recovery reuses entry indexes, so a mark of another history shows nothing.
	for shard, mark := range recorded {
		if newest, known := marks[shard]; known && newest.History == mark.History {
			marks[shard] = mark
		}
	}
	updated := s.Erasures.UpdatedViews(ctx, topic, pending, marks)
	reason := "may have data from removed events of topic " + topic + " until every node has cleared it from the view's " +
		"files; see gesta views describe"
	for _, h := range holders {
		switch {
		case h.EventsOf != topic:
			remaining = append(remaining, h)
		case !slices.Contains(updated, h.Name):
			remaining = append(remaining, receipt.NewHolder(h.Kind, h.Name, reason))
		}
	}
	return remaining
}
