package entitytest

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
)

// step is the command of a scripted entity, and names the function that decides it.
type step struct{ Name string }

// failed is the failure command of a scripted entity.
type failed client.ActionFailure

// script maps the names of steps to functions that decide them. The state lists the entity's events.
type script map[string]func(state []string, about *client.About) (client.Decision[string], error)

// scripted returns an entity that follows a script. For a step that is not in the script, and for a failure, it emits
// an event that describes the command and when it was received.
func scripted(kind string, s script) *client.Entity[[]string, any, string] {
	return &client.Entity[[]string, any, string]{
		Kind: kind, Sends: []string{"a", "b"},
		Decide: func(state []string, command any, about *client.About) (client.Decision[string], error) {
			if f, ok := command.(failed); ok {
				return client.Decision[string]{Events: []string{fmt.Sprint(f.Kind, "/", f.Key, " ", f.Outcome, " ", f.Code, " ", about.Metadata["id"])}}, nil
			}
			name := command.(step).Name
			if decide := s[name]; decide != nil {
				return decide(state, about)
			}
			return client.Decision[string]{Events: []string{fmt.Sprint(name, "@", about.Received.Sub(startTime))}}, nil
		},
		Fold:     func(state []string, e string) []string { return append(state, e) },
		Commands: client.Commands[any]{"Step": step{}, "Failed": failed{}},
		Events:   client.Events[string]{"Noted": {0: ""}},
	}
}

// act returns a step that emits the event "acted" with these actions.
func act(actions ...client.Action) func([]string, *client.About) (client.Decision[string], error) {
	return func([]string, *client.About) (client.Decision[string], error) {
		return client.Decision[string]{Events: []string{"acted"}, Actions: actions}, nil
	}
}

// respond returns a step with a fixed result.
func respond(d client.Decision[string], err error) func([]string, *client.About) (client.Decision[string], error) {
	return func([]string, *client.About) (client.Decision[string], error) { return d, err }
}

func send(kind, key, name string) client.Action { return client.Send(kind, key, "Step", step{name}) }

func timer(name string, after time.Duration, stepName string) client.Action {
	return client.Timer(name, startTime.Add(after), "Step", step{stepName})
}

func wantEvents(t *testing.T, k *Kind[[]string, any, string], key string, want ...string) {
	t.Helper()
	if got := k.Events(key); !slices.Equal(got, want) || !slices.Equal(k.State(key), want) {
		t.Errorf("%s has the events %q and the state %q, want %q", key, got, k.State(key), want)
	}
}

func wantFailure(t *testing.T, want string, test func(testing.TB)) {
	t.Helper()
	if message := captureFailure(test); !strings.Contains(message, want) {
		t.Errorf("got failure %q, want %q", message, want)
	}
}

func TestActionAssertions(t *testing.T) {
	type answer = Answer[[]string, any, string]
	actions := []client.Action{send("b", "k", "x").OnFailure("Failed"), timer("t", time.Minute, "y"), client.Cancel("old")}
	e := scripted("a", script{"go": act(actions...), "no": respond(client.Decision[string]{Actions: actions}, client.Reject("no", "no"))})
	For(t, e).When(step{"go"}).Then("acted").Replies(nil).
		Sends("b", "k", "Step", step{"x"}).SetsTimer("t", time.Minute, "Step", step{"y"}).Cancels("old").Actions(actions...).
		And().When(step{"other"}).Actions()
	for _, wrong := range []func(*answer){
		func(a *answer) { a.Sends("c", "k", "Step", step{"x"}) },
		func(a *answer) { a.Sends("b", "j", "Step", step{"x"}) },
		func(a *answer) { a.Sends("b", "k", "Other", step{"x"}) },
		func(a *answer) { a.Sends("b", "k", "Step", step{"z"}) },
		func(a *answer) { a.Sends("a", "key", "Step", step{"y"}) },
		func(a *answer) { a.SetsTimer("u", time.Minute, "Step", step{"y"}) },
		func(a *answer) { a.SetsTimer("t", time.Hour, "Step", step{"y"}) },
		func(a *answer) { a.SetsTimer("", 0, "Step", step{"x"}) },
		func(a *answer) { a.Cancels("t") },
		func(a *answer) { a.Actions() },
		func(a *answer) { a.Actions(actions[1], actions[0], actions[2]) },
		func(a *answer) { a.Actions(send("b", "k", "x"), actions[1], actions[2]) },
		func(a *answer) { a.Actions(actions[0].With("m", "1"), actions[1], actions[2]) },
		func(a *answer) { a.And().When(step{"no"}).Cancels("old") },
	} {
		wantFailure(t, "got decision", func(t testing.TB) { wrong(For(t, e).When(step{"go"})) })
	}
}

func TestInvalidActions(t *testing.T) {
	calls := 0
	s := script{
		"not in Entity.Sends": act(send("c", "k", "x")),
		"all three":           act(send("b", "", "x")),
		"has no name":         act(client.Cancel("")),
		"name of 257 bytes":   act(client.Cancel(strings.Repeat("n", handling.MaxActionNameBytes+1))),
		"65537 bytes of data": act(client.Send("b", "k", "Step", make([]byte, handling.MaxActionBytes+1))),
		"101 actions":         act(slices.Repeat([]client.Action{client.Cancel("t")}, handling.MaxActions+1)...),
		"no such command":     act(client.Timer("t", startTime, "Stop", nil)),
		"no event":            respond(client.Decision[string]{Actions: []client.Action{client.Cancel("t")}}, nil),
		"deletes the entity":  respond(client.Decision[string]{Delete: true, Actions: []client.Action{timer("t", 0, "x")}}, nil),
		"not deterministic": func([]string, *client.About) (client.Decision[string], error) {
			calls++
			return act(timer("t", time.Duration(calls), "x"))(nil, nil)
		},
	}
	for want := range s {
		wantFailure(t, want, func(t testing.TB) { For(t, scripted("a", s)).When(step{want}) })
	}
	e := scripted("a", script{"go": act(client.Cancel("t"))})
	e.Sends = nil
	wantFailure(t, "Entity.Sends is empty", func(t testing.TB) { For(t, e).When(step{"go"}) })
}

func TestWorldFiresTimersInOrder(t *testing.T) {
	w := NewWorld(t)
	a := Add(w, scripted("a", script{
		"set": act(timer("late", time.Hour, "late"), timer("", time.Minute, "first"), timer("", time.Minute, "second"),
			timer("past", -time.Hour, "past"), timer("moved", time.Second, "old"), timer("moved", 2*time.Minute, "new"),
			timer("dropped", time.Second, "dropped"), client.Cancel("dropped"), client.Cancel("unknown")),
	}))
	a.When("k", step{"set"})
	a.When("other", step{"set"}) // has its own timers of the same names
	if got := a.Timers("k"); len(got) != 4 || got[3] != (Timer{"late", startTime.Add(time.Hour), "a", "k", "Step"}) {
		t.Errorf("timers: %v", got)
	}
	w.Advance(time.Minute - 1)
	wantEvents(t, a, "k", "acted", "past@0s")
	w.Advance(1)
	wantEvents(t, a, "k", "acted", "past@0s", "first@1m0s", "second@1m0s")
	w.Advance(2 * time.Hour)
	wantEvents(t, a, "k", "acted", "past@0s", "first@1m0s", "second@1m0s", "new@2m0s", "late@1h0m0s")
	if len(a.Timers("k")) > 0 || w.Now().Sub(startTime) != 2*time.Hour+time.Minute {
		t.Errorf("timers %v at %v", a.Timers("k"), w.Now())
	}
}

func TestWorldDeliversCancelledTimer(t *testing.T) {
	s := script{"set": act(timer("t", time.Minute, "fired")), "cancel": act(client.Cancel("t"))}
	w := NewWorld(t)
	a := Add(w, scripted("a", s))
	a.When("k", step{"set"})
	a.When("k", step{"cancel"})
	a.DeliverCancelled("k", "t")
	if wantEvents(t, a, "k", "acted", "acted", "fired@1m0s"); !w.Now().Equal(startTime) {
		t.Errorf("the clock moved to %v", w.Now())
	}
	wantFailure(t, "no cancelled or replaced timer", func(t testing.TB) {
		a := Add(NewWorld(t), scripted("a", s))
		a.When("k", step{"set"})
		a.DeliverCancelled("k", "t")
	})
}

func TestWorldReportsFailures(t *testing.T) {
	w := NewWorld(t)
	a := Add(w, scripted("a", script{"go": act(
		send("b", "k", "reject").OnFailure("Failed").With("id", "1"),
		send("b", "k", "reject"),
		send("b", "k", "delete"),
		send("b", "k", "x").OnFailure("Failed").With("id", "2"),
	)}))
	b := Add(w, scripted("b", script{
		"set":    act(timer("t", time.Minute, "fired").To("a", "k")),
		"reject": respond(client.Decision[string]{}, client.Reject("no", "no")),
		"delete": respond(client.Decision[string]{Delete: true, Actions: []client.Action{send("a", "k", "farewell")}}, nil),
	}))
	b.When("k", step{"set"})
	a.When("k", step{"go"})
	w.Advance(time.Hour) // the deletion has dropped the timer
	wantEvents(t, a, "k", "acted", "b/k rejected no 1", "farewell@0s", "b/k gone gone 2")
	if got := w.Failures(); len(got) != 3 || got[1].Code != "no" || got[0].ActionID == got[1].ActionID {
		t.Errorf("failures: %+v", got)
	}
}

// A retry delays later commands from the same sender, but not those from others.
func TestWorldRetriesInOrder(t *testing.T) {
	w := NewWorld(t)
	a := Add(w, scripted("a", script{"go": act(send("b", "k", "wait"), send("b", "k", "after")), "open": act(send("b", "k", "opened"))}))
	b := Add(w, scripted("b", script{"wait": func(state []string, _ *client.About) (client.Decision[string], error) {
		if len(state) == 0 {
			return client.Decision[string]{}, client.RetryAfter(time.Second, "not open")
		}
		return client.Decision[string]{Events: []string{"waited"}}, nil
	}}))
	a.When("1", step{"go"})
	w.Advance(time.Minute)
	wantEvents(t, b, "k")
	a.When("2", step{"open"})
	wantEvents(t, b, "k", "opened@1m0s", "waited", "after@1m0s")
}

func TestWorldPausesKind(t *testing.T) {
	w := NewWorld(t)
	a := Add(w, scripted("a", script{"go": act(send("b", "k", "sent"), timer("t", time.Minute, "fired").To("b", "k")), "cancel": act(client.Cancel("t"))}))
	b := Add(w, scripted("b", nil))
	b.Pause()
	a.When("k", step{"go"})
	w.Advance(time.Hour)
	a.When("k", step{"cancel"}) // too late
	b.When("k", step{"direct"})
	b.Resume()
	wantEvents(t, b, "k", "direct@1h0m0s", "sent@1h0m0s", "fired@1h0m0s")
}

func TestWorldPassesMetadata(t *testing.T) {
	var got map[string]string
	a := Add(NewWorld(t), scripted("a", script{
		"first":  act(send("a", "k", "second").With("actor", "ann").With("own", "1")),
		"second": act(send("a", "k", "third")),
		"third": func(_ []string, about *client.About) (client.Decision[string], error) {
			got = about.Metadata
			return client.Decision[string]{}, nil
		},
	}))
	if a.When("k", step{"first"}); len(got) != 2 || got["actor"] != "ann" || got["causation_id"] == "" {
		t.Errorf("metadata: %v", got)
	}
}

// chain returns an entity that passes a command along n further entities, each after a delay.
func chain(n int, delay time.Duration) *client.Entity[[]string, any, string] {
	return scripted("a", script{"go": func(_ []string, about *client.About) (client.Decision[string], error) {
		if len(about.Key) > n {
			return client.Decision[string]{}, nil
		}
		return act(client.Timer("", about.Received.Add(delay), "Step", step{"go"}).To("a", about.Key+"k"))(nil, nil)
	}})
}

func TestWorldLimitsHops(t *testing.T) {
	run := func(t testing.TB, n int, delay time.Duration) {
		w := NewWorld(t)
		Add(w, chain(n, delay)).When("k", step{"go"})
		w.Advance(time.Hour)
	}
	run(t, handling.MaxHops, 0)
	run(t, handling.MaxHops+1, time.Second)
	wantFailure(t, "endless loop", func(t testing.TB) { run(t, handling.MaxHops+1, time.Second/2) })
}

func TestWorldFailsTest(t *testing.T) {
	s := script{
		"add the kind b": act(send("b", "k", "x")),
		"to a/k: broken": act(send("a", "k", "fail")),
		"has no command": act(client.Send("c", "k", "Stop", nil)),
		"cannot decode":  act(client.Send("c", "k", "Step", 7)),
	}
	for want := range s {
		wantFailure(t, want, func(t testing.TB) {
			w, e := NewWorld(t), scripted("a", script{"go": s[want], "fail": respond(client.Decision[string]{}, errors.New("broken"))})
			e.Sends = append(e.Sends, "c")
			Add(w, scripted("c", nil))
			Add(w, e).When("k", step{"go"})
		})
	}
	wantFailure(t, "already has the kind", func(t testing.TB) {
		w := NewWorld(t)
		Add(w, scripted("a", nil))
		Add(w, scripted("a", nil))
	})
	wantFailure(t, "negative", func(t testing.TB) { NewWorld(t).Advance(-1) })
}
