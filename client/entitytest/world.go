package entitytest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/client"
)

// World runs entities of several kinds together in memory, under a fake clock. It delivers their actions and fires
// their timers as a server does.
//
//	w := entitytest.NewWorld(t)
//	orders, shows := entitytest.Add(w, shop.Orders), entitytest.Add(w, shop.Shows)
//	shows.When("hamlet", shop.Announce{Seats: 10, Price: 25})
//	orders.When("o-1", shop.Place{Account: "ann", Show: "hamlet", Seats: 2})
//	w.Advance(15 * time.Minute)
//	status := orders.State("o-1").Status
//
// Every command is decided with the checks of [Case.When]. A rejection is final, and is reported to the sender if the
// action has a failure command. If Decide asks for a retry, the command stays pending, and so do later ones with the
// same sender and target. It is retried after each other command and each step of the clock.
//
// The test fails where a server would park an action: if Decide fails, if the target has no such command or cannot
// decode its data, or if a chain of actions exceeds 100 hops.
//
// A World delivers all actions in the order in which they were sent. A server guarantees this order only for each pair
// of sender and target; use [Kind.Pause] to test other orders. A World is not safe for concurrent use.
type World struct {
	t         testing.TB
	now       time.Time
	lastID    int
	kinds     map[string]receiver
	paused    map[string]bool      // by target kind
	outbox    []*message           // undelivered commands, oldest first
	timers    []*message           // pending timers, earliest first
	cancelled map[timerID]*message // the most recently cancelled or replaced timer of each name
	failures  []client.ActionFailure
}

// Timer describes a pending timer.
type Timer struct {
	Name string
	At   time.Time
	// Kind and Key identify the target of the command.
	Kind, Key string
	Command   string
}

// receiver is a Kind with the type parameters erased.
type receiver interface {
	// receive decides the command of an action. It returns errGone, or the error from the handler.
	receive(m *message, about client.About) error
	// execute decides a command of a transaction, and adds its decision to the transaction's commit.
	execute(c *client.Command, about client.About, pending commit) (client.CommandResult, error)
	// checkpoint returns a function that restores the current history of an entity.
	checkpoint(key string) (restore func())
}

// errGone is the result of a command whose target has been deleted.
var errGone = errors.New("the entity has been deleted")

// address identifies an entity.
type address struct{ kind, key string }

func (a address) String() string { return a.kind + "/" + a.key }

// timerID identifies a named timer.
type timerID struct {
	owner address
	name  string
}

// message is a stored action that sends a command.
type message struct {
	handling.SendCommand
	id   string
	from address
	name string // of the timer
	hops int    // the number of consecutive actions up to and including this one
}

func (m *message) to() address { return address{m.Kind, m.Key} }

// due returns the time of a timer. For other messages, it returns a time in the past.
func (m *message) due() time.Time { return time.Unix(0, m.At).UTC() }

func (m *message) String() string {
	return fmt.Sprintf("command %s from %s to %s", m.Command, m.from, m.to())
}

// NewWorld returns a world without kinds; see [Add]. Its clock starts at 2023-11-14T22:13:20Z.
func NewWorld(t testing.TB) *World {
	return &World{t: t, now: startTime, kinds: map[string]receiver{}, paused: map[string]bool{}, cancelled: map[timerID]*message{}}
}

// Now returns the world's current time.
func (w *World) Now() time.Time { return w.now }

// Advance moves the clock forward. It stops at the time of each timer, and delivers all resulting actions before it
// continues.
func (w *World) Advance(d time.Duration) {
	w.t.Helper()
	if d < 0 {
		w.t.Fatalf("cannot advance the clock by the negative duration %v", d)
	}
	end := w.now.Add(d)
	for len(w.timers) > 0 && w.timers[0].due().Before(end) {
		w.now = w.timers[0].due()
		w.settle()
	}
	w.now = end
	w.settle()
}

// Failures returns the actions so far that were rejected or whose target was deleted, oldest first. It includes those
// without a failure command.
func (w *World) Failures() []client.ActionFailure { return slices.Clone(w.failures) }

// nextID returns a new command ID.
func (w *World) nextID() string {
	w.lastID++
	return "command-" + strconv.Itoa(w.lastID)
}

// inheritedMetadata lists the entries that an action inherits from the command whose decision it belongs to.
var inheritedMetadata = []string{"actor", "correlation_id", "traceparent"}

// causationID is the metadata entry that identifies the cause of a command.
const causationID = "causation_id"

// newChainDelay is the delay from which a timer starts a new chain of actions: one second, less the server's tolerance.
const newChainDelay = time.Second - time.Millisecond

// newMessage returns the message for an action that sends a command. about and hops describe the command that was
// decided.
func (w *World) newMessage(sender address, a handling.Action, about *client.About, cause string, hops int) *message {
	w.t.Helper()
	m := &message{SendCommand: *a.Send, id: w.nextID(), from: sender, name: a.Name, hops: hops + 1}
	if m.At != 0 {
		m.At = max(m.At, w.now.UnixNano())
	}
	if m.due().Sub(about.Received) >= newChainDelay {
		m.hops = 1
	}
	if m.hops > handling.MaxHops {
		w.t.Fatalf("the server would refuse %s: it follows a chain of %d actions, which is probably an endless loop", m, hops)
	}
	m.Metadata = map[string]string{causationID: cause}
	for _, name := range inheritedMetadata {
		if value, ok := about.Metadata[name]; ok {
			m.Metadata[name] = value
		}
	}
	maps.Copy(m.Metadata, a.Send.Metadata)
	return m
}

// store adds a message to the outbox or, if it is a timer, after all timers that are due no later.
func (w *World) store(m *message) {
	if m.At == 0 {
		w.outbox = append(w.outbox, m)
		return
	}
	i := len(w.timers)
	for i > 0 && w.timers[i-1].At > m.At {
		i--
	}
	w.timers = slices.Insert(w.timers, i, m)
}

// cancel removes a pending timer, if there is one of this name.
func (w *World) cancel(id timerID) {
	if id.name == "" {
		return
	}
	if i := slices.IndexFunc(w.timers, func(m *message) bool { return id == timerID{m.from, m.name} }); i >= 0 {
		w.cancelled[id] = w.timers[i]
		w.timers = slices.Delete(w.timers, i, i+1)
	}
}

// settle fires the timers that are due and delivers commands, until no further command can be delivered.
func (w *World) settle() {
	w.t.Helper()
	for delivered := true; delivered; delivered = w.deliverNext() {
		for len(w.timers) > 0 && !w.timers[0].due().After(w.now) {
			w.outbox, w.timers = append(w.outbox, w.timers[0]), w.timers[1:]
		}
	}
}

// deliverNext delivers the oldest command that can reach an outcome, and reports whether there was one.
func (w *World) deliverNext() bool {
	w.t.Helper()
	blocked := map[[2]address]bool{}
	for i, m := range w.outbox {
		pair := [2]address{m.from, m.to()}
		if !w.paused[m.Kind] && !blocked[pair] && w.deliver(m) {
			w.outbox = slices.Delete(w.outbox, i, i+1) // deliver only appends, so i is still valid
			return true
		}
		blocked[pair] = true
	}
	return false
}

// deliver passes a command to its target. It returns false if the target asks for a retry.
func (w *World) deliver(m *message) bool {
	w.t.Helper()
	target := w.kinds[m.Kind]
	if target == nil {
		w.t.Fatalf("cannot deliver %s: add the kind %s to the world with entitytest.Add", m, m.Kind)
	}
	about := client.About{Key: m.Key, Command: m.Command, ID: m.id, Metadata: maps.Clone(m.Metadata), Received: w.now}
	if m.due().After(w.now) { // see DeliverCancelled
		about.Received = m.due()
	}
	var rejection *client.Rejection
	var retry *client.Retry
	switch err := target.receive(m, about); {
	case err == nil:
	case errors.Is(err, errGone):
		w.fail(m, handling.OutcomeGone, &client.Rejection{Code: handling.OutcomeGone, Message: err.Error()})
	case errors.As(err, &rejection) && !malformed(rejection):
		w.fail(m, handling.OutcomeRejected, rejection)
	case errors.As(err, &retry):
		return false
	default:
		w.t.Fatalf("the server would park %s: %v", m, err)
	}
	return true
}

// malformed reports whether a rejection means that the target cannot understand the command. That requires a fix to a
// handler, so the server does not treat it as an outcome.
func malformed(r *client.Rejection) bool {
	return r.Code == "unknown_command" || r.Code == string(client.CodeInvalid) && r.Details["field"] != ""
}

// fail records the failure of a command, and sends the failure command if it has one.
func (w *World) fail(m *message, outcome string, r *client.Rejection) {
	w.t.Helper()
	failure := client.ActionFailure{
		ActionID: m.id, Name: m.name, Kind: m.Kind, Key: m.Key, Command: m.Command,
		Outcome: outcome, Code: r.Code, Message: r.Message, Details: r.Details,
	}
	w.failures = append(w.failures, failure)
	if m.OnFailure == "" {
		return
	}
	p, err := client.PayloadOf(failure)
	if err != nil {
		w.t.Fatal(err)
	}
	send := handling.SendCommand{
		Kind: m.from.kind, Key: m.from.key, Command: m.OnFailure, Metadata: maps.Clone(m.Metadata),
		Payload: handling.Payload{ContentType: p.ContentType, Type: handling.ActionFailureType, Data: p.Data},
	}
	send.Metadata[causationID] = m.id
	w.store(&message{SendCommand: send, id: w.nextID(), from: m.to(), hops: m.hops + 1})
}
