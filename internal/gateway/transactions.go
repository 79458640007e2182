package gateway

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// transactionIDSuffixBytes is the room that the ID of a transaction leaves for the indexes in the IDs of its events.
const transactionIDSuffixBytes = 16

// Transaction is a transaction in flight. Its ID may be empty.
type Transaction struct {
	entity.Transaction
	// JSON requests the replies as JSON; see entity.Request.
	JSON bool
	// Deadline is when the caller stops waiting. The zero time means DefaultTimeout from now.
	Deadline time.Time
}

// StartTransaction submits a transaction, and calls done once its result is set. done must not block. It blocks, at
// most until ctx ends, only to look up a topic that this node does not know.
func (es *entityService) StartTransaction(ctx context.Context, caller Caller, t *Transaction, done func()) {
	now, shift := es.clock.Now(), es.router.testClockOffset()
	if t.Deadline.IsZero() {
		t.Deadline = now.Add(DefaultTimeout)
	}
	for _, c := range t.Commands {
		c.Received, c.Deadline, c.ClockShift = now, t.Deadline, shift
	}
	t.Done = func(*entity.Transaction) {
		if t.Err != nil || !t.JSON || !slices.ContainsFunc(t.Results, hasBinaryReply) {
			done()
			return
		}
		go func() {
			es.convertReplies(ctx, t)
			done()
		}()
	}
	shard, err := es.prepareTransaction(ctx, caller, t)
	if err != nil {
		t.Err = err
		done()
		return
	}
	digest := t.Digest()
	if t.ID == "" {
		t.ID = es.router.ids.next()
	} else if es.findTransaction(shard, t, digest) {
		t.Done(&t.Transaction)
		return
	}
	es.dispatcher.Transact(&t.Transaction, digest)
}

// Transact executes a transaction and waits for its result, which is valid if the error is nil.
func (es *entityService) Transact(ctx context.Context, caller Caller, t *Transaction) error {
	if d, ok := ctx.Deadline(); ok {
		t.Deadline = InnerDeadline(es.clock.Now(), d)
	}
	done := make(chan struct{})
	es.StartTransaction(ctx, caller, t, func() { close(done) })
	select {
	case <-done:
		return t.Err
	case <-ctx.Done():
		t.Cancel()
		return errs.New(errs.UnknownOutcome, "outcome of the transaction is unknown; retry with the same ID: %w", ctx.Err())
	}
}

// prepareTransaction authorizes and validates a transaction, and returns its shard.
func (es *entityService) prepareTransaction(ctx context.Context, caller Caller, t *Transaction) (shard uint32, err error) {
	if err := es.checkTransaction(caller, t); err != nil {
		return 0, err
	}
	unknown := slices.IndexFunc(t.Commands, func(c *entity.Call) bool { return !es.appender.topics.HasTopic([]byte(c.Kind)) })
	if unknown >= 0 { // one refresh covers all topics
		ctx, cancel := context.WithDeadline(ctx, t.Deadline)
		defer cancel()
		if _, _, err := es.log.Topic(ctx, []byte(t.Commands[unknown].Kind)); err != nil {
			return 0, err
		}
	}
	return es.locateTransaction(t)
}

// checkTransaction authorizes and validates a transaction's ID and commands.
func (es *entityService) checkTransaction(caller Caller, t *Transaction) error {
	switch n, maxID := len(t.Commands), es.limits.IDBytes-transactionIDSuffixBytes; {
	case n == 0:
		return errs.New(errs.Invalid, "commands must contain at least one command").With("field", "commands")
	case n > event.MaxTransactionCommands:
		return errs.New(errs.TooLarge, "commands has %d entries, exceeding the fixed limit of %d for a transaction; use several transactions or a saga", n, event.MaxTransactionCommands).
			With("field", "commands").With("limit", "transaction_commands").With("max", strconv.Itoa(event.MaxTransactionCommands))
	case len(t.ID) > maxID:
		return errs.New(errs.TooLarge, "id has %d bytes, exceeding the limit of %d for a transaction", len(t.ID), maxID).With("field", "id").With("limit", "id_bytes").With("max", strconv.Itoa(maxID))
	}
	for i, c := range t.Commands {
		if err := es.checkCall(caller, c); err != nil {
			return t.CommandError(i, err)
		}
	}
	return event.CheckID(t.ID, es.limits)
}

// locateTransaction returns the shard of a transaction's entities. A kind without a topic has never had a handler, and
// is ignored.
func (es *entityService) locateTransaction(t *Transaction) (uint32, error) {
	var first *entity.Call
	shard := uint32(FirstShard)
	for _, c := range t.Commands {
		topic, ok := es.appender.topics.catalog.Topic([]byte(c.Kind))
		if !ok {
			continue
		}
		if at := topic.ShardOf([]byte(c.Key)); first == nil {
			first, shard = c, at
		} else if at != shard {
			return 0, errs.New(errs.Invalid, "a transaction cannot span shards: entity %s/%s is in shard %d and %s/%s is in shard %d; nothing was written; use a saga (see docs/guides/sagas.md)",
				first.Kind, first.Key, shard, c.Kind, c.Key, at).With("field", "commands").With("shards", fmt.Sprintf("%d,%d", shard, at))
		}
	}
	return shard, nil
}

// findTransaction sets the result of a transaction whose ID the local log already has, and reports whether it did. It
// can miss a duplicate, which the shard then detects.
func (es *entityService) findTransaction(shard uint32, t *Transaction, digest [32]byte) bool {
	s, err := es.log.Shard(shard)
	if err != nil {
		return false
	}
	switch o, stored, ok, err := s.Command([]byte(event.TransactionScope), nil, []byte(t.ID)); {
	case err != nil || !ok:
		return false
	case stored != digest:
		t.Err = errs.New(errs.Invalid, "transaction ID %q was already used with different content; use a new ID for a new transaction, and send retries unchanged", t.ID).With("field", "id")
	default:
		t.SetOutcome(&o)
	}
	return true
}

// hasBinaryReply reports whether a command has a reply that is not JSON.
func hasBinaryReply(r event.Result) bool {
	return r.Reply != nil && r.Reply.ContentType != "" && !jsondata.IsType(r.Reply.ContentType)
}

// convertReplies converts the binary replies of a successful transaction to JSON.
func (es *entityService) convertReplies(ctx context.Context, t *Transaction) {
	ctx, cancel := context.WithDeadline(ctx, t.Deadline)
	defer cancel()
	for i, c := range t.Commands {
		if r := &t.Results[i]; hasBinaryReply(*r) {
			r.Reply = es.router.replyAsJSON(ctx, c, r.Reply)
		}
	}
}
