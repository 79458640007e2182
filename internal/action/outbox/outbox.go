// Package outbox delivers the commands that entities send to each other; see package action for their stored form.
//
// Each target kind has a built-in subscription that reads the outbox of every shard, and provides the order within a
// pair of sender and target, retries, parking and failover. This package is the sink of those subscriptions. It records
// each outcome as a receipt; see package inbox.
//
// # Guarantees
//
//   - Each action has exactly one outcome: it is accepted or rejected, its target is gone, or an operator abandons it.
//   - The actions of a pair get their outcomes in the order in which they were sent.
//   - If an action names a command for its failure, that command is put in the outbox exactly if the outcome is not an
//     acceptance, in the commit of the receipt.
//
// The tests check these guarantees for every interleaving of two leaders and an operator.
//
// # Deleted topics
//
// A target whose topic was deleted has no shard. Unless an earlier receipt is found in any shard, the outcome gone is
// recorded in the sender's shard, after the attempts in flight have been invalidated in all others. An action that is
// older than its target's topic is checked against the receipts of all shards, so its outcome survives a recreation.
//
// One race remains, because no commit spans shards. A second deliverer, such as a deposed leader, can start a new attempt
// after the invalidation if it does not know of the deletion yet, or already knows of the recreation.
package outbox

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/inbox"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
)

// Options holds the dependencies of an Outbox.
type Options struct {
	// Execute runs a command on the node that hosts its entity.
	Execute func(ctx context.Context, c *entity.Call) (entity.Outcome, error)
	// Receipts must store a receipt even if the target's kind has no topic yet.
	Receipts inbox.Store
	// Place, if not nil, locates the receipts of actions whose target's topic has been deleted; see inbox.LogStore.Place.
	Place func(ctx context.Context, to inbox.Target, from uint32, sent time.Time) (inbox.Placement, error)
	// Finished, if not nil, is called with the target's kind when an outcome has been recorded. The outcome is one of
	// the constants in package handling. The call is missed if the response to the write is lost.
	Finished func(kind, outcome string)
	Logger   *slog.Logger
}

// Outbox delivers and abandons actions. It is safe for concurrent use.
type Outbox struct{ o Options }

// New returns an Outbox.
func New(o Options) *Outbox { return &Outbox{o} }

// Entry is an action in the outbox of a shard.
type Entry struct {
	action.Action
	Shard uint32
	// Stream is the key of the pair's stream.
	Stream   string
	Offset   uint64
	Sequence inbox.Sequence
	// Parked is set by the admin API if delivery waits for an operator to replay or abandon the action.
	Parked bool

	// caller is the caller of the command: the subject that began the chain, if it is known.
	caller event.Caller
	// previous, if not nil, is probably the pair's newest receipt; see deliver.
	previous *storedReceipt
}

// storedReceipt is a receipt's revision and data. The zero value stands for a pair without receipts.
type storedReceipt struct {
	revision uint64
	data     []byte
}

// Read returns the entry for an event of a shard's outbox. The result aliases the event.
func Read(shard uint32, v *eventwire.View) (*Entry, error) {
	a, err := action.Decode(v.Event)
	if err != nil {
		return nil, err
	}
	e := &Entry{Action: *a, Shard: shard, Stream: string(v.Key), Offset: v.Offset, Sequence: inbox.Sequence{Recorded: v.Recorded, Revision: v.Revision}}
	if subject := v.Caller().Subject; subject != "" {
		via := event.ViaAction
		if a.Due != 0 {
			via = event.ViaTimer
		}
		e.caller = event.Caller{Subject: strings.Clone(subject), Via: via + a.From.Kind}
	}
	if v.Revision == 1 || v.Begins {
		e.previous = &storedReceipt{}
	}
	return e, nil
}

// command returns the entry as a command for package inbox, without its functions. The sender includes the shard,
// because a topic that is recreated on another shard starts a new sequence there.
func (e *Entry) command() *inbox.Command {
	return &inbox.Command{Sender: fmt.Appendf(nil, "outbox/%d/%s", e.Shard, e.Stream), To: inbox.Target(e.To), Sequence: e.Sequence, Final: true}
}

// Done reports whether the pair's receipt shows that an action has an outcome. An action whose receipt has been trimmed
// is not reported as done.
func (o *Outbox) Done(ctx context.Context, e *Entry) (bool, error) {
	store, done, err := o.place(ctx, e, inbox.Done)
	if done || err != nil {
		return done, err
	}
	if store == nil {
		store = o.o.Receipts
	}
	return inbox.Done(ctx, store, e.command())
}

// place returns the store for an action's receipt if its target's topic has been deleted, and otherwise nil. It also
// reports whether another shard has recorded an outcome. For a deleted topic, it asks each with checkOrphan.
func (o *Outbox) place(ctx context.Context, e *Entry, checkOrphan func(context.Context, inbox.Store, *inbox.Command) (bool, error)) (orphans inbox.Store, done bool, err error) {
	if o.o.Place == nil {
		return nil, false, nil
	}
	p, err := o.o.Place(ctx, inbox.Target(e.To), e.Shard, time.Unix(0, e.Sequence.Recorded))
	check := inbox.Done
	if p.Orphans != nil {
		check = checkOrphan
	}
	for i := 0; i < len(p.Others) && !done && err == nil; i++ {
		done, err = check(ctx, p.Others[i], e.command())
	}
	return p.Orphans, done, err
}

// deliver sends an action's command unless the action has an outcome. It succeeds once an outcome is recorded, even if
// that is a failure, and returns the receipt if this call wrote it. The pair's earlier actions must have their
// outcomes.
//
// If the previous receipt is known, the first attempt does not read it. That is as safe as a read that has become
// outdated, because the next receipt expects its revision.
func (o *Outbox) deliver(ctx context.Context, e *Entry) (*event.Receipt, error) {
	written, err := o.finish(ctx, e, e.previous, func(ctx context.Context, r *event.Receipt) (stored bool, err error) {
		// An attempt that has timed out may still refer to its call, so each has its own.
		out, err := o.o.Execute(ctx, &entity.Call{
			Request: entity.Request{
				Kind: e.To.Kind, Key: e.To.Key, Command: e.Command, Payload: e.Payload, ID: e.ID, Metadata: e.Metadata,
			},
			Hops: e.Hops, Receipt: r, Caller: e.caller,
		})
		return err == nil && out.Events > 0 && !out.Repeated, err
	})
	if err != nil && e.previous != nil {
		if done, _ := o.Done(ctx, e); done { // for example, it was abandoned because it keeps failing
			return nil, nil
		}
	}
	return written, err
}

// errAbandoned is the failure of an abandoned action.
var errAbandoned = errs.New(errs.Rejected, "an operator abandoned the action")

// Abandon records that an action is abandoned, so that no attempt in flight can deliver it. It returns false if the
// action already had an outcome. The pair's earlier actions must have theirs.
func (o *Outbox) Abandon(ctx context.Context, e *Entry) (abandoned bool, err error) {
	written, err := o.finish(ctx, e, nil, func(context.Context, *event.Receipt) (bool, error) { return false, errAbandoned })
	return written != nil, err
}

// finish records the result of execute as an action's outcome, unless the action has one or the result is not final. It
// returns the receipt if it wrote one. assumed, if not nil, replaces the first read of the pair's receipt. If the
// target's topic has been deleted, the outcome is gone, and execute is not called.
func (o *Outbox) finish(ctx context.Context, e *Entry, assumed *storedReceipt, execute func(context.Context, *event.Receipt) (bool, error)) (*event.Receipt, error) {
	orphans, done, err := o.place(ctx, e, inbox.Invalidate)
	if done || err != nil {
		return nil, err
	}
	store, reporter := &deliveryStore{Store: o.o.Receipts, assumed: assumed}, e.To
	if orphans != nil { // the deletion of a topic removes the actions of its entities, so the sender reports to itself
		store, reporter = &deliveryStore{Store: orphans}, e.From
		execute = func(context.Context, *event.Receipt) (bool, error) {
			return false, errs.New(errs.Gone, "topic %s was deleted", e.To.Kind)
		}
	}
	c := e.command()
	c.Execute = func(ctx context.Context, r *event.Receipt) (stored bool, err error) {
		if stored, err = execute(ctx, r); stored {
			store.written = r
		}
		return stored, err
	}
	c.IsRefusal = func(err error) bool { return outcomeOf(err) != "" }
	c.OnRefusal = func(err error) *event.Commit { return e.failureReport(reporter, err) }
	err = inbox.Deliver(ctx, store, c)
	if store.written == nil {
		return nil, err
	}
	outcome := outcomeOf(err)
	if o.o.Finished != nil {
		o.o.Finished(e.To.Kind, outcome)
	}
	if err != nil {
		level := slog.LevelWarn
		if e.OnFailure != "" { // the sender expects failures
			level = slog.LevelDebug
		}
		o.o.Logger.Log(ctx, level, "action failed", "action", e.ID, "from", e.From.Kind, "to", e.To.Kind, "command", e.Command, "outcome", outcome, "code", codeOf(err))
	}
	return store.written, nil
}

// deliveryStore is the store of one call of finish.
type deliveryStore struct {
	inbox.Store
	assumed *storedReceipt // the result of the next read, or nil
	written *event.Receipt // the receipt that the call has stored, or nil
}

// Newest implements inbox.Store.
func (s *deliveryStore) Newest(ctx context.Context, to inbox.Target, key string) (revision uint64, data []byte, err error) {
	if r := s.assumed; r != nil {
		s.assumed = nil
		return r.revision, r.data, nil
	}
	return s.Store.Newest(ctx, to, key)
}

// Append implements inbox.Store.
func (s *deliveryStore) Append(ctx context.Context, to inbox.Target, c *event.Commit) error {
	err := s.Store.Append(ctx, to, c)
	if err == nil {
		s.written = c.Receipt()
	}
	return err
}

// unknownCommand is the rejection code of a handler that lacks the command. Like a payload that the handler cannot
// read, which is errs.Invalid, it calls for a fix rather than for compensation.
const unknownCommand = "unknown_command"

// outcomeOf returns the outcome for the result of a command, or "" if the command must be tried again.
func outcomeOf(err error) string {
	switch code := errs.CodeOf(err); {
	case err == nil:
		return handling.OutcomeAccepted
	case err == error(errAbandoned):
		return handling.OutcomeAbandoned
	case code == errs.Gone:
		return handling.OutcomeGone
	case code == errs.Rejected && errs.As(err).Details["rejection_code"] != unknownCommand:
		return handling.OutcomeRejected
	}
	return ""
}

// codeOf returns the rejection code of a final error, or else its outcome.
func codeOf(err error) string { return cmp.Or(errs.As(err).Details["rejection_code"], outcomeOf(err)) }

// ReportsAbandoned reports whether the entry is the on_failure command of an abandoned action.
func (e *Entry) ReportsAbandoned() bool {
	var f handling.ActionFailure
	return e.Payload.Type == handling.ActionFailureType && json.Unmarshal(e.Payload.Data, &f) == nil && f.Outcome == handling.OutcomeAbandoned
}

// failureReport returns the commit that reports a final error to the sender, or nil if the action does not request
// that. It goes to the receipt's shard, as an action of reporter.
func (e *Entry) failureReport(reporter action.Entity, err error) *event.Commit {
	if e.OnFailure == "" {
		return nil
	}
	f := handling.ActionFailure{
		ActionID: e.ID, Name: e.Name, Kind: e.To.Kind, Key: e.To.Key, Command: e.Command, Outcome: outcomeOf(err), Code: codeOf(err), Message: errs.As(err).Message,
	}
	if f.Outcome == handling.OutcomeRejected {
		f.Details = maps.Clone(errs.As(err).Details)
		delete(f.Details, "rejection_code")
	}
	data, _ := json.Marshal(f) // cannot fail for strings
	report := action.Action{
		ID: action.NewID(e.To, 0, e.ID, 0), From: reporter, To: e.From, Command: e.OnFailure, Hops: e.Hops + 1, Metadata: slices.Clone(e.Metadata),
		Payload: event.Payload{ContentType: jsondata.TypeJSON, Type: handling.ActionFailureType, Data: data},
	}
	for i := range report.Metadata {
		if report.Metadata[i].Name == event.CausationID {
			report.Metadata[i].Value = e.ID
		}
	}
	// With an event ID of its own, an attempt that loses a race fails on the receipt rather than as a reused ID.
	stored := report.OutboxEvent()
	stored.ID = rand.Text()
	commit := event.NewSystem(event.Outbox, action.OutboxKey(report.From, report.To), event.Expect{}, stored, nil)
	commit.Caller = e.caller
	return commit
}
