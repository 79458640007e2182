package retention

import (
	"cmp"
	"context"
	"math"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// Deleting a topic removes its undelivered tombstones. A reader then passes their offsets without applying them, so its
// position no longer shows that it has kept erased data.

// storeCheckpoints brings the stored positions of a topic's subscriptions up to date. The topic's deletion stops their
// workers, after which a position in a sink can no longer be read. A failure only adds holders to the topic's receipts.
func (s *Erasures) storeCheckpoints(ctx context.Context, topic string) {
	ctx, cancel := context.WithTimeout(ctx, removalTimeout/2)
	defer cancel()
	if _, err := fanOut(ctx, s, methodCheckpoints, topic, s.handleCheckpoints); err != nil {
		s.r.o.Logger.Warn("cannot store the positions of a topic's subscriptions before its deletion; its receipts may name them",
			"topic", topic, "error", err)
	}
}

// handleCheckpoints serves storeCheckpoints for the shards that this node leads.
func (s *Erasures) handleCheckpoints(ctx context.Context, topic string) (_ []receipt.Record, failure error) {
	for _, w := range s.r.workers.all() {
		last, err := w.Shard.NewestRetained([]byte(topic), math.MaxInt64)
		if err == nil && last > 0 {
			err = s.o.StoreCheckpoints(ctx, w.Number, w.Log, topic, last)
		}
		failure = cmp.Or(failure, err)
	}
	return nil, failure
}

// recordUnread records the readers that have not received all events of a topic that is about to be removed. No
// reader may block the removal, so all count as behind if their positions are unknown.
func (w *Worker) recordUnread(ctx context.Context, topic string) error {
	last, err := w.Shard.NewestRetained([]byte(topic), math.MaxInt64)
	if err != nil || last == 0 || w.Readers == nil {
		return err
	}
	unread, err := w.findUnread(ctx, topic, last)
	if err == nil {
		err = w.appendUnread(ctx, topic, unread)
		if errs.CodeOf(err) != errs.TooLarge {
			return err
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	w.Logger.Warn("cannot record which readers of a deleted topic are behind; its receipts will name all of them",
		"topic", topic, "error", err)
	return w.appendUnread(ctx, topic, []coverage.Unread{
		{Kind: receipt.HolderSubscription, Name: "*", UpTo: last},
		{Kind: receipt.HolderSource, Name: "*", UpTo: last},
	})
}

// findUnread returns a range for each reader that has not received a topic's events up to an offset.
func (w *Worker) findUnread(ctx context.Context, topic string, last uint64) (all []coverage.Unread, _ error) {
	ctx, cancel := context.WithTimeout(ctx, removalTimeout/2) // a checkpoint may be in an unavailable shard
	defer cancel()
	readers, err := w.Readers(ctx, w.Number, w.Log, last)
	for _, r := range readers {
		if received := r.receivedUpTo(topic); received < last {
			all = append(all, coverage.Unread{Kind: r.Kind, Name: r.Name, After: received, UpTo: last})
		}
	}
	return all, err
}

// appendUnread adds ranges to a topic's coverage record.
func (w *Worker) appendUnread(ctx context.Context, topic string, all []coverage.Unread) error {
	if len(all) == 0 {
		return nil
	}
	w.causesMu.Lock()
	defer w.causesMu.Unlock()
	key := coverage.TopicKey(topic)
	record, err := loadCoverage(ctx, w.Log, key)
	if err != nil {
		return err
	}
	for _, unread := range all {
		record.Unread = addUnread(record.Unread, unread)
	}
	return w.appendCoverage(ctx, map[string]coverage.Record{key: record}, key)
}

// receivedUpTo returns an offset up to which the reader needs no event of a topic.
func (r *LaggingReader) receivedUpTo(topic string) uint64 {
	if !r.Reads(topic) {
		return math.MaxUint64
	}
	offset := r.Position
	for _, parked := range r.Parked {
		if parked.Topic == topic {
			offset = min(offset, parked.Offset-1)
		}
	}
	return offset
}

// maxSeparateUnread is the length from which a list merges a reader's ranges even if it has read the events between them.
const maxSeparateUnread = 32

// addUnread adds a range to a list. It ends no earlier than those in the list.
func addUnread(all []coverage.Unread, u coverage.Unread) []coverage.Unread {
	for i, known := range all {
		merges := u.After <= known.UpTo || len(all) >= maxSeparateUnread
		if known.Kind == u.Kind && known.Name == u.Name && merges {
			all[i].After = min(known.After, u.After)
			all[i].UpTo = max(known.UpTo, u.UpTo)
			return all
		}
	}
	return append(all, u)
}
