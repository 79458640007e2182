package retention

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// IsDelayedCopy reports whether a holder is a derived topic that has missed the deadline of an immediate erasure.
func IsDelayedCopy(h receipt.Holder) bool { return h.Reason == notExpeditedReason }

// RescheduleCopies makes the erasures due that have reached the derived copies of erased streams. It removes no further
// events, so the keys may have been reused. It returns the topics that are still delayed.
// It accepts as many keys as Erase.
func (s *Erasures) RescheduleCopies(ctx context.Context, topic string, keys []string) (delayed []receipt.Holder) {
	deadline := time.Now().Add(propagationTimeout)
	holder := func(topic string) receipt.Holder { return topicHolder(topic, notExpeditedReason) }
	searching, cancel := context.WithTimeout(ctx, lineageTimeout)
	copies, err := s.o.Lineage.outputsWithSameKeys(searching, topic, keys)
	cancel()
	if err != nil {
		delayed = append(delayed, holder("*"))
	}
	for _, c := range copies {
		if !c.sameKeys {
			continue
		}
		c.keys = keys
		done := s.rescheduleCopy(ctx, &c)
		for !done && !c.paused && time.Now().Before(deadline) && retry.Sleep(ctx, leaderRetryInterval) == nil {
			done = s.rescheduleCopy(ctx, &c)
		}
		if !done || c.followed && slices.Contains(delayed, holder(c.input)) {
			delayed = append(delayed, holder(c.topic))
		}
	}
	return delayed
}

// rescheduleCopy implements RescheduleCopies for one topic. It reports false if it must be called again.
func (s *Erasures) rescheduleCopy(ctx context.Context, c *derivedCopy) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, lineageTimeout)
	defer cancel()
	arrived := true
	var requests []eraseRequest
	err := s.eachRecord(ctx, c.input, c.keys, func(original *receipt.Record) bool {
		if original.Event != "" || c.assumed && isUnrelated(original.Outputs, c.topic) {
			return true
		}
		if c.followed { // the receipt itself checks the former derived topics
			arrived = arrived && s.o.Lineage.hasReached(ctx, original, c.topic)
		}
		requests = append(requests, eraseRequest{Topic: c.topic, Key: original.Key, Now: true, Reschedule: true})
		return true
	})
	if err == nil && len(requests) > 0 {
		_, err = s.execute(ctx, requests)
	}
	hasNoErasures := errs.CodeOf(err) == errs.NotFound || errs.CodeOf(err) == errs.Unsupported // missing or Kafka-backed
	return hasNoErasures || err == nil && arrived
}

// hasReached reports whether a derived topic is known to have no readable copy of the events of a stream's erasure.
func (l *Lineage) hasReached(ctx context.Context, original *receipt.Record, topic string) bool {
	tombstone := cmp.Or(original.Offset, original.Recorded) // a new record is in the commit of its tombstone
	copied, err := l.find(ctx, streamSpec(topic, original.Key), func(e *eventwire.Recorded) bool {
		input, derived := l.InputOf(e.ID)
		return derived && e.Type != event.Tombstone && input.Shard == original.Shard && input.Offset < tombstone
	})
	return err == nil && copied == nil
}
