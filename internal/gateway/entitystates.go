package gateway

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
)

const (
	// maxStates is the maximum number of revisions in a StatesQuery.
	maxStates = 100
	// concurrentStates is the number of states that one query computes at a time.
	concurrentStates = 8
	// statesTimeout is how long a query waits for the handler. It then returns the states that it has.
	statesTimeout = 5 * time.Second
)

// The origins of a RevisionState.
const (
	OriginHandler     = "handler"     // computed by the handler
	OriginSnapshot    = "snapshot"    // stored with the event, possibly by an earlier version of the handler
	OriginDeleted     = "deleted"     // the entity was deleted, so it has no state
	OriginUnavailable = "unavailable" // neither the handler nor a snapshot can provide the state
)

// StatesQuery selects an entity's states after the revisions From to To, inclusive. If From is 0, the range is the
// longest one that ends at To. If To is 0, it is the longest one that starts at From, or the newest one.
type StatesQuery struct {
	Kind, Key string
	From, To  uint64
	// HasRoom reports whether the result may grow after its states have reached the given size.
	HasRoom func(bytes int) bool
}

// RevisionState is an entity's state after one revision.
type RevisionState struct {
	Revision uint64
	Origin   string
	State    *event.State // as JSON if possible; nil for OriginDeleted and OriginUnavailable
	Reason   string       // set for OriginUnavailable
}

// States is the result of a StatesQuery.
type States struct {
	Head    uint64 // the entity's newest revision
	Handler bool   // a handler is attached for the kind
	States  []RevisionState
	// Next and To are the rest of the range. Next is 0 if the result is complete.
	Next, To uint64
}

// States returns an entity's state after each revision in a range. Unlike State, it does not wait for a handler to
// attach. If no handler can compute a state, it falls back to the snapshot that was stored with the event.
func (es *entityService) States(ctx context.Context, caller Caller, q *StatesQuery) (s States, err error) {
	if es.dispatcher == nil {
		return s, errNoEntities()
	}
	if err := es.admission.admit(); err != nil {
		return s, err
	}
	if err := es.auth.Authorize(caller, authz.Read, []byte(q.Kind)); err != nil {
		return s, err
	}
	if err := es.checkNames(q.Kind, q.Key); err != nil {
		return s, err
	}
	head, _, err := es.log.Head(ctx, []byte(q.Kind), []byte(q.Key))
	if err != nil {
		return s, err
	}
	s.Head, s.Handler = head.Revision, es.hasHandler(q.Kind)
	if s.Next, s.To, err = q.bounds(s.Head); err != nil {
		return s, err
	}
	foldCtx, cancel := context.WithTimeout(ctx, statesTimeout)
	defer cancel()
	for bytes := 0; s.Next <= s.To; {
		if len(s.States) > 0 && (foldCtx.Err() != nil || !q.HasRoom(bytes)) {
			return s, nil
		}
		group := make([]RevisionState, min(concurrentStates, s.To-s.Next+1))
		failed := make([]error, len(group))
		var all sync.WaitGroup
		for i := range group {
			all.Go(func() { group[i], failed[i] = es.stateAfter(ctx, foldCtx, q, s.Next+uint64(i), s.Handler) })
		}
		all.Wait()
		if err := cmp.Or(failed...); err != nil {
			return s, err
		}
		if len(s.States) > 0 && foldCtx.Err() != nil { // the next request gives the handler more time for this group
			return s, nil
		}
		for _, one := range group {
			if one.State != nil {
				bytes += len(one.State.Data)
			}
		}
		s.States, s.Next = append(s.States, group...), s.Next+uint64(len(group))
	}
	s.Next = 0
	return s, nil
}

// bounds returns the query's first and last revision for an entity whose newest revision is head. The range is empty if
// it starts after head.
func (q *StatesQuery) bounds(head uint64) (from, to uint64, err error) {
	switch {
	case q.From > 0 && q.To > 0 && q.From > q.To:
		return 0, 0, errs.New(errs.Invalid, "from (%d) must not be greater than to (%d)", q.From, q.To).With("field", "from")
	case q.From > 0 && q.To > 0 && q.To-q.From >= maxStates:
		return 0, 0, errs.New(errs.TooLarge, "revisions %d to %d exceed the maximum of %d states per request", q.From, q.To, maxStates).With("field", "to")
	case head == 0:
		return 0, 0, errs.New(errs.NotFound, "entity %s/%s has no events", q.Kind, q.Key)
	}
	to = min(cmp.Or(q.To, head), head)
	if q.From == 0 {
		return to - min(to, maxStates) + 1, to, nil
	}
	return q.From, min(to, q.From+maxStates-1), nil
}

// hasHandler reports whether a handler for the kind is attached to any node.
func (es *entityService) hasHandler(kind string) bool {
	return es.router.servedRemotely(kind) ||
		slices.ContainsFunc(es.dispatcher.Kinds(), func(k *gestav1.ServedKind) bool { return k.GetName() == kind })
}

// stateAfter returns the state after one revision. The context foldCtx limits the wait for the handler.
func (es *entityService) stateAfter(ctx, foldCtx context.Context, q *StatesQuery, revision uint64, hasHandler bool) (RevisionState, error) {
	reason := "no handler is attached, and no snapshot is stored at this revision"
	if hasHandler {
		o, err := es.router.fold(foldCtx, &StateQuery{Kind: q.Kind, Key: q.Key, Revision: revision, JSON: true})
		switch {
		case err == nil:
			return RevisionState{Revision: revision, Origin: OriginHandler, State: o.State}, nil
		case errs.CodeOf(err) == errs.Gone:
			return RevisionState{Revision: revision, Origin: OriginDeleted}, nil
		}
		reason = err.Error()
	}
	// Read the event first, because a snapshot lookup does not report tombstones or removed events.
	switch typ, err := es.typeAt(ctx, q, revision); {
	case err != nil:
		return RevisionState{}, err
	case typ == "":
		return RevisionState{Revision: revision, Origin: OriginUnavailable, Reason: "the event has been removed by retention or erasure, or the stream starts at a later revision"}, nil
	case typ == event.Tombstone:
		return RevisionState{Revision: revision, Origin: OriginDeleted}, nil
	}
	l, err := es.log.Load(ctx, event.LoadSpec{Topic: []byte(q.Kind), Key: []byte(q.Key), MaxRevision: revision, SnapshotOnly: true})
	if err != nil || l.Snapshot == nil {
		return RevisionState{Revision: revision, Origin: OriginUnavailable, Reason: reason}, err
	}
	if converted, ok := es.dispatcher.StateAsJSON(q.Kind, l.Snapshot, false); ok {
		l.Snapshot = converted
	}
	return RevisionState{Revision: revision, Origin: OriginSnapshot, State: l.Snapshot}, nil
}

// typeAt returns the type of the entity's event at a revision, or "" if the stream has no such event.
func (es *entityService) typeAt(ctx context.Context, q *StatesQuery, revision uint64) (string, error) {
	e, err := logscan.First(ctx, es.log.Read, event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(q.Kind), Key: []byte(q.Key), From: event.Point{Kind: event.Number, Number: revision},
		Backwards: true,
	})
	if errs.CodeOf(err) == errs.Trimmed {
		return "", nil
	}
	if err != nil || e == nil || e.Revision != revision {
		return "", err
	}
	return string(e.Type), nil
}
