package client

import (
	"context"
	"errors"
	"fmt"
	"time"
	"unsafe"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/wire"
)

// Command is a request to an entity.
type Command struct {
	Kind, Key string
	Name      string // for example Withdraw
	Payload   Payload
	// ID is the idempotency key of the command within its entity. A duplicate returns the first outcome that wrote
	// something. The default is a random ID, which deduplicates only the client's own retries.
	ID string
	// Expect is [Any] (the zero value), [None] or a [Revision]. If it is not met, the command fails with [CodeConflict]
	// and is not decided.
	Expect Expect
	// ReturnState requests the state after the command.
	ReturnState bool
	// AsJSON requests the reply and the state as JSON if they are Protobuf messages that the handler has described.
	// Other data is returned unchanged. A JSON Payload is accepted for a Protobuf command regardless of this field.
	AsJSON bool
	// Metadata is passed to the handler and stored with the events.
	Metadata map[string]string
	// Strict makes the command fail with [CodeUnavailable] instead of being decided by a build of the handler that would
	// drop a field of Payload. A server that predates it returns [CodeUnsupported]. It is implied, where the server
	// supports it, while this process serves the command with all fields of Payload, using the same [Options.Addrs].
	Strict bool
	// StateVersion, if not nil, is the preferred version of the state that ReturnState requests; see [InStateVersion].
	// For a command from [Entity.Command], the default is the version of the entity. A client from [Start] prefers that
	// version even without ReturnState, and defaults to the version of its own build for other commands.
	StateVersion *uint32

	changed        *changedPayload
	definedVersion *uint32 // the state version of the Entity that encoded the command
}

// Outcome is the result of a command. Everything that it describes is on stable storage.
type Outcome struct {
	// Reply is the handler's reply. Its content type is empty if there was no reply.
	Reply Payload `json:"reply"`
	// Revision is the entity's revision after the command.
	Revision uint64 `json:"revision"`
	// Position is the position of the command's last event. If the command produced no events, it is at or after the
	// state on which the command was decided.
	Position string `json:"position"`
	// State is set if Command.ReturnState was true.
	State *EntityState `json:"state,omitempty"`
	// Repeated is true if a command with this ID was executed before. The outcome is then that of the original.
	Repeated bool `json:"repeated"`
	// Events is the number of events that the command produced. The last of them is at Revision.
	Events int `json:"events"`
	// Overtaken is true if the kind's topic is Kafka-backed and another producer wrote to the entity's key while the
	// command was being decided. The command's event follows that producer's events, and State is not set.
	Overtaken bool `json:"overtaken,omitempty"`
}

// Execute sends a command to an entity and returns when its outcome is durable. Like appends, the commands of all
// callers are batched on one stream. If ctx is canceled, the node drops the command unless it has passed it on.
//
// Errors:
//   - CodeRejected if the handler rejected the command; see [RejectionOf].
//   - CodeConflict if Expect is not met.
//   - CodeGone if the entity was deleted.
//   - CodeInvalid for an unknown command or data that cannot be decoded; see the detail "field".
//   - CodeTooLarge if the command exceeds a limit.
//   - CodeInternal if the handler failed.
//   - CodeUnknownOutcome if no response arrived before ctx was done.
//   - CodeBusy, CodeNoLeader or CodeUnavailable (no handler is attached) if retries did not succeed in time.
func (c *Client) Execute(ctx context.Context, command Command) (Outcome, error) {
	if err := c.checkStrict(&command); err != nil {
		return Outcome{}, err
	}
	k := c.calls.get()
	k.implicit = c.addImplicitFields(&command)
	if err := k.encodeCommand(ctx, &command); err != nil {
		return Outcome{}, err
	}
	if _, ok := ctx.Deadline(); !ok {
		k.expires = time.Now().Add(c.opts.Timeout)
	}
	out := &Outcome{}
	k.into = out
	k.kind = command.Kind
	k.entities = append(k.entities, entityIDOf("", &command))
	k.returnState = command.ReturnState
	if _, err := c.executes.do(ctx, k); err != nil {
		return Outcome{}, err
	}
	return *out, nil
}

// encodeCommand encodes an ExecuteRequest into cl.request.
func (cl *call) encodeCommand(ctx context.Context, c *Command) error {
	if c.Expect.rule == ruleExists {
		return errExpectsExists()
	}
	cl.request = appendExecute(cl.request[:0], c, traceparentOf(ctx))
	if len(cl.request) > maxRequest {
		return &Error{
			Code: CodeTooLarge, Message: fmt.Sprintf("command of %d bytes exceeds the client's limit of %d", len(cl.request), maxRequest),
			Details: map[string]string{"limit": fmt.Sprint(maxRequest)},
		}
	}
	return nil
}

// errExpectsExists returns the error for a command that expects [Exists].
func errExpectsExists() *Error {
	return &Error{Code: CodeInvalid, Message: "the expected revision \"exists\" is not supported for commands; use a revision, none or any", Details: map[string]string{"field": "expected_revision"}}
}

// appendExecute appends an encoded ExecuteRequest to dst. A command without an ID gets a random one, and a command
// without a traceparent gets the given one, if any.
func appendExecute(dst []byte, c *Command, traceparent string) []byte {
	var pairs [8]handling.Pair // stack-allocated, like id
	var id [idBytes]byte
	r := c.toWire(pairs[:0], traceparent)
	if r.ID == "" {
		r.ID = unsafeString(appendID(id[:0]))
	}
	return r.Append(dst)
}

// toWire converts the command to its protocol form. It appends the metadata to pairs.
func (c *Command) toWire(pairs []handling.Pair, traceparent string) wire.ExecuteRequest {
	for name, value := range c.Metadata {
		pairs = append(pairs, handling.Pair{Name: name, Value: value})
	}
	if _, own := c.Metadata[eventwire.Traceparent]; !own && traceparent != "" {
		pairs = append(pairs, handling.Pair{Name: eventwire.Traceparent, Value: traceparent})
	}
	return wire.ExecuteRequest{
		Kind: c.Kind, Key: c.Key, Command: c.Name, Payload: handling.Payload(c.Payload), ID: c.ID, Metadata: pairs,
		Expected: c.Expect.revision, Expects: c.Expect.rule != ruleAny, ReturnState: c.ReturnState, AsJSON: c.AsJSON,
		Strict: c.Strict, StateVersion: c.StateVersion,
	}
}

// unsafeString returns a string that shares memory with b. It is valid only while b is not modified.
func unsafeString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// StateOption configures a [Client.State] call.
type StateOption func(*gestav1.StateRequest)

// AtRevision requests the state after the event with revision n.
func AtRevision(n uint64) StateOption {
	return func(r *gestav1.StateRequest) { r.Moment = &gestav1.StateRequest_Revision{Revision: n} }
}

// AtPoint requests the state that includes all events up to a point: N | pos:TOKEN | id:EVENTID | time:RFC3339 |
// time:YYYY-MM-DD (UTC) | -2h.
func AtPoint(point string) StateOption {
	return func(r *gestav1.StateRequest) { r.Moment = &gestav1.StateRequest_At{At: point} }
}

// InJSON requests the state as JSON; see [Command.AsJSON].
func InJSON() StateOption {
	return func(r *gestav1.StateRequest) { r.AsJson = true }
}

// InStateVersion prefers a build of the handler that writes this state version. If none is attached, the state has
// another version. A server that predates this option returns [CodeUnsupported].
func InStateVersion(version uint32) StateOption {
	return func(r *gestav1.StateRequest) { r.StateVersion = &version }
}

// FromEvents requests a state folded from all events, without snapshots or cached states. Compare it with the normal
// state to verify those. The call fails with [CodeTrimmed] if some events have been deleted.
func FromEvents() StateOption {
	return func(r *gestav1.StateRequest) { r.FromEvents = true }
}

// StateResult is an entity's state.
type StateResult struct {
	EntityState
	// Position is the position of the last event that the state includes.
	Position string `json:"position"`
	// Warnings describes why a past state may differ from the one that the entity had at the requested time, as it can
	// before an import. The client also logs each warning once. WarningCodes has a stable code for each.
	Warnings     []string `json:"warnings,omitempty"`
	WarningCodes []string `json:"warning_codes,omitempty"`
}

// State returns the current or a past state of an entity, as folded by the attached handler.
//
// Errors: CodeNotFound if the entity had no events at that point, CodeGone if it was deleted at that point,
// CodeUnavailable if no handler for the kind attaches in time.
func (c *Client) State(ctx context.Context, kind, key string, opts ...StateOption) (StateResult, error) {
	req := &gestav1.StateRequest{Kind: kind, Key: key}
	for _, o := range opts {
		o(req)
	}
	m, err := unary(ctx, c, readCall, func(ctx context.Context, conn Conn) (*gestav1.StateResponse, error) {
		return gestav1.NewEntitiesClient(conn).State(ctx, req)
	})
	if err != nil {
		return StateResult{}, err
	}
	c.logWarnings(ctx, "", m.GetWarnings(), m.GetWarningCodes())
	return StateResult{
		EntityState: stateOf(m.GetState()), Position: m.GetPosition(),
		Warnings: m.GetWarnings(), WarningCodes: m.GetWarningCodes(),
	}, nil
}

// Deletion is a request to delete an entity. Its fields have the same meaning as in [Command].
type Deletion struct {
	Kind, Key string
	ID        string
	Expect    Expect
	Metadata  map[string]string
}

// DeleteEntity deletes an entity by appending a tombstone. Its events remain. Later commands fail with CodeGone, unless
// the kind sets NewLife. The outcome has the tombstone's revision and position. It returns the same errors as
// [Client.Execute].
func (c *Client) DeleteEntity(ctx context.Context, d Deletion) (Outcome, error) {
	req := &gestav1.DeleteRequest{Kind: d.Kind, Key: d.Key, Id: d.ID, Metadata: d.Metadata}
	if d.ID == "" {
		req.Id = NewID()
	}
	if d.Expect.rule != ruleAny {
		req.ExpectedRevision = &d.Expect.revision
	}
	m, err := unary(ctx, c, idempotentCall, func(ctx context.Context, conn Conn) (*gestav1.DeleteResponse, error) {
		return gestav1.NewEntitiesClient(conn).Delete(ctx, req)
	})
	if e := (*Error)(nil); errors.As(err, &e) {
		return Outcome{}, e.withIDs(func() []string { return []string{req.GetId()} })
	}
	return Outcome{Revision: m.GetRevision(), Position: m.GetPosition(), Repeated: m.GetRepeated(), Events: 1}, nil
}
