package writeside

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/decide"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/record"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// retryInterval is the delay before retrying a call that no node could accept.
const tryAgain = 50 * time.Millisecond

func errNoID() error { return status.Error(codes.InvalidArgument, "empty entity ID") }

// process executes a command and returns the entity's resulting state.
func (e *WriteSide) process(
	ctx context.Context, who gateway.Caller, id string, command *anypb.Any, r request,
) (*cospb.StateWrapper, error) {
	if id == "" {
		return nil, errNoID()
	}
	first, err := decide.Command(id, command, asideOf(&e.settings.WriteSide, r))
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	first.ID = one(r, commandID)
	if t := eventwire.CheckTraceparent(one(r, eventwire.Traceparent)); t != "" {
		first.Metadata = []event.Pair{{Name: eventwire.Traceparent, Value: t}}
	}
	return e.within(ctx, id, func(until time.Time) (entity.Outcome, string, error) {
		call := &entity.Call{
			Kind: first.Kind, Key: id, Command: first.Command, Payload: first.Payload, ID: first.ID, Metadata: first.Metadata,
			Aside: first.Aside, ReturnState: true, Deadline: until,
		}
		o, err := e.execute(ctx, who, call)
		first.ID = cmp.Or(first.ID, o.id) // a forwarded command has been assigned an ID
		return o.Outcome, first.ID, err
	})
}

// callResult is the outcome of a call, with its command ID.
type named struct {
	entity.Outcome
	id string
}

// execute is like the gateway's ExecuteOne, but uses the call's deadline instead of that of ctx.
func (e *WriteSide) execute(ctx context.Context, who gateway.Caller, c *entity.Call) (named, error) {
	done := make(chan struct{})
	c.Done = func(*entity.Call) { close(done) }
	e.gate.Execute(who, []*entity.Call{c})
	select {
	case <-done:
	case <-ctx.Done():
		c.Cancel()
		return named{}, ctx.Err() // the gateway still owns c
	}
	err := c.Err
	if err == nil && c.Outcome.State == nil {
		err = e.gate.CompleteState(ctx, c) // the outcome of a duplicate has no state
	}
	return named{c.Outcome, c.ID}, err
}

// state returns an entity's current state.
func (e *WriteSide) state(ctx context.Context, who gateway.Caller, id string) (*cospb.StateWrapper, error) {
	if id == "" {
		return nil, errNoID()
	}
	ask := &gateway.StateQuery{Kind: chiefofstate.Topic, Key: id, At: event.Point{Kind: event.End}}
	return e.within(ctx, id, func(until time.Time) (entity.Outcome, string, error) {
		ctx, cancel := context.WithDeadline(ctx, until)
		defer cancel()
		o, err := e.gate.State(ctx, who, ask)
		return o, "", err
	})
}

// withRetry calls try until it succeeds or the client's time runs out. It retries while no node can accept the call,
// and after an unknown outcome if the call has a command ID. After an unknown outcome only success is conclusive: a
// later failure describes just that attempt, so the unknown outcome is reported instead.
func (e *WriteSide) within(
	ctx context.Context, id string, try func(until time.Time) (o entity.Outcome, called string, err error),
) (*cospb.StateWrapper, error) {
	over := time.Now().Add(e.settings.CommandTimeout)
	if its, ok := ctx.Deadline(); ok && its.Before(over) {
		over = its
	}
	for doubt := error(nil); ; {
		o, called, err := try(over.Add(decide.Margin))
		if err == nil {
			return stateOf(&o)
		}
		left, nothing, unknown := time.Until(over), cameToNothing(err), errs.CodeOf(err) == errs.UnknownOutcome
		if unknown && doubt == nil {
			doubt = err
		}
		switch again := nothing || unknown && called != ""; {
		case ctx.Err() != nil:
			return nil, status.FromContextError(ctx.Err()).Err()
		case again && left > 0:
		case doubt != nil:
			return nil, statusOf(doubt)
		case nothing:
			return nil, decide.ErrLate(id, e.settings.CommandTimeout)
		default:
			return nil, statusOf(err)
		}
		select {
		case <-time.After(min(tryAgain, left)):
		case <-ctx.Done():
		}
	}
}

// isRetryable reports whether a call had no effect because no node could accept it, and may succeed soon.
func cameToNothing(err error) bool {
	e := errs.As(err)
	return e.Code == errs.NoLeader || e.Code == errs.Unavailable && !stops(e)
}

// isDraining reports whether e means that this node is shutting down, so that clients must use another one.
func stops(e *errs.Error) bool { return e.Details["reason"] == "draining" }

func stateOf(o *entity.Outcome) (*cospb.StateWrapper, error) {
	if o.State == nil {
		return nil, status.Error(codes.NotFound, "") // the entity has since been deleted
	}
	w, err := record.ReadState(o.State.Data)
	if err != nil {
		return nil, status.Error(codes.Internal, "cannot decode state: "+err.Error())
	}
	return w, nil
}
