package writehandler

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/entity"
)

// runTask executes a task, which either has one command or requests the state.
func (s *session) runTask(t *entity.Task) *entity.Result {
	if len(t.Commands) == 0 && !t.WantState {
		return &entity.Result{} // the task's request was withdrawn
	}
	prior, err := priorState(t)
	if err != nil {
		return &entity.Result{Failed: true, Failure: err.Error()}
	}
	if t.WantState {
		return &entity.Result{State: t.Carried}
	}
	d, err := s.decide(t.Key, prior, t.Commands[0])
	if err != nil {
		d = rejected(err)
	}
	return &entity.Result{Decisions: []entity.Decision{d}}
}

// priorState returns the state that a task starts from: the state after the entity's latest event, or the empty state
// if it has no events.
func priorState(t *entity.Task) (*cospb.StateWrapper, error) {
	switch {
	case t.Revision == 0:
		return &cospb.StateWrapper{
			State: &anypb.Any{TypeUrl: codec.TypeURL("google.protobuf.Empty")}, Meta: &cospb.MetaData{EntityId: t.Key},
		}, nil
	case t.Carried == nil || t.CarriedAt != t.Revision:
		return nil, fmt.Errorf("state at revision %d not found in the log", t.Revision)
	}
	w, err := codec.DecodeState(t.Carried.Data)
	if err != nil {
		return nil, fmt.Errorf("cannot decode state at revision %d: %w", t.Revision, err)
	}
	return w, nil
}

// decide decides a command against the prior state, within the client's deadline.
func (s *session) decide(id string, prior *cospb.StateWrapper, c *entity.Command) (d entity.Decision, err error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	left := s.commandTimeout
	if c.Deadline != 0 {
		left = time.Until(time.Unix(0, c.Deadline)) - DeadlineMargin
	}
	if left <= 0 {
		return d, TimeoutError(id, s.commandTimeout)
	}
	timer := time.AfterFunc(left, cancel)
	d, err = s.callHandler(timeBudget{ctx, s.callTimeout, left}, prior, c)
	if !timer.Stop() {
		return d, TimeoutError(id, s.commandTimeout)
	}
	return d, err
}

// callHandler calls HandleCommand and then folds each resulting event into the state.
func (s *session) callHandler(budget timeBudget, prior *cospb.StateWrapper, c *entity.Command) (d entity.Decision, err error) {
	headers, err := decodeHeaders(c.Aside)
	if err != nil {
		return d, err
	}
	command, err := commandOf(c)
	if err != nil {
		return d, err
	}
	q := &cospb.HandleCommandRequest{Command: command, PriorState: prior.GetState(), PriorEventMeta: prior.GetMeta()}
	ctx, done := budget.callContext()
	resp, err := s.handler.HandleCommand(ctx, q, headers.Propagated, headers.Trace)
	done()
	if err != nil {
		return d, err
	}
	events := eventsOf(resp)
	for _, e := range events {
		if err := s.events.check("event", e); err != nil {
			return d, err
		}
	}
	d.Verdict = entity.Accepted
	for _, e := range events {
		if prior, err = s.fold(budget, prior, e, &headers); err != nil {
			return d, err
		}
		if err := appendEvent(&d, e, prior); err != nil {
			return d, err
		}
	}
	if len(events) == 0 {
		d.State, err = codec.EncodeState(prior.GetState(), prior.GetMeta())
	}
	return d, err
}

// eventsOf returns the events of a response, skipping those with neither a type nor a value.
func eventsOf(r *cospb.HandleCommandResponse) (events []*anypb.Any) {
	all := r.GetEvents()
	if len(all) == 0 {
		all = []*anypb.Any{r.GetEvent()}
	}
	for _, e := range all {
		if e.GetTypeUrl() != "" || len(e.GetValue()) > 0 {
			events = append(events, e)
		}
	}
	return events
}

// fold calls HandleEvent and returns the state after e.
func (s *session) fold(budget timeBudget, prior *cospb.StateWrapper, e *anypb.Any, headers *Headers) (*cospb.StateWrapper, error) {
	meta := &cospb.MetaData{
		EntityId: prior.GetMeta().GetEntityId(), RevisionNumber: prior.GetMeta().GetRevisionNumber() + 1,
		RevisionDate: timestamppb.New(time.Now()), Headers: headers.Persisted,
	}
	ctx, done := budget.callContext()
	defer done()
	r, err := s.handler.HandleEvent(ctx, &cospb.HandleEventRequest{Event: e, PriorState: prior.GetState(), EventMeta: meta}, headers.Trace)
	if err != nil {
		return nil, err
	}
	if r.GetResultingState() == nil {
		return nil, errNoState()
	}
	if err := s.states.check("state", r.GetResultingState()); err != nil {
		return nil, err
	}
	return &cospb.StateWrapper{State: r.GetResultingState(), Meta: meta}, nil
}

// appendEvent appends an event and its resulting state to a decision.
func appendEvent(d *entity.Decision, event *anypb.Any, after *cospb.StateWrapper) error {
	e, err := proto.Marshal(codec.EncodeEvent("", event, after.GetMeta()))
	if err != nil {
		return err
	}
	state, err := codec.EncodeState(after.GetState(), after.GetMeta())
	if err != nil {
		return err
	}
	if d.State != nil {
		d.EarlierStates = append(d.EarlierStates, *d.State)
	}
	d.Events, d.State = append(d.Events, e), state
	return nil
}
