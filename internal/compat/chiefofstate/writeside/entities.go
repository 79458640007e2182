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

// tryAgain is the pause before a call is made once more that came to nothing because no node could take it.
const tryAgain = 50 * time.Millisecond

func errNoID() error { return status.Error(codes.InvalidArgument, "empty entity ID") }

// process has a command decided, and gives the state after it.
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
		first.ID = cmp.Or(first.ID, o.id) // one that was sent to another node has got one
		return o.Outcome, first.ID, err
	})
}

// named is what became of a call, and its id.
type named struct {
	entity.Outcome
	id string
}

// execute is the gateway's ExecuteOne, but for the deadline: it is the call's, and not that of ctx.
func (e *WriteSide) execute(ctx context.Context, who gateway.Caller, c *entity.Call) (named, error) {
	done := make(chan struct{})
	c.Done = func(*entity.Call) { close(done) }
	e.gate.Execute(who, []*entity.Call{c})
	select {
	case <-done:
	case <-ctx.Done():
		c.Cancel()
		return named{}, ctx.Err() // the call is still the gateway's
	}
	err := c.Err
	if err == nil && c.Outcome.State == nil {
		err = e.gate.CompleteState(ctx, c) // of a repeat
	}
	return named{c.Outcome, c.ID}, err
}

// state tells what an entity amounts to.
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

// within makes a call in its client's time. It makes it again while no node can take it, and when nobody knows what
// became of it, if it has an id. Once nobody knew, only a success is certain: a failure would speak of the last try alone.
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

// cameToNothing tells that no node could take a call, and one may soon.
func cameToNothing(err error) bool {
	e := errs.As(err)
	return e.Code == errs.NoLeader || e.Code == errs.Unavailable && !stops(e)
}

// stops tells that this node stops: its clients go to another one.
func stops(e *errs.Error) bool { return e.Details["reason"] == "draining" }

func stateOf(o *entity.Outcome) (*cospb.StateWrapper, error) {
	if o.State == nil {
		return nil, status.Error(codes.NotFound, "") // the entity was deleted since
	}
	w, err := record.ReadState(o.State.Data)
	if err != nil {
		return nil, status.Error(codes.Internal, "cannot decode state: "+err.Error())
	}
	return w, nil
}
