package entitytest

import (
	"errors"
	"maps"
	"slices"
	"strconv"

	"github.com/gesta-db/gesta/client"
)

// maxTransactionCommands is the server's limit.
const maxTransactionCommands = 32

// Transact decides commands as one transaction, and then delivers the resulting actions. It returns what
// [client.Client.Transact] returns, without a position. If a command fails, the world does not change. Build the
// commands with [Kind.Command] or [client.Entity.Command].
//
//	_, err := w.Transact(accounts.Command("ann", Withdraw{Amount: 5}), accounts.Command("bob", Deposit{Amount: 5}))
func (w *World) Transact(commands ...client.Command) (client.TransactionResult, error) {
	w.t.Helper()
	if n := len(commands); n == 0 || n > maxTransactionCommands {
		w.t.Fatalf("the server would refuse a transaction of %d commands; it must have 1 to %d", n, maxTransactionCommands)
	}
	result := client.TransactionResult{ID: w.nextID()}
	outbox, timers, cancelled := slices.Clone(w.outbox), slices.Clone(w.timers), maps.Clone(w.cancelled)
	var undo []func()
	deleted := map[address]bool{}
	for i, c := range commands {
		kind, at := w.kinds[c.Kind], address{c.Kind, c.Key}
		if kind == nil {
			w.t.Fatalf("cannot execute %s for %s: add the kind %s to the world with entitytest.Add", c.Name, at, c.Kind)
		}
		undo = append(undo, kind.checkpoint(c.Key))
		one, err := client.CommandResult{}, errGone
		if !deleted[at] {
			about := client.About{Key: c.Key, Command: c.Name, ID: result.ID + "/" + strconv.Itoa(i), Metadata: maps.Clone(c.Metadata), Received: w.now}
			one, deleted[at], err = kind.execute(&c, about)
		}
		if err != nil {
			for _, restore := range slices.Backward(undo) {
				restore()
			}
			w.outbox, w.timers, w.cancelled = outbox, timers, cancelled
			return client.TransactionResult{}, commandError(i, &c, err)
		}
		result.Results = append(result.Results, one)
	}
	w.settle()
	return result, nil
}

// errConflict is the result of a command whose expected revision is not met.
var errConflict = errors.New("the entity is not at the expected revision")

// commandError returns the error with which a server reports that command c, which has index i, failed with err.
func commandError(i int, c *client.Command, err error) error {
	e := &client.Error{Code: client.CodeInternal, Message: err.Error(), Details: map[string]string{}}
	var retry *client.Retry
	switch rejection := client.RejectionOf(err); {
	case errors.Is(err, errGone):
		e.Code = client.CodeGone
	case errors.Is(err, errConflict):
		e.Code = client.CodeConflict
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
func (k *Kind[S, C, E]) execute(c *client.Command, about client.About) (r client.CommandResult, deleted bool, err error) {
	k.world.t.Helper()
	before := k.caseOf(c.Key)
	revision := before.before + uint64(len(before.events))
	switch {
	case before.isDeleted():
		return r, false, errGone
	case c.Expect != client.Any() && c.Expect != client.Revision(revision) && (c.Expect != client.None() || revision > 0):
		return r, false, errConflict
	}
	command, err := k.entity.ReadCommand(c.Name, c.Payload)
	if err != nil {
		return r, false, err
	}
	a := k.decide(about, command, 0)
	if a.err != nil {
		return r, false, a.err
	}
	r.Revision = a.Case.before + uint64(len(a.Case.events))
	r.Events = int(r.Revision - revision)
	r.Reply, err = client.PayloadOf(a.decision.Reply)
	return r, a.decision.Delete, err
}
