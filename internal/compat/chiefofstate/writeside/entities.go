package writeside

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/writehandler"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// retryInterval is the delay before retrying a call that no node could accept.
const retryInterval = 50 * time.Millisecond

func errNoID() error { return status.Error(codes.InvalidArgument, "empty entity ID") }

// process executes a command and returns the entity's resulting state.
func (e *WriteSide) process(
	ctx context.Context, caller gateway.Caller, id string, command *anypb.Any, r request,
) (*cospb.StateWrapper, error) {
	if id == "" {
		return nil, errNoID()
	}
	headers, traceparent := commandHeaders(&e.settings.WriteSide, r), eventwire.CheckTraceparent(firstValue(r, eventwire.Traceparent))
	// The request's span is not part of a B3 trace, so the handler must not become its child.
	if own := e.gateway.Traceparent(ctx); traceparent != "" || firstValue(r, "b3")+firstValue(r, "x-b3-traceid") == "" {
		headers.Trace, traceparent = writehandler.WithTraceparent(headers.Trace, own), cmp.Or(traceparent, own)
	}
	first, err := writehandler.NewCall(id, command, headers)
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	first.ID = firstValue(r, commandIDHeader)
	if traceparent != "" {
		first.Metadata = []event.Pair{{Name: eventwire.Traceparent, Value: traceparent}}
	}
	return e.withRetry(ctx, id, func(until time.Time) (entity.Outcome, string, error) {
		call := &entity.Call{Request: first.Request, RequestContext: first.RequestContext, Deadline: until}
		o, err := e.execute(ctx, caller, call)
		first.ID = cmp.Or(first.ID, o.id) // a forwarded command has been assigned an ID
		return o.Outcome, first.ID, err
	})
}

// callResult is the outcome of a call, with its command ID.
type callResult struct {
	entity.Outcome
	id string
}

// execute is like the gateway's ExecuteOne, but uses the call's deadline instead of that of ctx.
func (e *WriteSide) execute(ctx context.Context, caller gateway.Caller, c *entity.Call) (callResult, error) {
	done := make(chan struct{})
	c.Done = func(*entity.Call) { close(done) }
	e.gateway.Execute(caller, []*entity.Call{c})
	select {
	case <-done:
	case <-ctx.Done():
		c.Cancel()
		return callResult{}, ctx.Err() // the gateway still owns c
	}
	err := c.Err
	if err == nil && c.Outcome.State == nil {
		err = e.gateway.CompleteState(ctx, c) // the outcome of a duplicate has no state
	}
	return callResult{c.Outcome, c.ID}, err
}

// state returns an entity's current state.
func (e *WriteSide) state(ctx context.Context, caller gateway.Caller, id string) (*cospb.StateWrapper, error) {
	if id == "" {
		return nil, errNoID()
	}
	query := &gateway.StateQuery{Kind: chiefofstate.Topic, Key: id, At: event.Point{Kind: event.End}}
	return e.withRetry(ctx, id, func(until time.Time) (entity.Outcome, string, error) {
		ctx, cancel := context.WithDeadline(ctx, until)
		defer cancel()
		o, err := e.gateway.State(ctx, caller, query)
		return o, "", err
	})
}

// withRetry calls try until it succeeds or the client's time runs out. It retries while no node can accept the call,
// and after an unknown outcome if the call has a command ID. After an unknown outcome only success is conclusive: a
// later failure describes just that attempt, so the unknown outcome is reported instead.
func (e *WriteSide) withRetry(
	ctx context.Context, id string, try func(until time.Time) (o entity.Outcome, commandID string, err error),
) (*cospb.StateWrapper, error) {
	deadline := time.Now().Add(e.settings.CommandTimeout)
	if ctxDeadline, ok := ctx.Deadline(); ok && ctxDeadline.Before(deadline) {
		deadline = ctxDeadline
	}
	for unknownErr := error(nil); ; {
		o, commandID, err := try(deadline.Add(writehandler.DeadlineMargin))
		if err == nil {
			return stateOf(&o)
		}
		left, retryable, unknown := time.Until(deadline), isRetryable(err), errs.CodeOf(err) == errs.UnknownOutcome
		if unknown && unknownErr == nil {
			unknownErr = err
		}
		switch again := retryable || unknown && commandID != ""; {
		case ctx.Err() != nil:
			return nil, status.FromContextError(ctx.Err()).Err()
		case again && left > 0:
		case unknownErr != nil:
			return nil, statusOf(unknownErr)
		case retryable:
			return nil, writehandler.TimeoutError(id, e.settings.CommandTimeout)
		default:
			return nil, statusOf(err)
		}
		_ = retry.Sleep(ctx, min(retryInterval, left)) // the loop checks ctx
	}
}

// isRetryable reports whether a call had no effect because no node could accept it, and may succeed soon.
func isRetryable(err error) bool {
	e := errs.As(err)
	return e.Code == errs.NoLeader || e.Code == errs.Unavailable && !isDraining(e)
}

// isDraining reports whether e means that this node is shutting down, so that clients must use another one.
func isDraining(e *errs.Error) bool { return e.Details["reason"] == "draining" }

func stateOf(o *entity.Outcome) (*cospb.StateWrapper, error) {
	if o.State == nil {
		return nil, status.Error(codes.NotFound, "") // the entity has since been deleted
	}
	w, err := codec.DecodeState(o.State.Data)
	if err != nil {
		return nil, status.Error(codes.Internal, "cannot decode state: "+err.Error())
	}
	return w, nil
}
