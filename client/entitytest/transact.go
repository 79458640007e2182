package entitytest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/client"
)

// Transact decides commands as one transaction, and then delivers the resulting actions. It returns what
// [client.Client.Transact] returns, without a position. After an error, the world is unchanged. Build the commands with
// [Kind.Command] or [client.Entity.Command].
//
// The default limits of a commit apply. Only the data of events, actions and replies counts toward its size, so a server
// reaches that limit earlier.
//
//	_, err := w.Transact(accounts.Command("ann", Withdraw{Amount: 5}), accounts.Command("bob", Deposit{Amount: 5}))
func (w *World) Transact(commands ...client.Command) (client.TransactionResult, error) {
	w.t.Helper()
	if len(commands) == 0 {
		return client.TransactionResult{}, &client.Error{Code: client.CodeInvalid, Message: "a transaction must have at least one command", Details: map[string]string{"field": "commands"}}
	}
	if err := checkLimit("transaction_commands", len(commands), maxTransactionCommands); err != nil {
		return client.TransactionResult{}, err
	}
	result := client.TransactionResult{ID: w.nextID()}
	outbox, timers, cancelled := slices.Clone(w.outbox), slices.Clone(w.timers), maps.Clone(w.cancelled)
	var undo []func()
	fail := func(err error) (client.TransactionResult, error) {
		for _, restore := range slices.Backward(undo) {
			restore()
		}
		w.outbox, w.timers, w.cancelled = outbox, timers, cancelled
		return client.TransactionResult{}, err
	}
	pending := commit{}
	for i, c := range commands {
		kind := w.kinds[c.Kind]
		if kind == nil {
			w.t.Fatalf("cannot execute %s for %s: add the kind %s to the world with entitytest.Add", c.Name, address{c.Kind, c.Key}, c.Kind)
		}
		undo = append(undo, kind.checkpoint(c.Key))
		about := client.About{Key: c.Key, Command: c.Name, ID: result.ID + "/" + strconv.Itoa(i), Metadata: maps.Clone(c.Metadata), Received: w.now}
		one, err := kind.execute(&c, about, pending)
		if err != nil {
			return fail(commandError(i, &c, err))
		}
		result.Results = append(result.Results, one)
	}
	if err := pending.checkLimits(); err != nil {
		return fail(err)
	}
	w.settle()
	return result, nil
}

// conflict is the result of a command whose expected revision is not met.
type conflict struct {
	stored  uint64 // the entity's revision before the transaction
	pending int    // the number of its events from earlier commands
}

func (c *conflict) Error() string {
	return fmt.Sprintf("the entity is not at the expected revision: it is at %d, and earlier commands of the transaction would add %d events", c.stored, c.pending)
}

// commandError returns the error with which a server reports that command c, which has index i, failed with err.
func commandError(i int, c *client.Command, err error) error {
	e := &client.Error{Code: client.CodeInternal, Message: err.Error(), Details: map[string]string{}}
	var retry *client.Retry
	var unmet *conflict
	switch rejection := client.RejectionOf(err); {
	case errors.Is(err, errGone):
		e.Code = client.CodeGone
	case errors.As(err, &unmet):
		e.Code, e.Details["actual_revision"] = client.CodeConflict, strconv.FormatUint(unmet.stored, 10)
	case errors.As(err, &retry):
		e.Code = client.CodeUnavailable
	case rejection != nil:
		maps.Copy(e.Details, rejection.Details)
		if e.Code, e.Message = client.CodeInvalid, rejection.Message; !malformed(rejection) {
			e.Code, e.Details["rejection_code"] = client.CodeRejected, rejection.Code
		}
	}
	maps.Copy(e.Details, map[string]string{"command_index": strconv.Itoa(i), "command_kind": c.Kind, "command_key": c.Key, "command_name": c.Name})
	return e
}

// Command encodes a command for [World.Transact].
func (k *Kind[S, C, E]) Command(key string, command C) client.Command {
	k.world.t.Helper()
	encoded, err := k.entity.Command(key, command)
	if err != nil {
		k.world.t.Fatalf("the server would reject this command: %v", err)
	}
	return encoded
}

// checkpoint implements receiver.
func (k *Kind[S, C, E]) checkpoint(key string) (restore func()) {
	before := k.caseOf(key)
	return func() { k.entities[key] = before }
}

// execute implements receiver.
func (k *Kind[S, C, E]) execute(c *client.Command, about client.About, pending commit) (r client.CommandResult, err error) {
	k.world.t.Helper()
	at, before := address{c.Kind, c.Key}, k.caseOf(c.Key)
	own, revision := pending.stream(streamID{owner: at}), before.before+uint64(len(before.events))
	switch {
	case before.isDeleted() || own.deleted:
		return r, errGone
	case c.Expect != client.Any() && c.Expect != client.Revision(revision) && (c.Expect != client.None() || revision > 0):
		return r, &conflict{stored: revision - uint64(own.events), pending: own.events}
	}
	command, err := k.entity.ReadCommand(c.Name, c.Payload)
	if err != nil {
		return r, err
	}
	a := k.decide(about, command, 0)
	if a.err != nil {
		return r, a.err
	}
	r.Revision = a.Case.before + uint64(len(a.Case.events))
	r.Events = int(r.Revision - revision)
	r.Reply, err = k.entity.WriteReply(a.decision.Reply)
	own.events, own.bytes, own.deleted = own.events+r.Events, own.bytes+len(r.Reply.Data), a.decision.Delete
	for _, e := range a.Written() {
		own.bytes += len(e.Data)
	}
	pending.addActions(at, a.actions)
	return r, err
}
