package entity

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
)

// decideWith executes call on a kind with the given sends, and lets the handler accept it as d. It returns the commit, if
// there is one.
func decideWith(t *testing.T, sends []string, call *Call, d Decision) *event.Commit {
	s := newHarness(t, &gestav1.EntityKind{Sends: sends, Commands: []*gestav1.CommandType{{Name: "C"}, {Name: "Failed"}}})
	call.Kind, call.Key, call.Command, call.ID, call.Received = "k", "a", "C", "c", s.now
	s.core.Execute(call)
	s.settle()
	d.Verdict = Accepted
	s.core.Result(s.att, &Result{TaskID: s.tasks[0].ID, Decisions: []Decision{d}})
	if commits := s.core.Take().Commits; len(commits) > 0 {
		return commits[0].Commit
	}
	return nil
}

// decisionWithActions returns a decision with one event and the given actions.
func decisionWithActions(actions ...handling.Action) Decision {
	return Decision{Events: [][]byte{eventwire.AppendEvent(nil, &eventwire.Event{Type: "T"})}, ActionList: actions}
}

// harnessTime is the time at which a stage starts.
var harnessTime = time.Unix(1_700_000_000, 0)

func TestActionsAreCommittedWithDecision(t *testing.T) {
	timer := func(name string, after time.Duration) handling.Action {
		return handling.Action{Name: name, Send: &handling.SendCommand{Command: "C", At: harnessTime.Add(after).UnixNano()}}
	}
	charge := handling.SendCommand{Kind: "payment", Key: "p", Command: "Charge", OnFailure: "Failed", Metadata: map[string]string{"actor": "saga", "m": "v"}}
	call := &Call{
		Request: Request{
			Metadata: []event.Pair{{Name: "actor", Value: "ann"}, {Name: "correlation_id", Value: "x"}, {Name: "private", Value: "y"}},
		},
		Hops: 4, Receipt: &event.Receipt{Key: "pair", ID: "r"},
	}
	c := decideWith(t, []string{"k", "payment"}, call, decisionWithActions(
		handling.Action{Send: &charge}, timer("twice", time.Hour), handling.Action{Send: &handling.SendCommand{Kind: "payment", Key: "p", Command: "Confirm"}},
		timer("twice", time.Second), timer("cancelled", time.Hour), handling.Action{Name: "cancelled", Cancel: true},
		timer("", -time.Hour), handling.Action{Name: "now", Send: &handling.SendCommand{Command: "C"}},
	))
	if c == nil {
		t.Fatal(call.Err)
	}
	var layout []string
	stored, size := map[string]*action.Action{}, 0
	for _, s := range c.Streams {
		for _, e := range s.Events {
			layout, size = append(layout, string(s.Topic)+" "+string(e.Type)), size+len(e.Bytes)
			if a, err := action.Decode(e.Bytes); err == nil && s.HoldsActions() {
				stored[a.Command+a.Name] = a
			}
		}
	}
	want := []string{"k T", "@outbox payment", "@outbox payment", "@timers set", "@timers cancelled", "@timers set", "@timers set", "@inbox receipt"}
	if !slices.Equal(layout, want) || len(c.Streams) != 7 || c.Bytes != size || c.Streams[0].Expect.Kind != event.Exact {
		t.Fatalf("the commit has the events %q in %d streams, and counts %d of %d bytes", layout, len(c.Streams), c.Bytes, size)
	}
	from := action.Entity{Kind: "k", Key: "a"}
	first := &action.Action{
		ID: action.NewID(from, 1, "c/0", 0), From: from, To: action.Entity{Kind: "payment", Key: "p"}, Revision: 1, Command: "Charge", OnFailure: "Failed", Hops: 5,
		Metadata: []event.Pair{{Name: "actor", Value: "saga"}, {Name: "causation_id", Value: "c/0"}, {Name: "correlation_id", Value: "x"}, {Name: "m", Value: "v"}},
	}
	if !reflect.DeepEqual(stored["Charge"], first) {
		t.Errorf("got %+v, want %+v", stored["Charge"], first)
	}
	for name, want := range map[string]struct {
		after time.Duration
		hops  int
	}{"twice": {time.Second, 1}, "": {0, 5}, "now": {0, 5}} {
		if a := stored["C"+name]; a.To != from || a.Due != harnessTime.Add(want.after).UnixNano() || a.Hops != want.hops {
			t.Errorf("timer %q is %+v, want %+v", name, a, want)
		}
	}
}

func TestInvalidActionsFailCommand(t *testing.T) {
	send := func(change func(*handling.SendCommand)) handling.Action {
		s := &handling.SendCommand{Kind: "k", Key: "b", Command: "C"}
		change(s)
		return handling.Action{Send: s}
	}
	valid, sized := send(func(*handling.SendCommand) {}), func(n int) handling.Action {
		return send(func(s *handling.SendCommand) { s.Payload.Data = make([]byte, n) })
	}
	for _, c := range []struct {
		d       Decision
		hops    int
		code    errs.Code
		message string
	}{
		{d: decisionWithActions(send(func(s *handling.SendCommand) { s.Kind = "payment" })), message: "cannot send to kind payment: the handler does not declare it in sends"},
		{d: Decision{ActionList: []handling.Action{valid}}, message: "cannot be stored without events"},
		{d: decisionWithActions(handling.Action{Name: "n"}), message: "must either send a command or cancel a timer"},
		{d: decisionWithActions(handling.Action{Name: "n", Cancel: true, Send: valid.Send}), message: "must either send a command or cancel a timer"},
		{d: decisionWithActions(handling.Action{Cancel: true}), message: "name is required"},
		{d: decisionWithActions(handling.Action{Name: "\xff", Cancel: true}), message: "not valid UTF-8"},
		{d: decisionWithActions(send(func(s *handling.SendCommand) { s.Kind = "" })), message: "send.kind is required"},
		{d: decisionWithActions(valid, send(func(s *handling.SendCommand) { s.Key = "" })), message: "actions[1].send.key is required"},
		{d: decisionWithActions(send(func(s *handling.SendCommand) { s.Command = "" })), message: "send.command is required"},
		{d: decisionWithActions(send(func(s *handling.SendCommand) { s.At = -1 })), message: "out of range"},
		{d: decisionWithActions(send(func(s *handling.SendCommand) { s.OnFailure = "Faild" })), message: `"Faild", which is not a command of kind k`},
		{d: decisionWithActions(send(func(s *handling.SendCommand) { s.Payload.ContentType = "json" })), message: "not a media type"},
		{d: decisionWithActions(send(func(s *handling.SendCommand) { s.Metadata = map[string]string{"": "v"} })), message: "send.metadata"},
		{d: Decision{Delete: true, ActionList: []handling.Action{{Name: "n", Send: valid.Send}}}, message: "sets a timer, but the decision deletes"},
		{d: decisionWithActions(handling.Action{Name: strings.Repeat("n", 257), Cancel: true}), code: errs.TooLarge, message: "257 bytes"},
		{d: decisionWithActions(sized(handling.MaxActionBytes + 1)), code: errs.TooLarge, message: "payload has 65537 bytes"},
		{d: decisionWithActions(slices.Repeat([]handling.Action{valid}, 101)...), code: errs.TooLarge, message: "101 entries"},
		{d: decisionWithActions(slices.Repeat([]handling.Action{sized(handling.MaxActionBytes)}, 65)...), code: errs.TooLarge, message: "commit_bytes"},
		{d: decisionWithActions(valid), hops: handling.MaxHops, code: errs.TooLarge, message: "endless loop"},
	} {
		if c.code == "" {
			c.code = errs.Internal
		}
		call := &Call{Hops: c.hops}
		if commit := decideWith(t, []string{"k"}, call, c.d); commit != nil || errs.CodeOf(call.Err) != c.code || !strings.Contains(call.Err.Error(), c.message) {
			t.Errorf("got %v (%s), want %s with %q", call.Err, errs.CodeOf(call.Err), c.code, c.message)
		}
	}
	call := &Call{}
	if decideWith(t, nil, call, decisionWithActions(valid)); errs.CodeOf(call.Err) != errs.Unsupported {
		t.Errorf("without sends: %v", call.Err)
	}
	for _, d := range []Decision{decisionWithActions(slices.Repeat([]handling.Action{valid}, 100)...), decisionWithActions(sized(handling.MaxActionBytes)), {Delete: true, ActionList: []handling.Action{valid}}} {
		if call := (&Call{Hops: handling.MaxHops - 1}); decideWith(t, []string{"k"}, call, d) == nil {
			t.Errorf("at a limit: %v", call.Err)
		}
	}
}

func TestSendsAreValidated(t *testing.T) {
	read := func(sends ...string) (*Hello, error) {
		lim := limits.Default()
		return ReadHello(&gestav1.Hello{Service: "s", Protocol: 1, Kinds: []*gestav1.EntityKind{{Name: "k", Sends: sends}, {Name: "quiet"}}}, &lim)
	}
	for _, sends := range [][]string{{""}, {"Payment"}, {"a", "a"}, {"@outbox"}, {event.Tombstone}, {"*"}, make([]string, 257)} {
		if _, err := read(sends...); err == nil || errs.As(err).Details["field"] != "hello.kinds[0].sends" {
			t.Errorf("%.3q: %v", sends, err)
		}
	}
	if h, err := read("z", "a"); err != nil || !slices.Equal(h.ActionKinds(), []string{"a", "k", "z"}) {
		t.Errorf("got %+v, %v", h, err)
	}
}
