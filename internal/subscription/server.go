package subscription

import (
	"context"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Store keeps what is declared, and what is paused; the meta group does.
type Store interface {
	// Refresh waits until what was changed anywhere before the call is seen here.
	Refresh(ctx context.Context) error
	Pause(ctx context.Context, kind, name string, on bool) error
	// PauseLane is Pause for one lane of a subscription, out of all that it has.
	PauseLane(ctx context.Context, name string, lane, all int, on bool) error
	// HoldPolicy has a subscription try what fails for as long as it takes, whatever its declaration says, or ends that.
	HoldPolicy(ctx context.Context, name string, on bool) error
	Resource(kind, name string) (resource.Resource, bool)
	Declared(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	Declare(ctx context.Context, a resource.Application) (effects []resource.Effect, change uint64, err error)
	// Withdraw forgets a resource, if expect is the number of the newest change.
	Withdraw(ctx context.Context, kind, name string, expect *uint64) error
}

// Answer is that of another node.
type Answer struct {
	Body []byte
	Err  error
}

// Server is the service Subscriptions. A node answers for the shards that it leads, and asks the others for theirs.
type Server struct {
	gestav1.UnimplementedSubscriptionsServer
	here   *Subscriptions
	store  Store
	others func(ctx context.Context, method string, body []byte) []Answer
}

// NewServer makes one. others asks all other nodes the same, which answer by AnswerPeer.
func NewServer(here *Subscriptions, s Store, others func(ctx context.Context, method string, body []byte) []Answer) *Server {
	return &Server{here: here, store: s, others: others}
}

const (
	// methodTaken has another node wait until what is declared runs there.
	methodTaken = "subscriptions.taken"
	// takenWait bounds how long an apply waits for that: a worker may end only when its receiver has answered.
	takenWait = 3 * time.Second
)

// Taken waits until subscriptions, and what works beside them, run at all nodes as they are declared, so that what is appended from then on does not go
// out as it was declared before. It waits but some seconds.
func (s *Server) Taken(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, takenWait)
	defer cancel()
	var others sync.WaitGroup
	others.Go(func() { s.others(ctx, methodTaken, nil) })
	s.here.allTaken(ctx)
	others.Wait()
}

// allTaken is taken, and the same for what works beside subscriptions.
func (m *Subscriptions) allTaken(ctx context.Context) {
	m.taken(ctx)
	if m.o.Beside != nil {
		m.o.Beside(ctx)
	}
}

// answerTaken answers another node's Taken.
func (s *Server) answerTaken(ctx context.Context) error {
	err := s.store.Refresh(ctx)
	s.here.allTaken(ctx)
	return err
}

// AnswerPeer answers another node for the shards that are led here; handled is false for what is not asked of
// subscriptions.
func (s *Server) AnswerPeer(ctx context.Context, method string, body []byte) (answer []byte, handled bool, err error) {
	if strings.Contains(method, gestav1.Subscriptions_ServiceDesc.ServiceName) {
		s.here.begun(ctx)
	}
	switch method {
	case gestav1.Subscriptions_ListSubscriptions_FullMethodName:
		answer, err = answerPeer(ctx, s, body, s.list)
	case gestav1.Subscriptions_PauseSubscription_FullMethodName:
		answer, err = answerPeer(ctx, s, body, s.pause)
	case gestav1.Subscriptions_RestartSubscription_FullMethodName:
		answer, err = answerPeer(ctx, s, body, s.restart)
	case gestav1.Subscriptions_RebuildSubscription_FullMethodName:
		answer, err = answerPeer(ctx, s, body, s.rebuildable)
	case gestav1.Subscriptions_ReplaySubscription_FullMethodName:
		answer, err = answerPeer(ctx, s, body, s.replay)
	case gestav1.Subscriptions_SkipEvent_FullMethodName:
		answer, err = answerPeer(ctx, s, body, s.skip)
	case gestav1.Subscriptions_WaitForSubscription_FullMethodName:
		answer, err = answerPeer(ctx, s, body, s.wait)
	case methodTaken:
		err = s.answerTaken(ctx)
	case methodPlace:
		answer, err = s.here.answerPlace(ctx, body)
	case consumersMethod:
		answer, err = s.here.answerConsumers(ctx, body)
	default:
		return nil, false, nil
	}
	return answer, true, err
}

// RestartSubscription restarts one everywhere, or nowhere if a node refuses it.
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
	all, err := everywhere(ctx, s, gestav1.Subscriptions_RestartSubscription_FullMethodName, q, s.restart)
	sum := &gestav1.RestartSubscriptionResponse{}
	for _, a := range all {
		sum.Events += a.GetEvents()
	}
	return sum, s.unlessIdle(q.GetName(), err)
}

func (s *Server) restart(ctx context.Context, q *gestav1.RestartSubscriptionRequest) (*gestav1.RestartSubscriptionResponse, error) {
	from, err := event.ParsePoint(q.GetFrom(), false)
	if err != nil {
		return nil, err
	}
	n, err := s.here.Restart(ctx, q.GetName(), q.Shard, Restarting{From: from, Dry: q.GetDryRun(), Emptied: q.GetEmptied(), Lane: q.Lane})
	return &gestav1.RestartSubscriptionResponse{Events: n}, err
}

// RebuildSubscription begins to rebuild a table, unless that is under way already.
func (s *Server) RebuildSubscription(ctx context.Context, q *gestav1.RebuildSubscriptionRequest) (*gestav1.RebuildSubscriptionResponse, error) {
	if err := s.store.Refresh(ctx); err != nil {
		return nil, err
	}
	if q.GetCancel() {
		return s.cancelRebuild(ctx, q)
	}
	live, ok := s.store.Resource(resource.KindSubscription, q.GetName())
	if !ok {
		return nil, errs.New(errs.NotFound, "subscription %s not found", q.GetName())
	}
	declared, _, _ := s.store.Declared(resource.KindSubscription)
	if err := mayRebuild(&live, declared); err != nil {
		return nil, err
	}
	all, err := everywhere(ctx, s, gestav1.Subscriptions_RebuildSubscription_FullMethodName, q, s.rebuildable)
	sum := &gestav1.RebuildSubscriptionResponse{Rebuild: live.Name + rebuildSuffix}
	for _, a := range all {
		sum.Events, sum.Notes = sum.Events+a.GetEvents(), a.GetNotes()
	}
	if err == nil && !q.GetDryRun() {
		_, _, err = s.store.Declare(ctx, rebuildOf(&live))
	}
	return sum, err
}

func (s *Server) cancelRebuild(ctx context.Context, q *gestav1.RebuildSubscriptionRequest) (*gestav1.RebuildSubscriptionResponse, error) {
	none := &gestav1.RebuildSubscriptionResponse{}
	mine, under := s.store.Resource(resource.KindSubscription, q.GetName()+rebuildSuffix)
	if !under {
		return none, errs.New(errs.NotFound, "no rebuild is in progress for subscription %s", q.GetName())
	}
	_, err := everywhere(ctx, s, gestav1.Subscriptions_RebuildSubscription_FullMethodName, q, s.rebuildable)
	if err != nil && errs.CodeOf(err) != errs.NotFound {
		return none, err
	}
	return none, withdrawRebuild(ctx, s.store, &mine)
}

// rebuildable answers for the lanes that are led here. Nothing is declared by it.
func (s *Server) rebuildable(ctx context.Context, q *gestav1.RebuildSubscriptionRequest) (*gestav1.RebuildSubscriptionResponse, error) {
	if q.GetCancel() {
		return &gestav1.RebuildSubscriptionResponse{}, s.here.abandonRebuild(ctx, q.GetName()+rebuildSuffix)
	}
	events, notes, err := s.here.rebuildable(ctx, q.GetName())
	return &gestav1.RebuildSubscriptionResponse{Events: events, Notes: notes}, err
}

// ReplaySubscription replays what is held, everywhere.
func (s *Server) ReplaySubscription(ctx context.Context, q *gestav1.ReplaySubscriptionRequest) (*gestav1.ReplaySubscriptionResponse, error) {
	_, err := everywhere(ctx, s, gestav1.Subscriptions_ReplaySubscription_FullMethodName, q, s.replay)
	return &gestav1.ReplaySubscriptionResponse{}, err
}

func (s *Server) replay(ctx context.Context, q *gestav1.ReplaySubscriptionRequest) (*gestav1.ReplaySubscriptionResponse, error) {
	return &gestav1.ReplaySubscriptionResponse{}, s.here.Replay(ctx, q.GetName(), Place{Topic: q.GetTopic(), Key: q.GetKey()})
}

// SkipEvent skips one, at the node that waits for it.
func (s *Server) SkipEvent(ctx context.Context, q *gestav1.SkipEventRequest) (*gestav1.SkipEventResponse, error) {
	if (q.Lane != nil) == (q.GetTopic() != "" || q.GetRevision() > 0) {
		return nil, errs.New(errs.Invalid, "specify either a stream and revision, or the lane with the failing event").With("field", "lane")
	}
	if err := s.hasLane(ctx, q.GetName(), q.Lane); err != nil {
		return nil, err
	}
	_, err := everywhere(ctx, s, gestav1.Subscriptions_SkipEvent_FullMethodName, q, s.skip)
	return &gestav1.SkipEventResponse{}, err
}

func (s *Server) skip(ctx context.Context, q *gestav1.SkipEventRequest) (*gestav1.SkipEventResponse, error) {
	if q.Lane != nil {
		return &gestav1.SkipEventResponse{}, s.here.SkipFailing(ctx, q.GetName(), q.GetLane())
	}
	return &gestav1.SkipEventResponse{}, s.here.Skip(ctx, q.GetName(), Place{Topic: q.GetTopic(), Key: q.GetKey()}, q.GetRevision())
}

// WaitForSubscription waits everywhere, also for shards to have a leader, and for nodes that nobody stands in for.
func (s *Server) WaitForSubscription(ctx context.Context, q *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error) {
	if err := s.store.Refresh(ctx); err != nil {
		return nil, err
	}
	for pause := firstLook; ; pause = min(2*pause, lastLook) {
		_, err := everywhere(ctx, s, gestav1.Subscriptions_WaitForSubscription_FullMethodName, q, s.wait)
		err = s.unlessIdle(q.GetName(), err)
		switch errs.CodeOf(err) {
		case errs.NoLeader, errs.Unavailable, errs.UnknownOutcome:
			if sleep(ctx, pause) {
				continue
			}
		}
		return &gestav1.WaitForSubscriptionResponse{}, err
	}
}

func (s *Server) wait(ctx context.Context, q *gestav1.WaitForSubscriptionRequest) (*gestav1.WaitForSubscriptionResponse, error) {
	var upTo position.List
	if q.GetPosition() != "" {
		var err error
		if upTo, err = position.ParseList(q.GetPosition()); err != nil {
			return nil, errs.New(errs.Invalid, "cannot parse the position (%w); use one returned by an append or a read", err).With("field", "position")
		}
	}
	return &gestav1.WaitForSubscriptionResponse{}, s.here.Wait(ctx, q.GetName(), upTo)
}
