package decide

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/record"
	"github.com/gesta-db/gesta/internal/entity"
)

// answer does a task: it has one command, or asks for the state.
func (s *seat) answer(t *entity.Task) *entity.Result {
	if len(t.Commands) == 0 && !t.WantState {
		return &entity.Result{} // what was wanted no longer is
	}
	prior, err := priorOf(t)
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

// priorOf is the state before a task: that of its newest event, or of an entity without events.
func priorOf(t *entity.Task) (*cospb.StateWrapper, error) {
	switch {
	case t.Revision == 0:
		return &cospb.StateWrapper{
			State: &anypb.Any{TypeUrl: record.URL("google.protobuf.Empty")}, Meta: &cospb.MetaData{EntityId: t.Key},
		}, nil
	case t.Carried == nil || t.CarriedAt != t.Revision:
		return nil, fmt.Errorf("state at revision %d not found in the log", t.Revision)
	}
	w, err := record.ReadState(t.Carried.Data)
	if err != nil {
		return nil, fmt.Errorf("cannot decode state at revision %d: %w", t.Revision, err)
	}
	return w, nil
}

// decide has a command decided on a state, within its client's time.
func (s *seat) decide(id string, prior *cospb.StateWrapper, c *entity.Command) (d entity.Decision, err error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	left := s.within
	if c.Deadline != 0 {
		left = time.Until(time.Unix(0, c.Deadline)) - Margin
	}
	if left <= 0 {
		return d, ErrLate(id, s.within)
	}
	late := time.AfterFunc(left, cancel)
	d, err = s.ask(allowance{ctx, s.each, left}, prior, c)
	if !late.Stop() {
		return d, ErrLate(id, s.within)
	}
	return d, err
}

// ask asks the write handler what a command causes, and folds that.
func (s *seat) ask(allowed allowance, prior *cospb.StateWrapper, c *entity.Command) (d entity.Decision, err error) {
	aside, err := decodeAside(c.Aside)
	if err != nil {
		return d, err
	}
	command, err := commandOf(c)
	if err != nil {
		return d, err
	}
	q := &cospb.HandleCommandRequest{Command: command, PriorState: prior.GetState(), PriorEventMeta: prior.GetMeta()}
	ctx, done := allowed.call()
	made, err := s.handler.HandleCommand(ctx, q, aside.Propagated, aside.Trace)
	done()
	if err != nil {
		return d, err
	}
	events := eventsOf(made)
	for _, e := range events {
		if err := s.events.check("event", e); err != nil {
			return d, err
		}
	}
	d.Verdict = entity.Accepted
	for _, e := range events {
		if prior, err = s.fold(allowed, prior, e, &aside); err != nil {
			return d, err
		}
		if err := add(&d, e, prior); err != nil {
			return d, err
		}
	}
	if len(events) == 0 {
		d.State, err = record.State(prior.GetState(), prior.GetMeta())
	}
	return d, err
}

// eventsOf are those that the write handler decided. One without type and value is none.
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

// fold asks what an event makes of a state.
func (s *seat) fold(allowed allowance, prior *cospb.StateWrapper, e *anypb.Any, aside *Aside) (*cospb.StateWrapper, error) {
	meta := &cospb.MetaData{
		EntityId: prior.GetMeta().GetEntityId(), RevisionNumber: prior.GetMeta().GetRevisionNumber() + 1,
		RevisionDate: timestamppb.New(time.Now()), Headers: aside.Persisted,
	}
	ctx, done := allowed.call()
	defer done()
	r, err := s.handler.HandleEvent(ctx, &cospb.HandleEventRequest{Event: e, PriorState: prior.GetState(), EventMeta: meta}, aside.Trace)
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

// add puts an event and the state after it behind those of a decision.
func add(d *entity.Decision, what *anypb.Any, after *cospb.StateWrapper) error {
	e, err := proto.Marshal(record.Event("", what, after.GetMeta()))
	if err != nil {
		return err
	}
	state, err := record.State(after.GetState(), after.GetMeta())
	if err != nil {
		return err
	}
	if d.State != nil {
		d.EarlierStates = append(d.EarlierStates, *d.State)
	}
	d.Events, d.State = append(d.Events, e), state
	return nil
}
