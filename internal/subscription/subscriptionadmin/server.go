package subscriptionadmin

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// Server implements the Subscriptions service. It handles the shards that this node leads, and forwards each request to
// the other nodes for theirs.
type Server struct {
	gestav1.UnimplementedSubscriptionsServer
	local     *runner.Subscriptions
	store     runner.Store
	callPeers peer.Broadcaster
}

// NewServer returns a Server.
func NewServer(here *runner.Subscriptions, s runner.Store, others peer.Broadcaster) *Server {
	return &Server{local: here, store: s, callPeers: others}
}

// methodWaitApplied is the peer method that waits until a node runs the current resource version.
var methodWaitApplied = peer.NewMethod[peer.Empty, peer.Empty]("subscriptions.taken")

// waitAppliedTimeout limits how long an apply waits for that. A worker may be unable to stop until its sink responds.
const waitAppliedTimeout = 3 * time.Second

// WaitApplied waits until subscriptions and other resource-driven workers run the current resource version on all
// nodes, so that events appended afterwards are not delivered under an old definition. It gives up after a few seconds.
func (s *Server) WaitApplied(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, waitAppliedTimeout)
	defer cancel()
	var others sync.WaitGroup
	others.Go(func() { methodWaitApplied.Broadcast(ctx, s.callPeers, peer.Empty{}) })
	s.local.WaitAllApplied(ctx)
	others.Wait()
}

// handleWaitApplied serves methodWaitApplied.
func (s *Server) handleWaitApplied(ctx context.Context, _ peer.Empty) (peer.Empty, error) {
	err := s.store.Refresh(ctx)
	s.local.WaitAllApplied(ctx)
	return peer.Empty{}, err
}

// ServePeers registers the handlers for other nodes' requests about the shards that this node leads.
func (s *Server) ServePeers(mux *peer.Mux) {
	methodList.Handle(mux, withCoverage(s, s.list))
	methodPause.Handle(mux, withCoverage(s, s.pause))
	methodRestart.Handle(mux, withCoverage(s, s.restart))
	methodRebuild.Handle(mux, withCoverage(s, s.rebuildable))
	methodReplay.Handle(mux, withCoverage(s, s.replay))
	methodSkip.Handle(mux, withCoverage(s, s.skip))
	methodWait.Handle(mux, withCoverage(s, s.wait))
	methodWaitApplied.Handle(mux, s.handleWaitApplied)
	methodRestartTimes.Handle(mux, func(ctx context.Context, _ peer.Empty) (runner.RestartTimes, error) {
		return s.local.RestartTimes(ctx), nil
	})
	s.local.ServePeers(mux)
}

// RestartSubscription restarts a subscription on all nodes. It performs a dry run first, so that nothing changes if any
// node rejects the request.
func (s *Server) RestartSubscription(ctx context.Context, q *gestav1.RestartSubscriptionRequest) (*gestav1.RestartSubscriptionResponse, error) {
	if err := s.hasLane(ctx, q.GetName(), q.Lane); err != nil {
		return nil, err
	}
	if !q.GetDryRun() {
		dry := proto.CloneOf(q)
		dry.DryRun = true
		if a, err := s.RestartSubscription(ctx, dry); err != nil {
			return a, err
		}
	}
	all, err := broadcast(ctx, s, methodRestart, q, s.restart)
	sum := &gestav1.RestartSubscriptionResponse{}
	for _, a := range all {
		sum.Events += a.GetEvents()
	}
	return sum, ignoreIfIdle(err)
}

// restart restarts the selected lanes on this node.
func (s *Server) restart(ctx context.Context, q *gestav1.RestartSubscriptionRequest) (*gestav1.RestartSubscriptionResponse, error) {
	from, err := event.ParsePoint(q.GetFrom(), false)
	if err != nil {
		return nil, err
	}
	n, err := s.local.Restart(ctx, q.GetName(), q.Shard, runner.RestartOptions{From: from, DryRun: q.GetDryRun(), Emptied: q.GetEmptied(), Lane: q.Lane})
	return &gestav1.RestartSubscriptionResponse{Events: n}, err
}

// RebuildSubscription starts rebuilding a table, unless a rebuild is already in progress.
func (s *Server) RebuildSubscription(ctx context.Context, q *gestav1.RebuildSubscriptionRequest) (*gestav1.RebuildSubscriptionResponse, error) {
	if err := s.store.Refresh(ctx); err != nil {
		return nil, err
	}
	if q.GetCancel() {
		return s.cancelRebuild(ctx, q)
	}
	live, ok := s.store.Resource(resource.KindSubscription, q.GetName())
	if !ok {
		return nil, errs.New(errs.NotFound, "subscription %s not found; see `gesta get subscription`", q.GetName())
	}
	declared, _, _ := s.store.Resources(resource.KindSubscription)
	sources, _, _ := s.store.Resources(resource.KindSource)
	if err := runner.ValidateRebuild(&live, declared, sources); err != nil {
		return nil, err
	}
	// A rebuild that a recovery has interrupted may contain lost events.
	if old, ok := s.store.Resource(resource.KindSubscription, live.Name+subscription.RebuildSuffix); ok && old.AutoPaused && !q.GetDryRun() {
		if _, err := s.cancelRebuild(ctx, &gestav1.RebuildSubscriptionRequest{Name: live.Name, Cancel: true}); err != nil {
			return nil, err
		}
	}
	all, err := broadcast(ctx, s, methodRebuild, q, s.rebuildable)
	sum := &gestav1.RebuildSubscriptionResponse{Rebuild: live.Name + subscription.RebuildSuffix}
	for _, a := range all {
		sum.Events += a.GetEvents()
		sum.Notes = append(sum.Notes, slices.DeleteFunc(a.GetNotes(), func(note string) bool { return slices.Contains(sum.Notes, note) })...)
	}
	if err == nil && !q.GetDryRun() {
		_, _, err = s.store.ApplyResources(ctx, runner.RebuildOf(&live))
	}
	return sum, err
}

// cancelRebuild drops the shadow table of a rebuild in progress and deletes the rebuild.
func (s *Server) cancelRebuild(ctx context.Context, q *gestav1.RebuildSubscriptionRequest) (*gestav1.RebuildSubscriptionResponse, error) {
	none := &gestav1.RebuildSubscriptionResponse{}
	rebuild, rebuilding := s.store.Resource(resource.KindSubscription, q.GetName()+subscription.RebuildSuffix)
	if !rebuilding {
		return none, errs.New(errs.NotFound, "no rebuild is in progress for subscription %s", q.GetName())
	}
	if q.GetDryRun() {
		return none, nil
	}
	_, err := broadcast(ctx, s, methodRebuild, q, s.rebuildable)
	if err != nil && errs.CodeOf(err) != errs.NotFound {
		return none, err
	}
	return none, runner.DeleteRebuild(ctx, s.store, &rebuild)
}

// rebuildable handles a rebuild request for the lanes on this node. It does not modify resources.
func (s *Server) rebuildable(ctx context.Context, q *gestav1.RebuildSubscriptionRequest) (*gestav1.RebuildSubscriptionResponse, error) {
	if q.GetCancel() {
		return &gestav1.RebuildSubscriptionResponse{}, s.local.AbandonRebuild(ctx, q.GetName()+subscription.RebuildSuffix)
	}
	events, notes, err := s.local.Rebuildable(ctx, q.GetName())
	if err != nil {
		return &gestav1.RebuildSubscriptionResponse{}, err
	}
	expired, err := s.local.ExpiredTopics(ctx, q.GetName())
	if len(expired) > 0 {
		loss := "events of " + strings.Join(expired, ", ") + " have expired; a rebuild permanently deletes the data that they produced"
		if notes = append(notes, loss); !q.GetDryRun() && !q.GetAcceptLoss() {
			err = errs.New(errs.Invalid, "subscription %s was not rebuilt, because events have expired and their data would be lost; "+
				"add --yes (accept_loss in the API) to confirm", q.GetName()).With("field", "accept_loss")
		}
	}
	return &gestav1.RebuildSubscriptionResponse{Events: events, Notes: notes}, err
}

// ReplaySubscription retries blocked events on all nodes.
func (s *Server) ReplaySubscription(ctx context.Context, q *gestav1.ReplaySubscriptionRequest) (*gestav1.ReplaySubscriptionResponse, error) {
	_, err := broadcast(ctx, s, methodReplay, q, s.replay)
	return &gestav1.ReplaySubscriptionResponse{}, err
}

// replay retries the blocked events of the lanes on this node.
func (s *Server) replay(ctx context.Context, q *gestav1.ReplaySubscriptionRequest) (*gestav1.ReplaySubscriptionResponse, error) {
	return &gestav1.ReplaySubscriptionResponse{}, s.local.Replay(ctx, q.GetName(), subscription.HoldKey{Topic: q.GetTopic(), Key: q.GetKey(), EventRevision: q.GetRevision()})
}

// SkipEvent skips a failing event on the node whose lane it blocks.
func (s *Server) SkipEvent(ctx context.Context, q *gestav1.SkipEventRequest) (*gestav1.SkipEventResponse, error) {
	if _, is := action.KindOf(q.GetName()); is {
		return nil, errs.New(errs.Invalid, "cannot skip an action: a delayed attempt could still deliver it; use `gesta actions abandon` instead").With("field", "name")
	}
	if (q.Lane != nil) == (q.GetTopic() != "" || q.GetRevision() > 0) {
		return nil, errs.New(errs.Invalid, "specify either a stream and revision, or the lane with the failing event").With("field", "lane")
	}
	if q.GetPark() && q.Lane == nil {
		return nil, errs.New(errs.Invalid, "park requires the lane with the failing event").With("field", "park")
	}
	if err := s.hasLane(ctx, q.GetName(), q.Lane); err != nil {
		return nil, err
	}
	_, err := broadcast(ctx, s, methodSkip, q, s.skip)
	return &gestav1.SkipEventResponse{}, err
}

// skip skips a failing event if it belongs to a lane on this node.
func (s *Server) skip(ctx context.Context, q *gestav1.SkipEventRequest) (*gestav1.SkipEventResponse, error) {
	if q.GetPark() {
		return &gestav1.SkipEventResponse{}, s.local.ParkFailing(ctx, q.GetName(), q.GetLane())
	}
	if q.Lane != nil {
		return &gestav1.SkipEventResponse{}, s.local.SkipFailing(ctx, q.GetName(), q.GetLane())
	}
	return &gestav1.SkipEventResponse{}, s.local.Skip(ctx, q.GetName(), subscription.HoldKey{Topic: q.GetTopic(), Key: q.GetKey()}, q.GetRevision())
}

// WaitForSubscription waits until the subscription has caught up on all nodes. It keeps waiting while a shard has no
// leader or a required node is unreachable.
func (s *Server) WaitForSubscription(ctx context.Context, q *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error) {
	if err := s.store.Refresh(ctx); err != nil {
		return nil, err
	}
	retryCtx, cancel := withReplyMargin(ctx)
	defer cancel()
	for poll := (retry.Backoff{Min: runner.MinPollInterval, Max: runner.MaxPollInterval}); ; {
		_, err := broadcast(ctx, s, methodWait, q, s.wait)
		err = ignoreIfIdle(err)
		switch errs.CodeOf(err) {
		case errs.NoLeader, errs.Unavailable, errs.UnknownOutcome:
			if poll.Wait(retryCtx) == nil {
				continue
			}
		}
		return &gestav1.WaitForSubscriptionResponse{}, err
	}
}

// wait waits until the lanes on this node have reached the requested position.
func (s *Server) wait(ctx context.Context, q *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error) {
	var upTo position.List
	if q.GetPosition() != "" {
		var err error
		if upTo, err = position.ParseList(q.GetPosition()); err != nil {
			return nil, errs.New(errs.Invalid, "cannot parse the position (%w); use one returned by an append or a read", err).With("field", "position")
		}
	}
	streams, err := awaitedStreams(q)
	if err != nil {
		return nil, err
	}
	ctx, cancel := withReplyMargin(ctx)
	defer cancel()
	return &gestav1.WaitForSubscriptionResponse{}, s.local.Wait(ctx, q.GetName(), upTo, streams...)
}

// maxAwaitedStreams limits the streams that a wait names.
const maxAwaitedStreams = 256

// awaitedStreams validates and returns the streams that a wait names.
func awaitedStreams(q *gestav1.WaitForSubscriptionRequest) (streams []subscription.HoldKey, err error) {
	if n := len(q.GetStreams()); n > maxAwaitedStreams {
		return nil, errs.New(errs.TooLarge, "the wait names %d streams, but the limit is %d; split it, or name none to wait for all", n, maxAwaitedStreams).With("field", "streams")
	}
	for _, stream := range q.GetStreams() {
		if err := event.CheckTopic(stream.GetTopic()); err != nil {
			return nil, err
		}
		streams = append(streams, subscription.HoldKey{Topic: stream.GetTopic(), Key: stream.GetKey()})
	}
	return streams, nil
}

// replyMargin is the time that a wait reserves for reporting why it timed out.
const replyMargin = 250 * time.Millisecond

// withReplyMargin returns a context that expires shortly before ctx. A response that a peer sends at the deadline
// itself arrives too late, and the caller would report the peer as unresponsive.
func withReplyMargin(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, ok := ctx.Deadline()
	if !ok {
		return context.WithCancel(ctx)
	}
	return context.WithDeadline(ctx, deadline.Add(-min(replyMargin, time.Until(deadline)/4)))
}
