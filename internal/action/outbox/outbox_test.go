package outbox

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/inbox"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/subscription"
)

// target is the shard and the handler of one pair's target.
type target struct {
	*Outbox
	receipt  event.Receipt
	revision uint64
	reports  []*action.Action
	result   error            // of every command
	attempts []*event.Receipt // those of the commands that were executed
	outcomes []string
	reads    int
}

func newTarget(result error) *target {
	x := &target{result: result}
	x.Outbox = New(Options{
		Receipts: x, Logger: slog.New(slog.DiscardHandler), Finished: func(_, outcome string) { x.outcomes = append(x.outcomes, outcome) },
		Execute: func(_ context.Context, c *entity.Call) (entity.Outcome, error) {
			x.attempts = append(x.attempts, c.Receipt)
			return entity.Outcome{}, x.result
		},
	})
	return x
}

func (x *target) Newest(context.Context, inbox.Target, string) (uint64, []byte, error) {
	x.reads++
	return x.revision, x.receipt.Data, nil
}

func (x *target) Append(_ context.Context, _ inbox.Target, c *event.Commit) error {
	if c.Receipt().Expected != x.revision {
		return errs.New(errs.Conflict, "conflict").With("topic", event.Inbox)
	}
	if x.receipt, x.revision = *c.Receipt(), x.revision+1; len(c.Streams) == 1 {
		return nil
	}
	a, err := action.Decode(c.Streams[0].Events[0].Bytes)
	x.reports = append(x.reports, a)
	return err
}

// deliver passes the pair's action with the given revision to the sink.
func (x *target) deliver(t *testing.T, revision uint64) error {
	return x.Sink(1).Deliver(t.Context(), []subscription.Event{{View: charge(revision)}})
}

// charge returns the pair's outbox event with the given revision.
func charge(revision uint64) eventwire.View {
	a := action.Action{
		ID: "id", From: action.Entity{Kind: "order", Key: "o"}, To: action.Entity{Kind: "payment", Key: "p"}, Command: "Charge", OnFailure: "Failed", Hops: 2,
		Payload: event.Payload{Data: []byte("card")}, Metadata: []event.Pair{{Name: event.CausationID, Value: "e"}, {Name: "m", Value: "v"}},
	}
	return eventwire.View{Event: eventwire.AppendEvent(nil, a.OutboxEvent()), Revision: revision, Recorded: 1}
}

func TestFailureIsFinalAndReported(t *testing.T) {
	const about = `{"action_id":"id","kind":"payment","key":"p","command":"Charge",`
	for _, c := range []struct {
		outcome string
		result  error
		want    string
	}{
		{"rejected", errs.New(errs.Rejected, "no").With("rejection_code", "declined").With("a", "b"), `"outcome":"rejected","code":"declined","message":"no","details":{"a":"b"}}`},
		{"gone", errs.New(errs.Gone, "deleted").With("topic", "payment"), `"outcome":"gone","code":"gone","message":"deleted"}`},
		{"abandoned", nil, `"outcome":"abandoned","code":"abandoned","message":"an operator abandoned the action"}`},
	} {
		x, v := newTarget(c.result), charge(1)
		e, _ := Read(1, &v)
		if c.result == nil {
			if abandoned, err := x.Abandon(t.Context(), e); !abandoned || err != nil {
				t.Fatal(abandoned, err)
			}
		}
		err := x.deliver(t, 1)
		x.result = nil
		err = errors.Join(err, x.deliver(t, 1))
		abandoned, again := x.Abandon(t.Context(), e)
		if done, _ := x.Done(t.Context(), e); err != nil || again != nil || abandoned || !done || !slices.Equal(x.outcomes, []string{c.outcome}) || len(x.reports) != 1 {
			t.Fatalf("%s: got the outcomes %v, %d reports and the errors %v, %v", c.outcome, x.outcomes, len(x.reports), err, again)
		}
		r := x.reports[0]
		if string(r.Payload.Data) != about+c.want || r.From != e.To || r.To != e.From || r.Command != "Failed" || r.OnFailure != "" || r.Hops != 3 ||
			!slices.Equal(r.Metadata, []event.Pair{{Name: event.CausationID, Value: "id"}, {Name: "m", Value: "v"}}) {
			t.Errorf("%s: the report is %+v with the data %s", c.outcome, r, r.Payload.Data)
		}
	}
}

// An old leader's attempt times out, and its commit arrives after a rejection, or after the pair's next action.
func TestDelayedAttemptIsFenced(t *testing.T) {
	x := newTarget(errs.New(errs.UnknownOutcome, "timeout"))
	if err := x.deliver(t, 1); err == nil {
		t.Fatal("an attempt with an unknown outcome counts as done")
	}
	delayed := x.attempts[0].Commit()
	for i, result := range []error{errs.New(errs.Rejected, "no"), nil} {
		x.result = result
		if err := x.deliver(t, uint64(i)+1); err != nil {
			t.Fatal(err)
		}
		if err := x.Append(t.Context(), inbox.Target{}, delayed); !event.IsReceiptConflict(err) {
			t.Errorf("after %v, the delayed commit has the result %v", x.outcomes, err)
		}
	}
}

// An attempt times out and the target's topic is deleted. Its commit arrives before or after the next attempt.
func TestDelayedAttemptToDeletedTopic(t *testing.T) {
	for _, arrivesFirst := range []bool{true, false} {
		x, sender := newTarget(errs.New(errs.UnknownOutcome, "timeout")), newTarget(nil)
		if err := x.deliver(t, 1); err == nil {
			t.Fatal("an attempt with an unknown outcome counts as done")
		}
		x.o.Place = func(context.Context, inbox.Target, uint32, time.Time) (inbox.Placement, error) {
			return inbox.Placement{Orphans: sender, Others: []inbox.Store{newTarget(nil), x}}, nil
		}
		v := charge(1)
		e, _ := Read(1, &v)
		if done, err := x.Done(t.Context(), e); done || err != nil || x.revision != 0 {
			t.Fatalf("the lookup returned %v, %v and wrote %d receipts", done, err, x.revision)
		}
		arrive := func() bool { return x.Append(t.Context(), inbox.Target{}, x.attempts[0].Commit()) == nil }
		accepted := arrivesFirst && arrive()
		err := x.deliver(t, 1)
		accepted = accepted || arrive()
		done, _ := x.Done(t.Context(), e)
		if gone := len(sender.reports) == 1; err != nil || !done || accepted != arrivesFirst || gone == accepted {
			t.Errorf("arrives first: %v, accepted: %v, gone: %v, done: %v, error: %v", arrivesFirst, accepted, gone, done, err)
		}
	}
}

// A sink that assumes the pair's receipt still notices the outcomes that others have recorded.
func TestReceiptsAreReadOnlyIfUnknown(t *testing.T) {
	x := newTarget(nil)
	sink := x.Sink(1)
	deliver := func(revisions ...uint64) {
		for _, revision := range revisions {
			if err := sink.Deliver(t.Context(), []subscription.Event{{View: charge(revision)}}); err != nil {
				t.Fatal(revision, err)
			}
		}
	}
	if deliver(1, 2, 3, 4); x.reads != 1 {
		t.Errorf("four actions needed %d reads, want 1", x.reads)
	}
	v := charge(5)
	e, _ := Read(1, &v)
	if _, err := x.Abandon(t.Context(), e); err != nil {
		t.Fatal(err)
	}
	x.result = errs.New(errs.Internal, "a bug")
	deliver(5, 1)
	x.result = nil
	deliver(1, 6)
	if want := []string{"accepted", "accepted", "accepted", "accepted", "abandoned", "accepted"}; !slices.Equal(x.outcomes, want) {
		t.Errorf("the outcomes are %v, want %v", x.outcomes, want)
	}
}

func TestErrorsWithoutOutcome(t *testing.T) {
	with := func(code errs.Code, detail, value string) error { return errs.New(code, "error").With(detail, value) }
	for fault, results := range map[subscription.Fault][]error{
		subscription.FaultSink: {
			with(errs.Unavailable, "reason", "no_handler"), with(errs.Unavailable, "reason", "handler_away"), errs.New(errs.Busy, "busy"), errs.New(errs.NoLeader, "none"),
		},
		subscription.FaultTransient: {errs.New(errs.UnknownOutcome, "timeout")},
		subscription.FaultUnknown:   {with(errs.Unavailable, "reason", "handler_timeout")},
		subscription.FaultEvent: {
			with(errs.Internal, "reason", "handler_fault"), with(errs.Internal, "reason", "handler_failed"), with(errs.Invalid, "field", "command"),
			with(errs.Invalid, "field", "id"), with(errs.Rejected, "rejection_code", "unknown_command"), with(errs.TooLarge, "limit", "action_bytes"),
		},
		subscription.FaultPark: {with(errs.TooLarge, "limit", entity.HopsLimit)},
	} {
		for _, result := range results {
			x := newTarget(result)
			if f, _ := errors.AsType[*subscription.Failure](x.deliver(t, 1)); f == nil || f.Fault != fault || x.revision != 0 || len(x.outcomes) > 0 {
				t.Errorf("%+v: got %+v and %d receipts, want fault %d and none", *errs.As(result), f, x.revision, fault)
			}
		}
	}
}
