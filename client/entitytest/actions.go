package entitytest

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
)

// Sends asserts that one of the decision's actions sends this command immediately. It ignores the action's metadata and
// failure command; use [Answer.Actions] to check them.
func (a *Answer[S, C, E]) Sends(kind, key, command string, data any) *Answer[S, C, E] {
	a.Case.t.Helper()
	return a.hasAction(client.Send(kind, key, command, data), func(want, got handling.Action) bool {
		return sameCommand(want, got) && got.Send.Kind == want.Send.Kind && got.Send.Key == want.Send.Key
	})
}

// SetsTimer asserts that one of the decision's actions sets this timer, which is due the given duration after
// About.Received. It ignores the action's target, metadata and failure command; use [Answer.Actions] to check them.
func (a *Answer[S, C, E]) SetsTimer(name string, after time.Duration, command string, data any) *Answer[S, C, E] {
	a.Case.t.Helper()
	return a.hasAction(client.Timer(name, a.Case.current.Received.Add(after), command, data).To(anyTarget, anyTarget), sameCommand)
}

// anyTarget is the kind and key of an expected action whose target is not compared.
const anyTarget = "*"

// Cancels asserts that one of the decision's actions cancels the timer of this name.
func (a *Answer[S, C, E]) Cancels(name string) *Answer[S, C, E] {
	a.Case.t.Helper()
	return a.hasAction(client.Cancel(name), func(want, got handling.Action) bool { return got == want })
}

// Actions asserts that the command succeeded with exactly these actions in this order, which may be none.
func (a *Answer[S, C, E]) Actions(actions ...client.Action) *Answer[S, C, E] {
	a.Case.t.Helper()
	want := a.decision
	want.Actions = actions
	return a.equals(want)
}

// hasAction fails the test unless one of the decision's actions matches the expected one.
func (a *Answer[S, C, E]) hasAction(expected client.Action, matches func(want, got handling.Action) bool) *Answer[S, C, E] {
	a.Case.t.Helper()
	want := a.Case.writeActions([]client.Action{expected})[0]
	if !slices.ContainsFunc(a.actions, func(got handling.Action) bool { return matches(want, got) }) {
		a.Case.t.Fatalf("got decision:\n%s\nwant action:\n%s", a.Case.describe(a.decision, a.err), describeAction(want))
	}
	return a
}

// sameCommand reports whether got sends the command of want, with the same data, time and timer name.
func sameCommand(want, got handling.Action) bool {
	w, g := want.Send, got.Send
	return g != nil && got.Name == want.Name && g.At == w.At && g.Command == w.Command &&
		g.Payload.ContentType == w.Payload.ContentType && bytes.Equal(g.Payload.Data, w.Payload.Data)
}

// writeActions encodes actions of the current command.
func (c Case[S, C, E]) writeActions(actions []client.Action) []handling.Action {
	c.t.Helper()
	written, err := c.entity.WriteActions(c.current.Key, actions)
	if err != nil {
		c.t.Fatal(err)
	}
	return written
}

// describeAction formats every field of an action.
func describeAction(a handling.Action) string {
	if a.Cancel {
		return fmt.Sprintf("cancel timer %q", a.Name)
	}
	var b strings.Builder
	s := a.Send
	if s.At != 0 {
		fmt.Fprintf(&b, "timer %q at %s: ", a.Name, time.Unix(0, s.At).UTC().Format(time.RFC3339Nano))
	}
	fmt.Fprintf(&b, "send %s to %s/%s", s.Command, s.Kind, s.Key)
	if s.Payload.ContentType != "" {
		fmt.Fprintf(&b, ": %s %s", s.Payload.ContentType, s.Payload.Data)
	}
	if len(s.Metadata) > 0 {
		fmt.Fprintf(&b, ", metadata %q", s.Metadata)
	}
	if s.OnFailure != "" {
		fmt.Fprintf(&b, ", on failure %s", s.OnFailure)
	}
	return b.String()
}

// checkActions fails the test if the server would refuse the decision because of its actions.
func (a *Answer[S, C, E]) checkActions() {
	c, d := &a.Case, &a.decision
	c.t.Helper()
	var err error
	switch {
	case len(a.actions) == 0:
	case len(c.entity.Sends) == 0:
		err = errors.New("it has actions, but Entity.Sends is empty")
	case len(d.Events) == 0 && !d.Delete:
		err = errors.New("it has actions, but no event")
	case len(a.actions) > handling.MaxActions:
		err = fmt.Errorf("it has %d actions; the maximum is %d", len(a.actions), handling.MaxActions)
	}
	for i := 0; err == nil && i < len(a.actions); i++ {
		if err = checkAction(a.actions[i], c.entity.Sends, d.Delete); err != nil {
			err = fmt.Errorf("action %d %w", i, err)
		}
	}
	if err != nil {
		c.t.Fatalf("the server would refuse the decision for command %s of %s/%s: %v", c.current.Command, c.current.Kind, c.current.Key, err)
	}
}

// checkAction applies the server's rules to one action of a kind that may address the kinds in sends.
func checkAction(a handling.Action, sends []string, deletes bool) error {
	switch s := a.Send; {
	case len(a.Name) > handling.MaxActionNameBytes:
		return fmt.Errorf("has a name of %d bytes; the maximum is %d", len(a.Name), handling.MaxActionNameBytes)
	case a.Cancel && a.Name == "":
		return errors.New("cancels a timer, but has no name")
	case a.Cancel:
	case s.Kind == "" || s.Key == "" || s.Command == "":
		return fmt.Errorf("has kind %q, key %q and command %q; all three are required", s.Kind, s.Key, s.Command)
	case !slices.Contains(sends, s.Kind):
		return fmt.Errorf("addresses kind %s, which is not in Entity.Sends", s.Kind)
	case len(s.Payload.Data) > handling.MaxActionBytes:
		return fmt.Errorf("has %d bytes of data; the maximum is %d", len(s.Payload.Data), handling.MaxActionBytes)
	case s.At != 0 && deletes:
		return errors.New("sets a timer, but the decision deletes the entity")
	}
	return nil
}
