package gateway

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

// StateQuery selects an entity's state after the event at Revision or, if Revision is 0, at the point At.
type StateQuery struct {
	Kind, Key string
	Revision  uint64
	At        event.Point
	// JSON, FromEvents and Background correspond to AsJSON, FromEvents and Background of entity.Call.
	JSON, FromEvents, Background bool
	// ForExpressions makes JSON yield the form that expressions read, in which 64-bit integers are numbers.
	ForExpressions bool
	// Unverified is entity.Call.Unverified.
	Unverified bool
	// StateVersion, if not nil, is the preferred version of the state.
	StateVersion *uint32
	// Exact requires StateVersion, which must not be nil. Unless a build of that version can read the entity, the query
	// fails at once with entity.ReasonNoFittingBuild or entity.ReasonUnreadable.
	Exact bool

	// State sets Warnings if the log does not cover the time in At.
	Warnings []notice.Notice
}

// call returns a call for one attempt of the query.
func (q *StateQuery) call() *entity.Call {
	return &entity.Call{
		Request:    entity.Request{Kind: q.Kind, Key: q.Key, AsJSON: q.JSON, StateVersion: q.StateVersion, Strict: q.Exact},
		FromEvents: q.FromEvents, Background: q.Background, Unverified: q.Unverified, ForExpressions: q.ForExpressions,
	}
}

// checkVersion returns an error if an exact query got another version, as from a handler that declares
// version 2 but returns 3.
func (q *StateQuery) checkVersion(s *event.State) error {
	if !q.Exact || s == nil || s.Version == *q.StateVersion {
		return nil
	}
	return errs.New(errs.Unavailable, "a handler of entity kind %s returned state version %d instead of %d; "+
		"check that the handler declares the version that it writes", q.Kind, s.Version, *q.StateVersion).
		With("reason", entity.ReasonNoFittingBuild).With("kind", q.Kind)
}

// State returns an entity's current state, or its state at a revision or starting point.
func (es *entityService) State(ctx context.Context, caller Caller, q *StateQuery) (entity.Outcome, error) {
	o, err := es.state(ctx, caller, q)
	err = es.explainPast(ctx, q, err)
	es.router.listener.requestDone(ctx, RequestState, q.Kind, err)
	return o, err
}

// explainPast adds a warning to the outcome of a query for a time that the log does not cover. The absence of the entity
// is an answer too, so that error gets the warning in its message.
func (es *entityService) explainPast(ctx context.Context, q *StateQuery, outcome error) error {
	asksForTime := q.Revision == 0 && (q.At.Kind == event.AtTime || q.At.Kind == event.Ago)
	code := errs.CodeOf(outcome)
	isAnswer := outcome == nil || code == errs.NotFound || code == errs.Gone
	if es.checkPast == nil || !asksForTime || !isAnswer {
		return outcome
	}
	at := q.At.Time
	if q.At.Kind == event.Ago {
		at = es.clock.Now().Add(-q.At.Ago)
	}
	warning, err := es.checkPast(ctx, q.Kind, q.Key, at)
	switch {
	case err != nil:
		return err
	case warning == "":
		return outcome
	case outcome != nil:
		return errs.As(fmt.Errorf("%w; however, %s", outcome, warning))
	}
	q.Warnings = []notice.Notice{{Code: notice.PastNotCovered, Text: warning}}
	return nil
}

// state is State without notifying the listener. Views and subscriptions report their own stalls.
func (es *entityService) state(ctx context.Context, caller Caller, q *StateQuery) (o entity.Outcome, err error) {
	if es.dispatcher == nil {
		return o, errNoEntities()
	}
	if err := es.admission.admit(); err != nil {
		return o, err
	}
	if err := es.auth.Authorize(caller, authz.Read, []byte(q.Kind)); err != nil {
		return o, err
	}
	if err := es.checkNames(q.Kind, q.Key); err != nil {
		return o, err
	}
	at := *q
	switch {
	case q.FromEvents && q.Revision == 0 && q.At.Kind == event.End:
		h, _, err := es.log.Head(ctx, []byte(q.Kind), []byte(q.Key))
		if err != nil {
			return o, err
		}
		if at.Revision = h.Revision; h.Revision == 0 {
			return o, errs.New(errs.NotFound, "entity %s/%s has no events", q.Kind, q.Key)
		}
	case q.Revision > 0, q.At.Kind == event.End:
	case q.At.Kind == event.Start, q.At.Kind == event.Number && q.At.Number == 0:
		return o, errs.New(errs.NotFound, "entity %s/%s has no state before its first event; request revision 1 or later", q.Kind, q.Key)
	case q.At.Kind == event.Number:
		at.Revision = q.At.Number
	default:
		if at.Revision, err = es.revisionAt(ctx, q.Kind, q.Key, q.At); err != nil {
			return o, err
		}
	}
	o, err = es.router.fold(ctx, &at)
	if o.State != nil && q.JSON {
		converted := es.dispatcher.RegisteredAsJSON(q.Kind, o.State.Payload, q.ForExpressions)
		o.State = &event.State{Version: o.State.Version, Payload: converted}
	}
	return o, err
}

// revisionAt returns the revision of an entity's last event at or before a point.
func (es *entityService) revisionAt(ctx context.Context, kind, key string, at event.Point) (uint64, error) {
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(kind), Key: []byte(key), From: at, Backwards: true}
	e, err := logscan.First(ctx, es.log.Read, spec)
	if err != nil {
		return 0, err
	}
	if e == nil {
		return es.revisionBeforeOldest(ctx, kind, key)
	}
	return e.Revision, nil
}

// revisionBeforeOldest returns the revision that precedes an entity's oldest retained event, so that a query for an
// earlier point is answered from whatever is still known. If there is no such revision, the entity had no events at
// that point.
func (es *entityService) revisionBeforeOldest(ctx context.Context, kind, key string) (uint64, error) {
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(kind), Key: []byte(key)}
	oldest, err := logscan.First(ctx, es.log.Read, spec)
	if err != nil {
		return 0, err
	}
	if oldest == nil || oldest.Revision <= 1 {
		return 0, errs.New(errs.NotFound, "entity %s/%s had no events at the requested point in its history", kind, key)
	}
	return oldest.Revision - 1, nil
}
