package commands

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/inbox"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

func paidEvent(t *testing.T, id, data string) subscription.Event {
	t.Helper()
	return recordedEvent(t, id, data, "o-7", 1, 1, 1)
}

// recordedEvent returns an event of the topic orders.
func recordedEvent(t *testing.T, id, data, key string, offset, revision uint64, at int64) subscription.Event {
	t.Helper()
	of := eventwire.Event{ID: id, Type: "OrderPaid", ContentType: "application/json", Data: []byte(data)}
	e := subscription.Event{Recorded: eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &of), offset, revision, []byte("orders"), []byte(key), at)}
	if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
		t.Fatal(err)
	}
	return e
}

// noReceipts represents a kind that does not support receipts. Using its store panics.
type noReceipts struct{ inbox.Store }

func (noReceipts) Supports(context.Context, string) (bool, error) { return false, nil }

func withoutReceipts(execute func(context.Context, *entity.Call) error) Options {
	return Options{Receipts: noReceipts{}, Execute: func(ctx context.Context, c *entity.Call) (entity.Outcome, error) {
		if c.Receipt != nil {
			panic("the command has a receipt")
		}
		return entity.Outcome{}, execute(ctx, c)
	}}
}

func open(t *testing.T, id string, to resource.Entity, execute func(context.Context, *entity.Call) error) *Sink {
	t.Helper()
	o, err := Open(id, &resource.Subscription{WithState: true, To: &resource.To{Entity: &to}}, withoutReceipts(execute))
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestCommand(t *testing.T) {
	var got *entity.Call
	execute := func(_ context.Context, c *entity.Call) error { got = c; return nil }
	to := resource.Entity{Kind: "invoice-{data.region}", Key: "data.customer", Command: "Open{type}"}
	to.Data = `{"order": key, "total": data.total, "was": state.n}`
	e := paidEvent(t, "e1", `{"region":"eu","customer":42,"total":0.10}`)
	e.State = &event.State{Payload: event.Payload{Data: []byte(`{"n":3}`)}}
	send := func(o *Sink, e subscription.Event) *entity.Call {
		t.Helper()
		if err := o.Deliver(t.Context(), []subscription.Event{e}); err != nil {
			t.Fatal(err)
		}
		return got
	}
	c := send(open(t, "s_1", to, execute), e)
	data := string(c.Payload.Data)
	if c.Kind != "invoice-eu" || c.Key != "42" || c.Command != "OpenOrderPaid" || data != `{"order":"o-7","total":0.10,"was":3}` {
		t.Errorf("%+v with %s", c, data)
	}
	to.Data = ""
	again := send(open(t, "s_1", to, execute), e)
	if again.ID != c.ID || string(again.Payload.Data) != `{"region":"eu","customer":42,"total":0.10}` {
		t.Errorf("after a definition change, the event sends %+v; it sent %s before", again, c.ID)
	}
	other, restarted := paidEvent(t, "e2", `{"region":"eu","customer":42}`), e
	restarted.Restart = 5
	ids := map[string]bool{c.ID: true, send(open(t, "s_2", to, execute), e).ID: true}
	ids[send(open(t, "s_1", to, execute), other).ID] = true
	ids[send(open(t, "s_1", to, execute), restarted).ID] = true
	if len(ids) != 4 {
		t.Errorf("want distinct IDs for another subscription, another event and a restart: %v", ids)
	}
}

// TestRemovals checks that a tombstone produces a command only if the subscription selects its type.
func TestRemovals(t *testing.T) {
	c := event.NewErasureTombstone("orders", "o-7", "e1", event.Expect{}, time.Unix(1, 0))
	e := subscription.Event{Recorded: eventwire.AppendRecorded(nil, c.Streams[0].Events[0].Bytes, 1, 1, []byte("orders"), []byte("o-7"), 1)}
	if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
		t.Fatal(err)
	}
	for _, types := range [][]string{nil, {"OrderPaid"}, {"OrderPaid", event.Tombstone}} {
		var got *entity.Call
		s := &resource.Subscription{Types: types, To: &resource.To{Entity: &resource.Entity{Kind: "invoice", Key: "key", Command: "Forget"}}}
		o, err := Open("s_1", s, withoutReceipts(func(_ context.Context, c *entity.Call) error { got = c; return nil }))
		if err != nil {
			t.Fatal(err)
		}
		if err := o.Deliver(t.Context(), []subscription.Event{e}); err != nil || (got != nil) != (len(types) == 2) || got != nil && (got.Key != "o-7" || got.Command != "Forget") {
			t.Errorf("%v: %+v, %v", types, got, err)
		}
	}
}

// The data of a gesta.refused event reaches an entity only if the subscription expects it.
func TestPlaceholders(t *testing.T) {
	of := eventwire.Event{ID: "e1", Type: tabledef.ChangeRefused, ContentType: "application/json", Data: []byte(`{}`)}
	recorded := eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &of), 1, 1, []byte("orders"), []byte("o-7"), 1)
	e := subscription.Event{Recorded: recorded}
	if err := eventwire.ViewRecorded(e.Recorded, &e.View); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*resource.Subscription){
		"unexpected": func(*resource.Subscription) {},
		"types":      func(s *resource.Subscription) { s.Types = []string{tabledef.ChangeRefused} },
		"where":      func(s *resource.Subscription) { s.Where = `type == "gesta.refused"` },
		"command":    func(s *resource.Subscription) { s.To.Entity.Command = "{type}" },
		"data":       func(s *resource.Subscription) { s.To.Entity.Data = `{"order": key}` },
	} {
		s := &resource.Subscription{To: &resource.To{Entity: &resource.Entity{Kind: "invoice", Key: "key", Command: "Add"}}}
		change(s)
		sent := false
		o, err := Open("s_1", s, withoutReceipts(func(context.Context, *entity.Call) error {
			sent = true
			return nil
		}))
		if err != nil {
			t.Fatal(err)
		}
		err = o.Deliver(t.Context(), []subscription.Event{e})
		if want := name != "unexpected"; sent != want || (err == nil) != want {
			t.Errorf("%s: sent %v, error %v", name, sent, err)
		}
	}
}

func TestFaults(t *testing.T) {
	var answer error
	to := resource.Entity{Kind: "invoice", Key: "data.customer", Command: "Open", Data: "data.total"}
	o := open(t, "s_1", to, func(context.Context, *entity.Call) error { return answer })
	fault := func(data string) (subscription.Fault, string) {
		var f *subscription.Failure
		if err := o.Deliver(t.Context(), []subscription.Event{paidEvent(t, "e1", data)}); err != nil && !errors.As(err, &f) {
			t.Fatal(err)
		}
		if f == nil {
			return 99, ""
		}
		return f.Fault, f.Code
	}
	for _, one := range []struct {
		err  error
		want subscription.Fault
		code string
	}{
		{nil, 99, ""},
		{errs.New(errs.Invalid, "used before for other content").With("field", "id"), 99, ""},
		{errs.New(errs.Rejected, "no").With("rejection_code", "closed"), subscription.FaultEvent, "closed"},
		{errs.New(errs.Gone, "deleted"), subscription.FaultEvent, "gone"},
		{errs.New(errs.UnknownOutcome, "late"), subscription.FaultTransient, "unknown_outcome"},
		{errs.New(errs.Unavailable, "nobody").With("reason", "no_handler"), subscription.FaultSink, "unavailable"},
		{errs.New(errs.Busy, "full"), subscription.FaultSink, "busy"},
		{inbox.Unavailable(errors.New("cannot read")), subscription.FaultSink, "unavailable"},
		{errs.New(errs.Internal, "it fails"), subscription.FaultUnknown, "internal"},
	} {
		answer = one.err
		if got, code := fault(`{"customer":"c","total":1}`); got != one.want || code != one.code {
			t.Errorf("%v: fault %d, code %q", one.err, got, code)
		}
	}
	for _, data := range []string{`{"total":1}`, `{"customer":"c"}`, `{"customer":[1],"total":1}`} {
		if got, _ := fault(data); got != subscription.FaultEvent {
			t.Errorf("%s has fault %d", data, got)
		}
	}
}
