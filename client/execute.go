package client

import (
	"context"
	"fmt"
	"time"
	"unsafe"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/wire"
)

// Command is something asked of an entity.
type Command struct {
	Kind, Key string
	Name      string // for instance Withdraw
	Payload   Payload
	// ID names the command for idempotency among those of its entity: a repeat gets the first outcome that wrote
	// something. By default a random one, so that only the client's own retries are repeats.
	ID string
	// Expect is [Any] (the zero value), [None] or a [Revision]: when it does not hold, the command fails with
	// [CodeConflict] undecided.
	Expect Expect
	// ReturnState also wants the state after the command.
	ReturnState bool
	// AsJSON wants the reply and the state as JSON where they are Protobuf messages that the handler has described;
	// others come as they are. A Payload in JSON is taken for a Protobuf message either way.
	AsJSON bool
	// Metadata is handed to the handler and kept with the events.
	Metadata map[string]string
}

// Outcome is what came of a command. All of it is on stable storage.
type Outcome struct {
	// Reply is what the handler answered, without content type when it answered nothing.
	Reply Payload `json:"reply"`
	// Revision is the entity's after the command.
	Revision uint64 `json:"revision"`
	// Position is the token of the last event that the command caused, or of one not before the state that was decided
	// on.
	Position string `json:"position"`
	// State is set when it was wanted.
	State *EntityState `json:"state,omitempty"`
	// Repeated is true when a command with this id had been executed before: this is its first outcome again.
	Repeated bool `json:"repeated"`
	// Events is how many events the command caused: the last ones up to Revision.
	Events int `json:"events"`
	// Overtaken is true when others had written to the entity's key in Kafka, which has the truth of its kind, while the command was decided.
	// The event stands behind theirs, and State is not set.
	Overtaken bool `json:"overtaken,omitempty"`
}

// Execute lets an entity decide about a command, and returns when what came of it is durable. Commands of many callers
// ride one batched stream, as appends do.
//
// Errors: CodeRejected when the handler said no (see [RejectionOf]), CodeConflict when Expect does not hold, CodeGone
// when the entity was deleted, CodeInvalid for a command that the kind does not take or whose data cannot be read (the
// detail field says what), CodeTooLarge, CodeInternal when the handler failed, CodeUnknownOutcome when the answer was
// lost until ctx ended, and what could not be retried away until then (CodeUnavailable while no handler serves the
// kind, CodeBusy, CodeNoLeader).
func (c *Client) Execute(ctx context.Context, command Command) (Outcome, error) {
	k := c.calls.get()
	if err := k.encodeCommand(ctx, &command); err != nil {
		return Outcome{}, err
	}
	if _, ok := ctx.Deadline(); !ok {
		k.expires = time.Now().Add(c.opts.Timeout)
	}
	out := &Outcome{}
	k.into = out
	if _, err := c.executes.do(ctx, k); err != nil {
		return Outcome{}, err
	}
	return *out, nil
}

func (k *call) encodeCommand(ctx context.Context, c *Command) error {
	if c.Expect.rule == ruleExists {
		return &Error{Code: CodeInvalid, Message: "expectation exists is not supported for commands; use a revision, none or any", Details: map[string]string{"field": "expected_revision"}}
	}
	k.request = appendExecute(k.request[:0], c, traceparentOf(ctx))
	if len(k.request) > maxRequest {
		return &Error{
			Code: CodeTooLarge, Message: fmt.Sprintf("command of %d bytes exceeds the client's limit of %d", len(k.request), maxRequest),
			Details: map[string]string{"limit": fmt.Sprint(maxRequest)},
		}
	}
	return nil
}

// appendExecute writes an ExecuteRequest. A command without an id gets one, and one without a traceparent the one
// given, if any.
func appendExecute(dst []byte, c *Command, traceparent string) []byte {
	var pairs [8]handling.Pair // on the stack, as the id
	var id [idBytes]byte
	r := wire.ExecuteRequest{
		Kind: c.Kind, Key: c.Key, Command: c.Name, Payload: handling.Payload(c.Payload), ID: c.ID, Metadata: pairs[:0],
		Expected: c.Expect.revision, Expects: c.Expect.rule != ruleAny, ReturnState: c.ReturnState, AsJSON: c.AsJSON,
	}
	if r.ID == "" {
		r.ID = text(appendID(id[:0]))
	}
	for name, value := range c.Metadata {
		r.Metadata = append(r.Metadata, handling.Pair{Name: name, Value: value})
	}
	if _, own := c.Metadata[eventwire.Traceparent]; !own && traceparent != "" {
		r.Metadata = append(r.Metadata, handling.Pair{Name: eventwire.Traceparent, Value: traceparent})
	}
	return r.Append(dst)
}

// text is bytes as a text that shares their memory: it is good as long as they do not change.
func text(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// StateOption says which state is wanted.
type StateOption func(*gestav1.StateRequest)

// AtRevision wants the state after that event of the stream.
func AtRevision(n uint64) StateOption {
	return func(r *gestav1.StateRequest) { r.Moment = &gestav1.StateRequest_Revision{Revision: n} }
}

// AtPoint wants the state at a point: N | pos:TOKEN | id:EVENTID | time:RFC3339 | time:YYYY-MM-DD (UTC) | -2h. It
// includes what was recorded up to then.
func AtPoint(point string) StateOption {
	return func(r *gestav1.StateRequest) { r.Moment = &gestav1.StateRequest_At{At: point} }
}

// InJSON wants the state as JSON, as [Command.AsJSON] does.
func InJSON() StateOption {
	return func(r *gestav1.StateRequest) { r.AsJson = true }
}

// FromEvents wants the state made of all events, and of no state that was kept: whoever compares the two finds out whether the kept one is right. It fails with
// [CodeTrimmed] where some of the events are gone.
func FromEvents() StateOption {
	return func(r *gestav1.StateRequest) { r.FromEvents = true }
}

// StateResult is an entity's state.
type StateResult struct {
	EntityState
	// Position is that of the event that the state ends with.
	Position string `json:"position"`
}

// State tells what an entity's events add up to, now or at an earlier point, as the attached handler folds them.
//
// Errors: CodeNotFound when there were no events then, CodeGone when the entity was deleted then, CodeUnavailable when
// no handler of the kind attaches in time.
func (c *Client) State(ctx context.Context, kind, key string, opts ...StateOption) (StateResult, error) {
	req := &gestav1.StateRequest{Kind: kind, Key: key}
	for _, o := range opts {
		o(req)
	}
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.StateResponse, error) {
		return gestav1.NewEntitiesClient(conn).State(ctx, req)
	})
	if err != nil {
		return StateResult{}, err
	}
	return StateResult{EntityState: stateOf(m.GetState()), Position: m.GetPosition()}, nil
}

// Deletion asks for the end of an entity; its fields are as in [Command].
type Deletion struct {
	Kind, Key string
	ID        string
	Expect    Expect
	Metadata  map[string]string
}

// DeleteEntity ends an entity with a tombstone: later commands fail with CodeGone, unless the kind allows a new life.
// Its events stay. Outcome has the tombstone's revision and position. Errors are those of [Client.Execute].
func (c *Client) DeleteEntity(ctx context.Context, d Deletion) (Outcome, error) {
	req := &gestav1.DeleteRequest{Kind: d.Kind, Key: d.Key, Id: d.ID, Metadata: d.Metadata}
	if d.ID == "" {
		req.Id = NewID()
	}
	if d.Expect.rule != ruleAny {
		req.ExpectedRevision = &d.Expect.revision
	}
	// With its id a deletion may be asked for again, whatever became of it before.
	m, err := unary(ctx, c, reading, func(ctx context.Context, conn Conn) (*gestav1.DeleteResponse, error) {
		return gestav1.NewEntitiesClient(conn).Delete(ctx, req)
	})
	if err != nil {
		return Outcome{}, err
	}
	return Outcome{Revision: m.GetRevision(), Position: m.GetPosition(), Repeated: m.GetRepeated(), Events: 1}, nil
}
