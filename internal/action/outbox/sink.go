package outbox

import (
	"context"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Sink returns the sink for a lane that reads the outbox of a shard.
func (o *Outbox) Sink(shard uint32) subscription.Sink {
	return &sink{outbox: o, shard: shard, recent: map[pairAction]*storedReceipt{}}
}

// sink delivers the actions of one shard.
type sink struct {
	outbox *Outbox
	shard  uint32

	mu     sync.Mutex
	recent map[pairAction]*storedReceipt // the receipts that the sink wrote last, by the action that will follow them
}

// pairAction identifies an action by its stream and revision in the outbox.
type pairAction struct {
	stream   string
	revision uint64
}

// maxRecent limits the receipts that a sink remembers, at about 200 bytes each.
const maxRecent = 16 << 10

// parkedAtHopLimit is the stored reason of an action whose decision would have made its chain too long.
var parkedAtHopLimit = (&subscription.Failure{Code: entity.HopsLimit}).StoredReason()

// Deliver implements subscription.Sink. An action that is replayed after it was parked at the hop limit starts a new
// chain.
func (s *sink) Deliver(ctx context.Context, events []subscription.Event) error {
	for i := range events {
		if string(events[i].View.Type) == event.Tombstone { // the sender has been erased
			continue
		}
		e, err := Read(s.shard, &events[i].View)
		if err == nil {
			if events[i].LastFailure == parkedAtHopLimit { // only an operator's replay retries it
				e.Hops = 0
			}
			err = s.deliver(ctx, e)
		}
		if err != nil {
			return failure(err)
		}
	}
	return nil
}

// deliver delivers one action. It remembers the receipt, so that the pair's next action need not read it.
func (s *sink) deliver(ctx context.Context, e *Entry) error {
	at := pairAction{e.Stream, e.Sequence.Revision}
	s.mu.Lock()
	if r := s.recent[at]; r != nil {
		e.previous = r
		delete(s.recent, at)
	}
	s.mu.Unlock()
	written, err := s.outbox.deliver(ctx, e)
	if written == nil || written.Expected == 0 { // a stream's first revision is not known, and most pairs have one action
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.recent) == maxRecent {
		clear(s.recent)
	}
	at.revision++
	s.recent[at] = &storedReceipt{written.Expected + 1, written.Data}
	return nil
}

// Close does nothing.
func (*sink) Close() {}

// failure classifies the error of an action that has no outcome yet. An outage is retried without limit. A fault of the
// handler parks the pair once its retries are exhausted, and a loop parks it at once.
func failure(err error) *subscription.Failure {
	f, e := subscription.EntityFailure(err), errs.As(err)
	switch reason := e.Details["reason"]; {
	case e.Details["limit"] == entity.HopsLimit:
		f.Fault, f.Code = subscription.FaultPark, entity.HopsLimit
		f.Message += "; replay the action to continue with a new chain, or abandon it"
	case e.Code == errs.Invalid, e.Code == errs.TooLarge, e.Code == errs.Unsupported, reason == "handler_fault", reason == "handler_failed":
		f.Fault = subscription.FaultEvent
	case reason == "handler_timeout", reason == "circuit_breaker", reason == entity.ReasonUnreadable, reason == entity.ReasonNoFittingBuild:
		// other pairs show whose fault it is
	case e.Code == errs.Unavailable:
		f.Fault, f.Partial = subscription.FaultSink, true
	}
	return f
}
