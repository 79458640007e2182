package gateway

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/peer"
)

// Commands for an entity on another node are forwarded at most one hop: the receiving node decides them, regardless of
// which node it considers the owner, or declines them if a build on another node fits better. If two nodes decide for
// the same entity, the expected revision lets only one of the commits succeed.

// stateMode has the fields of a StateQuery that a gesta.v1.StateRequest lacks.
type stateMode struct{ background, exact bool }

// stateMethods has the peer methods that fetch an entity's state.
var stateMethods = map[stateMode]peer.Method[*gestav1.StateRequest, *gestav1.StateResponse]{
	{}:                              peer.NewMethod[*gestav1.StateRequest, *gestav1.StateResponse]("entity.state"),
	{background: true}:              peer.NewMethod[*gestav1.StateRequest, *gestav1.StateResponse]("entity.background_state"),
	{exact: true}:                   peer.NewMethod[*gestav1.StateRequest, *gestav1.StateResponse]("entity.exact_state"),
	{background: true, exact: true}: peer.NewMethod[*gestav1.StateRequest, *gestav1.StateResponse]("entity.exact_background_state"),
}

// Nodes sends requests to other nodes.
type Nodes interface {
	peer.Caller
	// Execute sends a command to a node without blocking. Commands for the same node arrive in order. The done callback
	// is called once, must not block and must not retain the response. Its error is a transport error: Unavailable
	// means that the command was not delivered, and UnknownOutcome that it may have been.
	Execute(node uint64, body []byte, deadline time.Time, done func(response []byte, err error))
}

const (
	// forwardRetryInterval is the delay before a command that its node did not accept is sent to the entity's current
	// owner.
	forwardRetryInterval = 100 * time.Millisecond
	// redispatchDelay is the delay before forwarding a command whose local handler has left. It lets the commands
	// queued behind it be forwarded in the same batch.
	redispatchDelay = 5 * time.Millisecond
)

// serviceConflictWait is how long an attaching handler waits before it is rejected because another service holds its
// kind on another node. That service may already have left without this node knowing yet.
const serviceConflictWait = time.Second

// entityRouter sends commands and state queries to the node that runs their entity, and serves those that other nodes
// send to this one. It neither authorizes nor validates them. It is safe for concurrent use.
type entityRouter struct {
	listener Listener

	dispatcher *entity.Dispatcher // runs this node's entities; nil if entities are disabled
	placement  Placement          // may be nil
	nodes      Nodes              // may be nil
	reports    *reportExchange    // nil without other nodes
	admission  *admission
	limits     *limits.Limits
	clock      clock.Clock
	clockShift func() time.Duration // may be nil
	shardEnd   func(ctx context.Context, shard uint32, stale bool) (statebatch.Mark, error)
	retries    retryQueue
	order      commandOrder
	ids        idGenerator
}

// open enables entities and starts this node's dispatcher, which stores their events in log.
func (er *entityRouter) open(o *EntityOptions, l *limits.Limits, log *entityLog) {
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	er.placement, er.nodes, er.ids.prefix, er.clockShift = o.Placement, o.Nodes, o.IDs, o.ClockShift
	er.limits = l
	er.shardEnd = o.ShardEnd
	c := entity.Config{
		Constraints: o.Constraints,
		Limits:      *l, Logger: o.Logger, Listener: o.Listener, IDPrefix: o.IDs + "c", Compaction: o.Compaction, Migrations: o.Migrations,
		PendingCommands: o.PendingCommands, PendingFields: o.PendingFields, SampleEvents: log.sampleEvents, Refold: o.Refold,
		Descriptors: o.Descriptors, Resources: o.Resources, TopicCreated: log.topicCreated, Cache: o.Cache,
		FoldChecker: o.FoldChecker,
	}
	if o.Others != nil {
		c.PeerVersions = func(ctx context.Context, kind string) []entity.SavedVersions {
			return methodVersions.Collect(ctx, o.Others, versionsRequest{kind})
		}
	}
	if er.clustered() {
		c.ServedRemotely, c.Redispatch = er.servedRemotely, er.redispatch
		c.Owner, c.SendToPeer = er.placement.EntityOwner, er.sendToOwner
		c.Shards = o.Shards
	}
	er.dispatcher = entity.Open(c, log, er.clock)
	if er.clustered() && o.LivePeers != nil {
		er.reports = newReportExchange(er.dispatcher, er.nodes, o.LivePeers, er.clock)
		er.order.flows = map[uint64]*commandFlow{}
	}
}

// testClockOffset returns how far the test clock is ahead.
func (er *entityRouter) testClockOffset() time.Duration {
	if er.clockShift == nil {
		return 0
	}
	return er.clockShift()
}

// owner returns the node that must serve a call, and whether that is this node.
func (er *entityRouter) owner(c *entity.Call) (local bool, node uint64) {
	switch {
	case !er.clustered():
		return true, 0
	case er.reports == nil:
		return er.placement.EntityOwner(c.Kind, c.Key)
	}
	return er.dispatcher.Owner(c)
}

// clustered reports whether entities can run on other nodes.
func (er *entityRouter) clustered() bool { return er.placement != nil && er.nodes != nil }

// servedRemotely reports whether another node runs the entities of a kind. Handlers that have left this node are not
// counted.
func (er *entityRouter) servedRemotely(kind string) bool {
	local, _ := er.placement.EntityOwner(kind, "")
	return !local
}

// redispatch reroutes a command that no local handler fits. It reports whether it accepted the command.
func (er *entityRouter) redispatch(c *entity.Call) bool {
	if er.admission.draining.Load() || c.Command == "" || !er.clock.Now().Before(c.Deadline) {
		return false
	}
	c.Unreadable.Learn(errs.As(c.Err).Details)
	c.Err = nil
	er.retries.put(c, redispatchDelay, er.dispatch)
	return true
}

// retryQueue holds commands that are waiting to be dispatched again, in order.
type retryQueue struct {
	mu    sync.Mutex
	calls []*entity.Call
}

// put adds a command. When the delay of the first queued command has elapsed, all are sent.
func (a *retryQueue) put(c *entity.Call, delay time.Duration, send func([]*entity.Call)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.calls = append(a.calls, c); len(a.calls) == 1 {
		time.AfterFunc(delay, func() { send(a.take()) })
	}
}

// take removes and returns all queued commands.
func (a *retryQueue) take() []*entity.Call {
	a.mu.Lock()
	defer a.mu.Unlock()
	calls := a.calls
	a.calls = nil
	return calls
}

// checkService rejects a handler if a different service already serves one of its kinds on another node. Nodes learn of
// each other's handlers after a short delay. If two services attach within that delay, or during a network partition,
// the later one is disconnected once the nodes find out.
func (er *entityRouter) checkService(ctx context.Context, h *entity.Hello) error {
	if !er.clustered() {
		return nil
	}
	for end := er.clock.Now().Add(serviceConflictWait); ; {
		err := er.checkServiceConflict(h)
		if err == nil || !er.clock.Now().Before(end) {
			return err
		}
		if retry.Sleep(ctx, forwardRetryInterval) != nil {
			return err
		}
	}
}

// checkServiceConflict returns an error if a service other than h's serves one of h's kinds in the cluster.
func (er *entityRouter) checkServiceConflict(h *entity.Hello) error {
	for i := range h.Kinds {
		kind := h.Kinds[i].Name
		if service, _ := er.placement.Service(kind); service != "" && service != h.Service {
			return entity.ErrServiceConflict(kind, service, h.Service)
		}
	}
	return nil
}

// EvictConflictingHandlers disconnects local handlers for kinds that belong to a different service in the cluster.
func (er *entityRouter) EvictConflictingHandlers() {
	if er.dispatcher == nil || !er.clustered() {
		return
	}
	for _, s := range er.dispatcher.Stats().Serving {
		if service, _ := er.placement.Service(s.Kind); service != "" && service != s.Service {
			er.dispatcher.Displace(s.Kind, service)
		}
	}
}

// dispatch routes commands to the nodes that run their entities.
func (er *entityRouter) dispatch(calls []*entity.Call) {
	localCalls := calls[:0:len(calls)]
	for _, c := range calls {
		if c.Forwarded {
			localCalls = append(localCalls, c)
			continue
		}
		if local, node := er.owner(c); local {
			localCalls = append(localCalls, c)
		} else {
			er.forwardCommand(node, c)
		}
	}
	if len(localCalls) > 0 {
		er.executeLocal(localCalls)
	}
}

// forwardCommand sends a command to another node. It assigns an ID if the command has none, so that a retry can be
// deduplicated.
func (er *entityRouter) forwardCommand(node uint64, c *entity.Call) {
	if c.Canceled() { // while it waited for a handler, or for another attempt
		c.Err = entity.ErrCanceled()
		c.Done(c)
		return
	}
	if c.ID == "" {
		c.ID = er.ids.next()
	}
	if er.dispatcher != nil {
		c.Crashes = max(c.Crashes, er.dispatcher.CrashCount(c))
	}
	body, err := encodeForwarded(c)
	if err != nil {
		c.Err = err
		c.Done(c)
		return
	}
	er.nodes.Execute(node, body, c.Deadline, func(response []byte, err error) { er.onForwardedReply(c, response, err) })
}

// onForwardedReply completes a command with the remote node's reply, or retries it if the node did not accept it. A
// command that may have been executed fails with UnknownOutcome unless resend succeeds, and the caller retries with the
// same ID.
func (er *entityRouter) onForwardedReply(c *entity.Call, response []byte, err error) {
	r := &gestav1.ExecuteReply{}
	if err == nil && proto.Unmarshal(response, r) != nil {
		err = errs.New(errs.UnknownOutcome, "malformed response from the node that owns %s/%s; retry the command with the same ID", c.Kind, c.Key)
	}
	if n, _ := strconv.Atoi(r.GetError().GetDetails()[entity.CrashesDetail]); n > 0 {
		c.Crashes = n
		er.dispatcher.RecordCrashes(c, n)
	}
	delay := forwardRetryInterval
	if e := r.GetError(); isRedirect(e) {
		learned := c.Unreadable.Learn(e.GetDetails())
		if learned {
			delay = redispatchDelay
		}
		err = errs.New(errs.Unavailable, "%s", e.GetMessage())
	}
	switch {
	case err == nil:
		if e := r.GetError(); c.Crashes > 0 && er.dispatcher != nil && (e == nil || e.GetCode() == string(errs.Rejected)) {
			er.dispatcher.ForgetCrashes(c)
		}
		if r.GetError() == nil { // the owner reports its own failures
			er.listener.forwarded(c.Kind, nil)
		}
		completeFromReply(c, r)
	case errs.CodeOf(err) == errs.Unavailable && er.canRetryAfter(c, delay):
		er.retries.put(c, delay, er.dispatch)
	case errs.CodeOf(err) == errs.UnknownOutcome && er.canRetryAfter(c, delay) && er.mayResend(c):
		er.resend(c, err)
	default:
		if errs.CodeOf(err) == errs.Unavailable {
			er.listener.forwarded(c.Kind, err)
		}
		c.Err = err
		c.Done(c)
	}
}

// canRetryAfter reports whether a command's caller and this node can wait for another attempt.
func (er *entityRouter) canRetryAfter(c *entity.Call, delay time.Duration) bool {
	return er.clock.Now().Add(delay).Before(c.Deadline) && !er.admission.draining.Load()
}

// isRedirect reports whether a node declined a command because it has no handler that fits or is shutting down.
func isRedirect(e *gestav1.Error) bool {
	reason := e.GetDetails()["reason"]
	return errs.Code(e.GetCode()) == errs.Unavailable && (reason == entity.ReasonMoved || reason == "draining")
}

// ServePeers registers the handlers for other nodes' requests about entities.
func (es *entityService) ServePeers(mux *peer.Mux) {
	er := es.router
	for mode, method := range stateMethods {
		method.Handle(mux, func(ctx context.Context, q *gestav1.StateRequest) (*gestav1.StateResponse, error) {
			return er.servePeerState(ctx, q, mode)
		})
	}
	methodStates.Handle(mux, es.servePeerStates)
	methodDecide.Handle(mux, es.servePeerDecide)
	methodRelease.Handle(mux, er.servePeerRelease)
	methodReplyAsJSON.Handle(mux, er.servePeerReplyAsJSON)
	methodVersions.Handle(mux, er.servePeerVersions)
	methodKinds.Handle(mux, er.servePeerKinds)
	methodFoldProposal.Handle(mux, er.servePeerProposal)
	if er.reports != nil {
		er.reports.servePeers(mux)
	}
}

// remoteState fetches an entity's state from the node that runs the entity. unreadable has the events that earlier
// attempts have found.
func (er *entityRouter) remoteState(
	ctx context.Context, node uint64, query *StateQuery, unreadable entity.Unreadable,
) (entity.Outcome, error) {
	q := &gestav1.StateRequest{
		Kind: query.Kind, Key: query.Key, AsJson: query.JSON, FromEvents: query.FromEvents,
		StateVersion: query.StateVersion,
	}
	if query.Revision > 0 {
		q.Moment = &gestav1.StateRequest_Revision{Revision: query.Revision}
	}
	err := attachStateOptions(q, &peerv1.StateOptions{
		Unreadable: unreadable.Encode(), Unverified: query.Unverified, ForExpressions: query.ForExpressions,
	})
	if err != nil {
		return entity.Outcome{}, err
	}
	r, err := stateMethods[stateMode{query.Background, query.Exact}].Send(ctx, peer.To(er.nodes, node), q)
	if err != nil {
		if errs.CodeOf(err) == errs.UnknownOutcome { // a state query writes nothing
			err = errs.New(errs.Unavailable, "the node that owns %s/%s did not respond; retry", query.Kind, query.Key)
		}
		return entity.Outcome{}, err
	}
	o := entity.Outcome{Revision: r.GetRevision(), State: stateOf(r.GetState())}
	return o, setPosition(&o, r.GetPosition())
}

// servePeerState answers the request that remoteState sends.
func (er *entityRouter) servePeerState(ctx context.Context, q *gestav1.StateRequest, mode stateMode) (*gestav1.StateResponse, error) {
	if er.dispatcher == nil {
		return nil, errNoEntities()
	}
	query := &StateQuery{
		Kind: q.GetKind(), Key: q.GetKey(), Revision: q.GetRevision(), JSON: q.GetAsJson(),
		FromEvents: q.GetFromEvents(), Background: mode.background, StateVersion: q.StateVersion, Exact: mode.exact,
	}
	c := query.call()
	c.Forwarded = true
	if err := applyStateOptions(q, c); err != nil {
		return nil, err
	}
	o, err := er.foldLocal(ctx, c, query.Revision)
	if err != nil {
		return nil, err
	}
	return &gestav1.StateResponse{State: stateMessage(&o), Revision: o.Revision, Position: o.Position.String()}, nil
}

// executeLocal passes commands to this node's dispatcher.
func (er *entityRouter) executeLocal(calls []*entity.Call) {
	for _, c := range calls {
		if c.AsJSON {
			done := c.Done
			c.Done = func(c *entity.Call) {
				er.dispatcher.ConvertToJSON(c)
				done(c)
			}
		}
	}
	er.dispatcher.Execute(calls)
}

// fold asks the entity's owner for the state at q.Revision, or the latest state if that is 0. If the entity moves in
// the meantime, fold retries on the new owner.
func (er *entityRouter) fold(ctx context.Context, q *StateQuery) (o entity.Outcome, err error) {
	var unreadable entity.Unreadable
	lastRetry := er.lastOwnerRetry(ctx, q.Kind)
	for {
		c := q.call()
		c.Unreadable = unreadable
		local, node := er.owner(c)
		if local {
			o, err = er.foldLocal(ctx, c, q.Revision)
		} else {
			o, err = er.remoteState(ctx, node, q, unreadable)
		}
		if err == nil {
			return o, q.checkVersion(o.State)
		}
		details := errs.As(err).Details
		awaitsOwner := !local && isOwnerLost(errs.As(err)) && er.clock.Now().Before(lastRetry)
		if details["reason"] != entity.ReasonMoved && !awaitsOwner {
			return o, err
		}
		learned := unreadable.Learn(details)
		if !learned && retry.Sleep(ctx, forwardRetryInterval) != nil {
			return o, err
		}
	}
}

// foldLocal passes a query for the state at a revision, or for the latest state if that is 0, to this node's dispatcher
// and waits for the result.
func (er *entityRouter) foldLocal(ctx context.Context, c *entity.Call, revision uint64) (entity.Outcome, error) {
	done, now := make(chan struct{}), er.clock.Now()
	c.Received = now
	c.Deadline = now.Add(DefaultTimeout)
	c.Done = func(*entity.Call) { close(done) }
	if d, ok := ctx.Deadline(); ok {
		c.Deadline = InnerDeadline(now, d)
	}
	if revision > 0 {
		er.dispatcher.Fold(c, revision)
	} else {
		er.dispatcher.Execute([]*entity.Call{c})
	}
	select {
	case <-done:
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.Canceled) {
			return entity.Outcome{}, errs.New(errs.Unavailable, "request canceled: %w", ctx.Err())
		}
		<-done // completes soon after the deadline, with the cause of the delay
	}
	if c.AsJSON {
		er.dispatcher.ConvertToJSON(c)
	}
	if errs.CodeOf(c.Err) == errs.UnknownOutcome { // a state query writes nothing
		c.Err = errs.New(errs.Unavailable, "timed out waiting for the handler to compute the state; retry")
	}
	return c.Outcome, c.Err
}

// idGenerator generates globally unique IDs.
type idGenerator struct {
	prefix string
	n      atomic.Uint64
}

// next returns a new ID.
func (i *idGenerator) next() string { return i.prefix + "d-" + strconv.FormatUint(i.n.Add(1), 36) }
