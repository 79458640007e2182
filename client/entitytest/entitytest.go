// Package entitytest tests entities without a server, in given-when-then style.
//
//	entitytest.For(t, account.Entity).
//		Given(account.Opened{Owner: "Ann"}, account.Deposited{Amount: 50}).
//		When(account.Withdraw{Amount: 20}).
//		Then(account.Withdrawn{Amount: 20}).
//		Replies(account.Summary{Balance: 30, Available: 30})
//
// Each command is decided five times: twice on the same state, on a state folded from encoded and decoded events, on a
// state restored from a snapshot, and after the command has been encoded and decoded. A test fails if Decide modifies the
// state, if Decide or Fold is not deterministic, or if encoding changes or omits data that Decide needs. For a
// Strict entity, it also fails if encoding changes any other value.
// It cannot detect a dependency on the clock or the network that returns the same result each time.
//
// A test also fails if the server would refuse a decision's actions. [Answer.Sends], [Answer.SetsTimer] and
// [Answer.Cancels] check individual actions, and a [World] runs several kinds together and delivers their actions.
package entitytest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
)

// startTime is the default of About.Received, and the initial time of a World.
var startTime = time.Unix(1_700_000_000, 0).UTC()

// Case is an entity with a history of events.
type Case[S, C, E any] struct {
	t       testing.TB
	entity  *client.Entity[S, C, E]
	events  []E    // events since the last deletion
	before  uint64 // number of earlier events, including tombstones
	about   client.About
	current client.About // passed to Decide for the current command
}

// For returns a Case for an entity without events.
func For[S, C, E any](t testing.TB, d *client.Entity[S, C, E]) Case[S, C, E] {
	return Case[S, C, E]{t: t, entity: d, about: client.About{Kind: d.Kind, Key: "key", ID: "command", Received: startTime}}
}

// Given returns the case with events added to its history.
func (c Case[S, C, E]) Given(events ...E) Case[S, C, E] {
	c.events = append(append([]E(nil), c.events...), events...)
	return c
}

// Asked sets the About that is passed to Decide. The case overrides Kind and Revision, and fills in Command if it is
// empty.
func (c Case[S, C, E]) Asked(about client.About) Case[S, C, E] {
	c.about = about
	return c
}

// State returns the state folded from the history, and checks that it can be written to and read from a snapshot.
func (c Case[S, C, E]) State() S {
	c.t.Helper()
	s := c.fold(c.events)
	c.roundTripState(s)
	return s
}

// When decides a command and returns the result.
func (c Case[S, C, E]) When(command C) *Answer[S, C, E] {
	c.t.Helper()
	if c.isDeleted() {
		c.t.Fatalf("entity is deleted; the server returns gone unless the kind sets NewLife")
	}
	c.prepareAbout(command)
	state, untouched := c.fold(c.events), c.fold(c.events)
	if !same(state, untouched) {
		c.t.Fatalf("Fold is not deterministic: the same events produced\n%s\nand\n%s", c.formatState(state), c.formatState(untouched))
	}
	d, err := c.decide(state, command)
	if !same(state, untouched) {
		c.t.Fatalf("Decide modified the state; before:\n%s\nafter:\n%s", c.formatState(untouched), c.formatState(state))
	}
	a := &Answer[S, C, E]{Case: c, decision: d, err: err}
	c.checkSameDecision(a, "on a second call with the same state (Decide is not deterministic)", state, command)
	c.checkSameDecision(a, "on a state folded from encoded and decoded events", c.fold(c.roundTripEvents(c.events)), command)
	c.checkSameDecision(a, "on a state restored from a snapshot", c.roundTripState(untouched), command)
	c.checkSameDecision(a, "on the encoded and decoded command", untouched, c.roundTripCommand(command))
	if err == nil {
		a.actions = c.writeActions(d.Actions)
		a.checkActions()
		a.apply()
	}
	return a
}

// isDeleted reports whether the entity has been deleted and cannot be recreated.
func (c Case[S, C, E]) isDeleted() bool { return c.before > 0 && !c.entity.NewLife }

// prepareAbout sets the About for a command.
func (c *Case[S, C, E]) prepareAbout(command C) {
	c.t.Helper()
	c.current = c.about
	c.current.Kind, c.current.Revision = c.entity.Kind, c.before+uint64(len(c.events))
	if c.current.Command == "" {
		named, err := c.entity.Command(c.current.Key, command)
		if named.Name == "" {
			c.t.Fatalf("the server would reject this command; register its type, or set its name with Case.Asked: %v", err)
		}
		c.current.Command = named.Name
	}
}

// checkSameDecision decides the command again on s, and fails the test if the decision differs.
func (c Case[S, C, E]) checkSameDecision(a *Answer[S, C, E], how string, s S, command C) {
	c.t.Helper()
	d, err := c.decide(s, command)
	if first, now := c.describe(a.decision, a.err), c.describe(d, err); first != now {
		c.t.Fatalf("decision differs %s; first:\n%s\nthen:\n%s", how, first, now)
	}
}

func (c Case[S, C, E]) decide(s S, command C) (d client.Decision[E], err error) {
	c.t.Helper()
	defer c.failOnPanic("Decide")
	about := c.current
	return c.entity.Decide(s, command, &about)
}

func (c Case[S, C, E]) failOnPanic(where string) {
	c.t.Helper()
	if v := recover(); v != nil {
		c.t.Fatalf("%s panicked: %v", where, v)
	}
}

func (c Case[S, C, E]) fold(events []E) S {
	c.t.Helper()
	defer c.failOnPanic("Fold")
	s, err := c.entity.NewState()
	if err != nil {
		c.t.Fatal(err)
	}
	for _, e := range events {
		s = c.entity.Fold(s, e)
	}
	return s
}

// write encodes an event and applies Envelope.
func (c Case[S, C, E]) write(e E) (client.Event, error) {
	c.t.Helper()
	written, err := c.entity.WriteEvent(e)
	if err == nil && c.entity.Envelope != nil {
		defer c.failOnPanic("Envelope")
		about := c.current
		c.entity.Envelope(e, &about, &written)
	}
	return written, err
}

// roundTripCommand encodes and decodes a command, if its type identifies it.
func (c Case[S, C, E]) roundTripCommand(command C) C {
	c.t.Helper()
	written, err := c.entity.Command(c.current.Key, command)
	if written.Name == "" {
		return command
	}
	if err == nil {
		command, err = c.entity.ReadCommand(written.Name, written.Payload)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return command
}

// roundTripEvents encodes and decodes events.
func (c Case[S, C, E]) roundTripEvents(events []E) []E {
	c.t.Helper()
	read := make([]E, len(events))
	for i, e := range events {
		written, err := c.write(e)
		if err == nil {
			read[i], err = c.entity.ReadEvent(&client.Recorded{Event: written, Revision: c.before + uint64(i) + 1})
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
	return read
}

func (c Case[S, C, E]) roundTripState(s S) S {
	c.t.Helper()
	written, err := c.entity.WriteState(s)
	var read S
	if err == nil {
		read, err = c.entity.ReadState(written)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	return read
}

// encodeEvents encodes the events of a decision and checks for duplicate IDs.
func (c Case[S, C, E]) encodeEvents(events []E) []client.Event {
	c.t.Helper()
	all := make([]client.Event, len(events))
	for i, e := range events {
		var err error
		if all[i], err = c.write(e); err != nil {
			c.t.Fatal(err)
		}
		if id := all[i].ID; id != "" && slices.ContainsFunc(all[:i], func(o client.Event) bool { return o.ID == id }) {
			c.t.Fatalf("decision has duplicate event ID %q, which the server rejects", id)
		}
	}
	return all
}

// describe formats a decision, including its encoded events, actions and reply.
func (c Case[S, C, E]) describe(d client.Decision[E], err error) string {
	c.t.Helper()
	if err != nil {
		return "error: " + err.Error()
	}
	var b strings.Builder
	for _, e := range c.encodeEvents(d.Events) {
		fmt.Fprintf(&b, "event %s (version %d): %s\n", e.Type, e.SchemaVersion, e.Data)
		if c.entity.Envelope != nil {
			fmt.Fprintf(&b, "  with id %q, time %v, source %q, tags %q, metadata %q\n", e.ID, e.Time, e.Source, e.Tags, e.Metadata)
		}
	}
	for _, action := range c.writeActions(d.Actions) {
		fmt.Fprintln(&b, describeAction(action))
	}
	reply, err := c.entity.WriteReply(d.Reply)
	if err != nil {
		c.t.Fatal(err)
	}
	fmt.Fprintf(&b, "reply %s %s\n", reply.ContentType, reply.Data)
	if d.Delete {
		b.WriteString("entity is deleted\n")
	}
	return b.String()
}

func (c Case[S, C, E]) formatState(s S) string {
	written, err := c.entity.WriteState(s)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%+v, encoded as %s", s, written.Data)
}

// same compares Protobuf messages with proto.Equal, and other values with reflect.DeepEqual.
func same(a, b any) bool {
	x, isMessage := a.(proto.Message)
	y, both := b.(proto.Message)
	if isMessage && both {
		return proto.Equal(x, y)
	}
	return reflect.DeepEqual(a, b)
}

// Answer is the result of a command. Its assertion methods fail the test on a mismatch, and return the Answer for
// chaining.
type Answer[S, C, E any] struct {
	Case     Case[S, C, E] // includes the decided events
	decision client.Decision[E]
	actions  []handling.Action // the encoded actions of an accepted decision
	err      error
}

// apply adds an accepted decision to the case's history.
func (a *Answer[S, C, E]) apply() {
	a.Case = a.Case.Given(a.decision.Events...)
	if a.decision.Delete {
		a.Case.before += uint64(len(a.Case.events)) + 1
		a.Case.events = nil
	}
}

// Then asserts that the command succeeded and produced exactly these events, which may be none.
func (a *Answer[S, C, E]) Then(events ...E) *Answer[S, C, E] {
	a.Case.t.Helper()
	want := a.decision
	want.Events = events
	return a.equals(want)
}

// Replies asserts that the command returned this reply, or no reply if it is nil.
func (a *Answer[S, C, E]) Replies(reply any) *Answer[S, C, E] {
	a.Case.t.Helper()
	want := a.decision
	want.Reply = reply
	return a.equals(want)
}

// equals asserts that the command succeeded with this decision.
func (a *Answer[S, C, E]) equals(want client.Decision[E]) *Answer[S, C, E] {
	a.Case.t.Helper()
	if want, got := a.Case.describe(want, nil), a.Case.describe(a.decision, a.err); want != got {
		a.Case.t.Fatalf("got decision:\n%s\nwant:\n%s", got, want)
	}
	return a
}

// Rejects asserts that the command was rejected with this code.
func (a *Answer[S, C, E]) Rejects(code string) *Answer[S, C, E] {
	a.Case.t.Helper()
	if r := client.RejectionOf(a.err); r == nil || r.Code != code {
		a.Case.t.Fatalf("got decision:\n%s\nwant rejection %s", a.Case.describe(a.decision, a.err), code)
	}
	return a
}

// Retries asserts that Decide asked for a retry.
func (a *Answer[S, C, E]) Retries() *Answer[S, C, E] {
	a.Case.t.Helper()
	var r *client.Retry
	if !errors.As(a.err, &r) {
		a.Case.t.Fatalf("got decision:\n%s\nwant a retry", a.Case.describe(a.decision, a.err))
	}
	return a
}

// Deletes asserts that the command deleted the entity.
func (a *Answer[S, C, E]) Deletes() *Answer[S, C, E] {
	a.Case.t.Helper()
	if a.err != nil || !a.decision.Delete {
		a.Case.t.Fatalf("got decision:\n%s\nwant a deletion", a.Case.describe(a.decision, a.err))
	}
	return a
}

// Written returns the encoded events of the decision, with the tags, metadata and IDs that Envelope added. The server
// would fill in the fields that are still empty.
func (a *Answer[S, C, E]) Written() []client.Event {
	a.Case.t.Helper()
	return a.Case.encodeEvents(a.decision.Events)
}

// State asserts that the entity's state after the command equals want. If encoding changes an event, want may be the
// state that a handler folds from the decoded events.
func (a *Answer[S, C, E]) State(want S) *Answer[S, C, E] {
	a.Case.t.Helper()
	got := a.Case.State()
	if !same(want, got) && !same(want, a.Case.fold(a.Case.roundTripEvents(a.Case.events))) {
		a.Case.t.Fatalf("got state:\n%s\nwant:\n%s", a.Case.formatState(got), a.Case.formatState(want))
	}
	return a
}

// And returns the case after the decision, for testing the next command.
func (a *Answer[S, C, E]) And() Case[S, C, E] { return a.Case }
