package gateway

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

// methodFoldProposal is the peer method for entity.Dispatcher.FoldProposal.
var methodFoldProposal = peer.NewMethod[entity.Proposal, string]("entity.fold_proposal")

// maxConcurrentProposals limits the streams that one call folds at a time. It is enough to fill a handler's batches.
const maxConcurrentProposals = 64

// proposedStream has the events of a request that would be folded together.
type proposedStream struct {
	entity.Proposal
	selected []uint32 // the indexes of the selected events in the request
	end      int      // the length of Events up to the last selected one
	failure  string
}

// CheckEvents reports which events would make their entities unloadable.
func (h handlersServer) CheckEvents(ctx context.Context, q *gestav1.CheckEventsRequest) (*gestav1.CheckEventsResponse, error) {
	if err := checkKind(q.Kind); err != nil {
		return nil, err
	}
	// The call's own permission is read, because a failure can quote the state. Only a caller who could store the events
	// may pass them to the application's code.
	probe := &event.Commit{Streams: []event.Append{{Topic: []byte(q.Kind)}}}
	if err := h.entities.appender.check(admin.CallerOf(ctx), probe); err != nil {
		return nil, err
	}
	selector := h.router.dispatcher.EventSelector(q.Kind, q.TrustedTypes)
	r := &gestav1.CheckEventsResponse{HasStartedBuild: selector != nil}
	if selector == nil {
		return r, nil
	}
	selected := make([]bool, len(q.Events))
	for i, e := range q.Events {
		selected[i] = selector.Selects(e.GetKey(), e.GetEvent())
		if selected[i] && q.TypesOnly {
			r.Failures = append(r.Failures, &gestav1.EventFailure{Index: uint32(i)})
		}
	}
	if q.TypesOnly {
		return r, nil
	}
	var err error
	r.Failures, err = h.foldStreams(ctx, h.groupByStream(q, selected))
	return r, err
}

// groupByStream returns the streams that have a selected event, with their events up to the last such one.
func (h handlersServer) groupByStream(q *gestav1.CheckEventsRequest, selected []bool) (streams []*proposedStream) {
	byKey := map[string]*proposedStream{}
	for i, e := range q.Events {
		key := e.GetKey()
		stored, isValid := h.asStored(q.Kind, e)
		if !isValid {
			continue
		}
		isTombstone := string(stored.Type) == event.Tombstone
		if byKey[key] == nil || isTombstone {
			byKey[key] = &proposedStream{Proposal: entity.Proposal{Kind: q.Kind, Key: key, FollowsDeletion: isTombstone}}
			streams = append(streams, byKey[key])
		}
		if isTombstone {
			continue
		}
		s := byKey[key]
		s.Events = append(s.Events, stored.Bytes)
		if selected[i] {
			s.selected = append(s.selected, uint32(i))
			s.end = len(s.Events)
		}
	}
	for _, s := range streams {
		s.Events = s.Events[:s.end]
	}
	return slices.DeleteFunc(streams, func(s *proposedStream) bool { return s.end == 0 })
}

// asStored returns an event as an append would store it. It returns false if the append would fail, or if the event
// belongs to no entity because its key is empty.
func (h handlersServer) asStored(kind string, proposed *gestav1.ProposedEvent) (event.Prepared, bool) {
	events := make([]event.Event, 1)
	if proposed.GetKey() == "" || eventwire.AliasEvent(proposed.GetEvent(), &events[0]) != nil {
		return event.Prepared{}, false
	}
	spec := &event.CommitSpec{Streams: []event.AppendSpec{{Topic: kind, Key: proposed.GetKey(), Events: events}}}
	commit, err := event.New(spec, h.entities.limits, h.router.ids.next)
	if err != nil {
		return event.Prepared{}, false
	}
	if converter := h.entities.appender.converter; converter != nil {
		converter.Encode(commit)
	}
	return commit.Streams[0].Events[0], true
}

// foldStreams returns the selected events of the streams that no attached build can fold.
func (h handlersServer) foldStreams(ctx context.Context, streams []*proposedStream) (failures []*gestav1.EventFailure, err error) {
	folds, ctx := errgroup.WithContext(ctx)
	folds.SetLimit(maxConcurrentProposals)
	for _, s := range streams {
		folds.Go(func() (err error) {
			if err = ctx.Err(); err == nil {
				s.failure, err = h.router.foldOnAnyBuild(ctx, s.Proposal)
			}
			return err
		})
	}
	if err := folds.Wait(); err != nil {
		return nil, err
	}
	for _, s := range streams {
		if s.failure == "" {
			continue
		}
		for _, index := range s.selected {
			failures = append(failures, &gestav1.EventFailure{Index: index, Message: strings.ToValidUTF8(s.failure, "\uFFFD")})
		}
	}
	slices.SortFunc(failures, func(a, b *gestav1.EventFailure) int { return cmp.Compare(a.Index, b.Index) })
	return failures, nil
}

// foldOnAnyBuild returns "" if an attached build folds the proposed events, and otherwise the failure of one build.
func (er *entityRouter) foldOnAnyBuild(ctx context.Context, p entity.Proposal) (failure string, unanswered error) {
	for build, node := range er.dispatcher.BuildNodes(p.Kind) {
		p.Build = build
		message, err := er.foldProposalOn(ctx, node, p)
		switch {
		case err != nil:
			unanswered = err
		case message == "":
			return "", nil
		default:
			failure = max(failure, message) // independent of the map's order
		}
	}
	return failure, unanswered
}

// foldProposalOn calls entity.Dispatcher.FoldProposal on a node, which is 0 for this one.
func (er *entityRouter) foldProposalOn(ctx context.Context, node uint64, p entity.Proposal) (string, error) {
	if node == 0 {
		return er.servePeerProposal(ctx, p)
	}
	failure, err := methodFoldProposal.Send(ctx, peer.To(er.nodes, node), p)
	switch {
	case err == nil:
		return failure, nil
	case errs.CodeOf(err) == errs.Unsupported: // it has restarted, and has not registered the method yet
		return "", errs.New(errs.Unavailable, "a node with a handler of entity kind %s is starting; retry", p.Kind)
	case errs.CodeOf(err) == errs.UnknownOutcome: // a fold writes nothing
		return "", errs.New(errs.Unavailable, "a node with a handler of entity kind %s did not respond; retry", p.Kind)
	}
	return "", err
}

// servePeerProposal answers the request that foldProposalOn sends.
func (er *entityRouter) servePeerProposal(ctx context.Context, p entity.Proposal) (string, error) {
	if er.dispatcher == nil {
		return "", errNoEntities()
	}
	return er.dispatcher.FoldProposal(ctx, &p)
}
