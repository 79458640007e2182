package entitytest

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

func TestTransact(t *testing.T) {
	w := NewWorld(t)
	steps := script{
		"act": act(client.Send("b", "k", "Step", step{"sent"}), client.Timer("t", startTime.Add(time.Hour), "Step", step{"fired"})),
		"count": func(state []string, _ *client.About) (client.Decision[string], error) {
			return client.Decision[string]{Reply: len(state)}, nil
		},
		"reject": func([]string, *client.About) (client.Decision[string], error) {
			return client.Decision[string]{}, client.Reject("no", "never").With("why", "because")
		},
		"delete": func([]string, *client.About) (client.Decision[string], error) {
			return client.Decision[string]{Delete: true}, nil
		},
	}
	a, b := Add(w, scripted("a", steps)), Add(w, scripted("b", steps))
	early := a.Command("k", step{"count"})
	early.Expect = client.None()
	for code, last := range map[client.Code][]client.Command{
		client.CodeRejected: {a.Command("k", step{"count"}), b.Command("k", step{"reject"})},
		client.CodeGone:     {b.Command("k", step{"delete"}), b.Command("k", step{"count"})},
		client.CodeConflict: {b.Command("k", step{"count"}), early},
	} {
		_, err := w.Transact(a.Command("k", step{"act"}), last[0], last[1])
		if i, _ := client.FailedCommand(err); client.CodeOf(err) != code || i != 2 {
			t.Errorf("got %v for command %d, want %s", err, i, code)
		}
		if w.Advance(0); len(a.Events("k"))+len(b.Events("k"))+len(a.Timers("k")) > 0 {
			t.Fatalf("after %s, the world has changed", code)
		}
	}
	result, err := w.Transact(a.Command("k", step{"act"}), a.Command("k", step{"count"}), b.Command("k", step{"count"}))
	if err != nil || result.Results[0].Events != 1 || result.Results[1].Revision != 1 || string(result.Results[1].Reply.Data) != "1" || string(result.Results[2].Reply.Data) != "0" {
		t.Fatalf("got %+v, %v", result, err)
	}
	if !slices.Equal(b.Events("k"), []string{"sent@0s"}) || len(a.Timers("k")) != 1 {
		t.Errorf("the actions led to %q and %v", b.Events("k"), a.Timers("k"))
	}
}

func TestTransactLimits(t *testing.T) {
	var targets, timers, merged []client.Action
	for i := range 51 {
		targets, timers = append(targets, send("b", strconv.Itoa(i), "sent")), append(timers, timer("", time.Hour, "fired"))
	}
	for range 50 {
		merged = append(merged, send("b", "k", "sent"), timer("t", time.Hour, "fired"))
	}
	steps := script{
		"targets": act(targets...), "timers": act(timers...), "merged": act(merged...),
		"events": respond(client.Decision[string]{Events: make([]string, 1024)}, nil),
		"bytes":  respond(client.Decision[string]{Events: []string{strings.Repeat("x", 300<<10)}, Reply: strings.Repeat("x", 200<<10)}, nil),
	}
	for _, c := range []struct {
		step  string
		fits  int // the most commands that are accepted
		limit string
	}{{"plain", 32, "transaction_commands"}, {"merged", 32, "transaction_commands"}, {"targets", 4, "commit_streams"}, {"timers", 4, "commit_streams"}, {"events", 4, "commit_events"}, {"bytes", 8, "commit_bytes"}} {
		w := NewWorld(t)
		a := Add(w, scripted("a", steps))
		Add(w, scripted("b", nil)).Pause()
		var commands []client.Command
		for i := range c.fits + 1 {
			commands = append(commands, a.Command(strconv.Itoa(i), step{c.step}))
		}
		var e *client.Error
		if _, err := w.Transact(commands...); !errors.As(err, &e) || e.Code != client.CodeTooLarge || e.Details["limit"] != c.limit {
			t.Errorf("%s: got %v, want the limit %s", c.step, err, c.limit)
		}
		if len(a.Events("0"))+len(w.outbox)+len(w.timers) > 0 {
			t.Errorf("%s: the world has changed", c.step)
		}
		if _, err := w.Transact(commands[1:]...); err != nil {
			t.Errorf("%s: %v", c.step, err)
		}
	}
	if _, err := NewWorld(t).Transact(); client.CodeOf(err) != client.CodeInvalid {
		t.Errorf("an empty transaction has the error %v", err)
	}
}

func TestTransactConflictReportsStoredRevision(t *testing.T) {
	w := NewWorld(t)
	a := Add(w, scripted("a", nil))
	a.When("k", step{"stored"})
	command := a.Command("k", step{"pending"})
	command.Expect = client.Revision(1)
	var e *client.Error
	if _, err := w.Transact(command, command); !errors.As(err, &e) || e.Details["command_index"] != "1" || e.Details["actual_revision"] != "1" {
		t.Errorf("got %+v", e)
	}
}
