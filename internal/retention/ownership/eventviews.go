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

// pendingView returns the holder for a view of a topic's events that may not have applied a removal.
// Stored records are matched against it, so rewording the reason would leave their views named forever.
func pendingView(name, topic string) receipt.Holder {
	reason := "may have data from removed events of topic " + topic + " until every node has cleared it from the view's " +
		"files; see gesta views describe"
	return receipt.Holder{Kind: receipt.HolderView, Name: name, Reason: reason}
}

// withPendingViews returns the places that may have data from a topic's removed events, with pendingView for each view
// of its events. A record stores them in that form, because the view may be deleted before the receipt is read.
func (s *Service) withPendingViews(topic string, holders []receipt.Holder) (all []receipt.Holder) {
	for _, h := range holders {
		if h == retention.Unreached(receipt.HolderView, h.Name, topic) && s.isViewOfEvents(h.Name, topic) {
			h = pendingView(h.Name, topic)
		}
		all = append(all, h)
	}
	return all
}

func (s *Service) isViewOfEvents(name, topic string) bool {
	r, exists := s.Meta.Resource(resource.KindView, name)
	if !exists {
		return false
	}
	v, err := r.View()
	return err == nil && v.Topic == topic && !v.WithState
}

// pendingViews returns the names of the holders that are a pendingView of a topic.
func pendingViews(topic string, holders []receipt.Holder) (names []string) {
	for _, h := range holders {
		if h == pendingView(h.Name, topic) {
			names = append(names, h.Name)
		}
	}
	return names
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

// withoutUpdatedViews omits the views of a topic's events that have applied its removals. recorded is the value of
// coverage.NewestRemovals. Without it, or after a recovery, the views must have applied all removals up to the present.
func (s *Service) withoutUpdatedViews(
	ctx context.Context, topic string, recorded map[uint32]receipt.RemovalMark, holders []receipt.Holder,
) []receipt.Holder {
	holders = s.withPendingViews(topic, holders) // release 0.6 does not distinguish them
	pending := pendingViews(topic, holders)
	if len(pending) == 0 {
		return holders
	}
	marks := s.newestRemovals(ctx, topic)
	for shard, mark := range recorded {
		if newest, known := marks[shard]; known && newest.History == mark.History {
			marks[shard] = mark
		}
	}
	updated := s.Erasures.UpdatedViews(ctx, topic, pending, marks)
	return slices.DeleteFunc(holders, func(h receipt.Holder) bool {
		return h == pendingView(h.Name, topic) && slices.Contains(updated, h.Name)
	})
}
