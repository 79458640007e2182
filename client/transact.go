package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/wire"
)

// Transaction is a list of commands that take effect together or not at all.
type Transaction struct {
	// ID is the idempotency key of the transaction within its shard. A duplicate returns the first result that wrote
	// something. The default is a random ID, which deduplicates only the client's own retries.
	ID string
	// Commands holds 1 to 32 commands for entities on one shard; see [Entity.Command]. Those for one entity are decided
	// in this order. Their ID, ReturnState and AsJSON must not be set.
	Commands []Command
	// AsJSON requests the replies as JSON; see [Command.AsJSON].
	AsJSON bool
}

// TransactionResult is the result of a transaction. Everything that it describes is on stable storage.
type TransactionResult struct {
	ID string `json:"id"`
	// Results has one element for each command, in order.
	Results []CommandResult `json:"results"`
	// Position is the position of the last event. If there is none, it is at or after the states that were decided on.
	Position string `json:"position"`
	// Repeated is true if a transaction with this ID was executed before. The result is then that of the original, but
	// has no replies from entities that it did not change, and none at all if any of its events has been deleted since.
	Repeated bool `json:"repeated"`
}

// CommandResult is the result of a command in a transaction. Its fields have the same meaning as in [Outcome].
type CommandResult struct {
	Reply    Payload `json:"reply"`
	Revision uint64  `json:"revision"`
	Events   int     `json:"events"`
}

// Transact executes commands atomically, and returns when their outcome is durable. Transactions are serializable with
// each other, with single commands and with appends, and the server retries conflicts. A command that produces no
// events acts as a guard: the transaction commits only if its entity is unchanged.
//
// If commands fail, nothing is written, and the error is that of the first; see [FailedCommand]. The errors are those
// of [Client.Execute], and:
//   - CodeInvalid if there is no command, or if the entities are on different shards.
//   - CodeTooLarge if there are more than 32 commands, or if their results exceed the limits of a commit.
//   - CodeUnsupported for a Kafka-backed topic, or if a node of the cluster does not support transactions.
func (c *Client) Transact(ctx context.Context, t Transaction) (TransactionResult, error) {
	out := &TransactionResult{ID: t.ID}
	if out.ID == "" {
		out.ID = NewID()
	}
	r, traceparent := wire.TransactRequest{ID: out.ID, Commands: make([]wire.ExecuteRequest, len(t.Commands)), AsJSON: t.AsJSON}, traceparentOf(ctx)
	for i := range t.Commands {
		if err := c.checkStrict(&t.Commands[i]); err != nil {
			err.Details[commandIndex] = strconv.Itoa(i)
			return TransactionResult{}, err
		}
		switch command := &t.Commands[i]; {
		case command.ID != "" || command.ReturnState || command.AsJSON:
			return TransactionResult{}, &Error{
				Code: CodeInvalid, Message: fmt.Sprintf("command %d of the transaction sets ID, ReturnState or AsJSON; use the fields of the transaction instead", i),
				Details: map[string]string{"field": "commands", commandIndex: strconv.Itoa(i)},
			}
		case command.Expect.rule == ruleExists:
			return TransactionResult{}, errExpectsExists()
		default:
			r.Commands[i] = command.toWire(nil, traceparent)
			r.Commands[i].StateVersion = nil
			if c.transactionVersions.isEnabled() {
				r.Commands[i].StateVersion = c.preferredVersion(command)
			}
			r.Commands[i].Strict = command.Strict || c.impliesStrict(command)
		}
	}
	k := c.calls.get()
	k.kind = kindGroup(t.Commands)
	for i := range t.Commands {
		k.entities = append(k.entities, entityIDOf(k.kind, &t.Commands[i]))
	}
	explicit := slices.ContainsFunc(t.Commands, func(one Command) bool { return one.Strict })
	k.implicit = !explicit && slices.ContainsFunc(r.Commands, func(one wire.ExecuteRequest) bool { return one.Strict })
	if k.request, k.transaction = r.Append(k.request[:0]), out; len(k.request) > maxRequest {
		return TransactionResult{}, tooLarge(len(k.request))
	}
	if _, ok := ctx.Deadline(); !ok {
		k.expires = time.Now().Add(c.opts.Timeout)
	}
	if _, err := c.executes.do(ctx, k); err != nil {
		return TransactionResult{}, err
	}
	return *out, nil
}

// kindGroup returns the name of the window that admits a transaction.
func kindGroup(commands []Command) string {
	kinds := make([]string, len(commands))
	for i := range commands {
		kinds[i] = commands[i].Kind
	}
	return wire.KindGroup(kinds)
}

// decode decodes a TransactResponse into t, which shares no memory with b afterwards.
func (t *TransactionResult) decode(b []byte) error {
	var r wire.TransactResponse
	err := r.Read(b)
	t.Results, t.Position, t.Repeated = make([]CommandResult, len(r.Results)), r.Position, r.Repeated
	for i, one := range r.Results {
		if t.Results[i] = (CommandResult{Revision: one.Revision, Events: one.Events}); one.Reply != nil {
			t.Results[i].Reply = Payload(*one.Reply)
		}
	}
	return err
}

// commandIndex is the error detail that holds the index of a transaction's failed command.
const commandIndex = "command_index"

// FailedCommand returns the index of the command that caused the error of a transaction. It returns false if no single
// command did.
func FailedCommand(err error) (index int, ok bool) {
	var e *Error
	if !errors.As(err, &e) {
		return 0, false
	}
	index, err = strconv.Atoi(e.Details[commandIndex])
	return index, err == nil
}
