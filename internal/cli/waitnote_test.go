package cli

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// slowAlarm is a kind that takes two seconds to decide. Its timers go to the kind bell, which has no handler.
var slowAlarm = &client.Entity[tally, tally, tally]{
	Kind: "alarm", Sends: []string{"bell"}, SnapshotEvery: 2,
	Decide: func(_, c tally, about *client.About) (client.Decision[tally], error) {
		time.Sleep(2 * time.Second)
		ring := client.Timer("wake", about.Received.Add(time.Hour), "Ring", c).To("bell", "b")
		return client.Decision[tally]{Events: []tally{c}, Actions: []client.Action{ring}}, nil
	},
	Fold:     func(s, e tally) tally { return tally{s.N + e.N} },
	Commands: client.Commands[tally]{"Add": {}}, Events: client.Events[tally]{"Added": {0: {}}},
}

// stampedBuffer records the time of its first write.
type stampedBuffer struct {
	text  bytes.Buffer
	first time.Time
}

func (b *stampedBuffer) Write(p []byte) (int, error) {
	if b.first.IsZero() {
		b.first = time.Now()
	}
	return b.text.Write(p)
}

func TestWaitForHandlerIsExplained(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := newTestNode(t)
		n.Config.Timers.TestClock = true
		n.Start()
		// run also returns the virtual time until the first message.
		run := func(terminal bool, in string, args ...string) (outcome, time.Duration) {
			var out bytes.Buffer
			var messages stampedBuffer
			w := testEnvironment(t, strings.NewReader(in), &out, &messages)
			w.ErrTerminal = terminal
			began := time.Now()
			code := Run(t.Context(), append(args, "--addr", n.Addr()), w)
			return outcome{code, out.String(), messages.text.String()}, messages.first.Sub(began)
		}
		apply := func(text string) { mustRun(t, false, strings.NewReader(text), "apply", "-", "--addr", n.Addr()) }

		apply("{kind: topic, name: alarm, writers: handler}")
		detach := testcluster.Serve(t, n.Client(), client.Service{Name: "alarms", Kinds: []client.Kind{slowAlarm}})
		for range 3 {
			if o, _ := run(true, "", "send", "alarm/a", "Add", `{"N":1}`); o.code != 0 || o.err != "" {
				t.Fatalf("with a slow handler, expected success and no note; got %+v", o)
			}
		}
		detach()
		n.Stop() // discards the states in memory
		n.Start()
		apply("{kind: view, name: alarms, topic: alarm, with_state: true, columns: {n: state.N}}")
		apply("{kind: unique, name: totals, topic: alarm, value: string(state.N)}")
		apply("{kind: subscription, name: ring, topic: alarm, with_state: true, to: {entity: {kind: bell, key: key, command: Ring}}}")

		const transaction = `{"commands": [{"kind": "bell", "key": "b", "command": "Ring"}, {"kind": "alarm", "key": "a", "command": "Add"}]}`
		for _, c := range []struct {
			args []string
			want string
		}{
			{[]string{"send", "alarm/a", "Add", "{}", "-o", "json"}, "a handler for alarm "},
			{[]string{"state", "alarm/a"}, "a handler for alarm "},
			{[]string{"transact", "-"}, "a handler for alarm, bell "},
			{[]string{"entities", "verify", "alarm"}, "a handler for alarm "},
			{[]string{"unique", "wait", "totals"}, "a handler for alarm "},
			{[]string{"sql", "select * from Alarms"}, "view alarms"},
			{[]string{"views", "wait", "alarms"}, "view alarms"},
			{[]string{"timers", "advance", "2h"}, "a handler for bell "},
			{[]string{"subscriptions", "wait", "ring"}, "subscription ring"},
		} {
			shown, delay := run(true, transaction, c.args...)
			note, _, _ := strings.Cut(shown.err, "\n")
			isExplained := strings.HasPrefix(note, "gesta: waiting for "+c.want) && strings.Contains(note, "handler")
			if !isExplained || delay > time.Second || strings.Count(shown.err, "gesta: waiting") != 1 {
				t.Errorf("%q: expected one immediate note about %q; got after %s:\n%s", c.args, c.want, delay, shown.err)
			}
			piped, _ := run(false, transaction, c.args...)
			if strings.Contains(piped.err, "gesta: waiting") || piped.code != shown.code || piped.out != shown.out {
				t.Errorf("%q: expected the same result without a terminal, and no note; got %+v and %+v", c.args, shown, piped)
			}
		}
	})
}
