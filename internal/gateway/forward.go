package gateway

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	peerv1 "github.com/gesta-db/gesta/api/gesta/peer/v1"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Commands for an entity on another node are forwarded at most one hop: the receiving node decides them, regardless of
// which node it considers the owner. If two nodes briefly decide for the same entity, the expected revision lets only
// one of the commits succeed.

// methodState is the peer method that fetches an entity's state. It takes a StateRequest and returns a StateResponse.
const methodState = "entity.state"

// Nodes sends requests to other nodes.
type Nodes interface {
	// Call sends a request to a node and returns the response. Remote errors keep their codes.
	Call(ctx context.Context, node uint64, method string, body []byte) ([]byte, error)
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

// owner returns the node that runs an entity, and whether that is this node.
func (g *Gateway) owner(kind, key string) (local bool, node uint64) {
	if !g.clustered() {
		return true, 0
	}
	return g.placement.Owner(kind, key)
}

func (g *Gateway) clustered() bool { return g.placement != nil && g.nodes != nil }

// servedRemotely reports whether another node runs the entities of a kind. Handlers that have left this node are not
// counted.
func (g *Gateway) servedRemotely(kind string) bool {
	local, _ := g.owner(kind, "")
	return !local
}

// redispatch reroutes a command whose local handler has left. It reports whether it accepted the command.
func (g *Gateway) redispatch(c *entity.Call) bool {
	if g.draining.Load() || c.Command == "" || !g.clock.Now().Before(c.Deadline) {
		return false
	}
	c.Err = nil
	g.retries.put(c, redispatchDelay, g.dispatch)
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
func (g *Gateway) checkService(ctx context.Context, h *entity.Hello) error {
	if !g.clustered() {
		return nil
	}
	for end := g.clock.Now().Add(serviceConflictWait); ; {
		err := g.servedByAnother(h)
		if err == nil || !g.clock.Now().Before(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(forwardRetryInterval):
		}
	}
}

func (g *Gateway) servedByAnother(h *entity.Hello) error {
	for i := range h.Kinds {
		kind := h.Kinds[i].Name
		if service, _ := g.placement.Service(kind); service != "" && service != h.Service {
			return entity.ErrServed(kind, service, h.Service)
		}
	}
	return nil
}

// EvictConflictingHandlers disconnects local handlers for kinds that belong to a different service in the cluster.
func (g *Gateway) EvictConflictingHandlers() {
	if g.entities == nil || !g.clustered() {
		return
	}
	for _, s := range g.EntityStats().Serving {
		if service, _ := g.placement.Service(s.Kind); service != "" && service != s.Service {
			g.entities.Displace(s.Kind, service)
		}
	}
}

// dispatch routes commands to the nodes that run their entities.
func (g *Gateway) dispatch(calls []*entity.Call) {
	localCalls := calls[:0:len(calls)]
	for _, c := range calls {
		if local, node := g.owner(c.Kind, c.Key); local {
			localCalls = append(localCalls, c)
		} else {
			g.forwardCommand(node, c)
		}
	}
	if len(localCalls) > 0 {
		g.executeLocal(localCalls)
	}
}

// forwardCommand sends a command to another node. It assigns an ID if the command has none, so that a retry can be
// deduplicated.
func (g *Gateway) forwardCommand(node uint64, c *entity.Call) {
	if c.ID == "" {
		c.ID = g.ids.next()
	}
	if g.entities != nil {
		c.Losses = max(c.Losses, g.entities.Losses(c))
	}
	body, err := proto.Marshal(requestOf(c))
	if err == nil && (c.Losses > 0 || len(c.Aside) > 0) {
		body, err = proto.MarshalOptions{}.MarshalAppend(body, &peerv1.CommandLosses{Losses: uint32(c.Losses), Aside: c.Aside})
	}
	if err != nil {
		c.Err = errs.New(errs.Invalid, "cannot forward command to the node that owns %s/%s: %w", c.Kind, c.Key, err)
		c.Done(c)
		return
	}
	g.nodes.Execute(node, body, c.Deadline, func(response []byte, err error) { g.onForwardedReply(c, response, err) })
}

// onForwardedReply completes a command with the remote node's reply, or retries it if the node did not accept it. A
// command that may have been executed is not retried here, because a later rejection would describe only the last
// attempt. It fails with UnknownOutcome, and the caller retries with the same ID.
func (g *Gateway) onForwardedReply(c *entity.Call, response []byte, err error) {
	r := &gestav1.ExecuteReply{}
	if err == nil && proto.Unmarshal(response, r) != nil {
		err = errs.New(errs.UnknownOutcome, "malformed response from the node that owns %s/%s; retry the command with the same ID", c.Kind, c.Key)
	}
	if n, _ := strconv.Atoi(r.GetError().GetDetails()[entity.Losses]); n > 0 {
		c.Losses = n
		g.entities.Lost(c, n)
	}
	if e := r.GetError(); isRedirect(e) {
		err = errs.New(errs.Unavailable, "%s", e.GetMessage())
	}
	switch {
	case err == nil:
		completeFromReply(c, r)
	case errs.CodeOf(err) == errs.Unavailable && g.clock.Now().Add(forwardRetryInterval).Before(c.Deadline) && !g.draining.Load():
		g.retries.put(c, forwardRetryInterval, g.dispatch)
	default:
		c.Err = err
		c.Done(c)
	}
}

// isRedirect reports whether a node declined a command because it no longer has a handler or is shutting down.
func isRedirect(e *gestav1.Error) bool {
	reason := e.GetDetails()["reason"]
	return errs.Code(e.GetCode()) == errs.Unavailable && (reason == entity.Moved || reason == "draining")
}

func (g *Gateway) callPeer(ctx context.Context, node uint64, method string, q, r proto.Message) error {
	body, err := proto.Marshal(q)
	if err != nil {
		return err
	}
	got, err := g.nodes.Call(ctx, node, method, body)
	if err != nil {
		return err
	}
	if err := proto.Unmarshal(got, r); err != nil {
		return errs.New(errs.Internal, "cannot decode entity response from peer: %w", err)
	}
	return nil
}

// AnswerPeer serves another node's entity request. The result handled is false if the method is not an entity method.
func (g *Gateway) AnswerPeer(ctx context.Context, method string, body []byte) (response []byte, handled bool, err error) {
	if method != methodState {
		return nil, false, nil
	}
	if g.entities == nil {
		return nil, true, errNoEntities()
	}
	r, err := g.servePeerState(ctx, body)
	if err != nil {
		return nil, true, err
	}
	response, err = proto.Marshal(r)
	return response, true, err
}

// ExecuteForPeer executes a forwarded command on this node, regardless of the entity's current owner. It calls done
// once.
func (g *Gateway) ExecuteForPeer(body []byte, deadline time.Time, done func(response []byte, err error)) {
	if g.entities == nil {
		done(nil, errNoEntities())
		return
	}
	q := &gestav1.ExecuteRequest{}
	if err := proto.Unmarshal(body, q); err != nil {
		done(nil, errs.New(errs.Invalid, "cannot decode forwarded command: %w", err))
		return
	}
	var lost peerv1.CommandLosses
	if err := proto.Unmarshal(body, &lost); err != nil {
		done(nil, errs.New(errs.Invalid, "cannot decode forwarded command: %w", err))
		return
	}
	c := callOf(q)
	c.Losses, c.Aside = int(lost.GetLosses()), lost.GetAside()
	c.Received, c.Deadline, c.Forwarded = g.clock.Now(), deadline, true
	c.Done = func(c *entity.Call) {
		response, err := proto.Marshal(replyOf(c))
		if err != nil {
			err = errs.New(errs.UnknownOutcome, "cannot encode result of forwarded command: %w", err)
		}
		done(response, err)
	}
	g.executeLocal([]*entity.Call{c})
}

func (g *Gateway) remoteState(ctx context.Context, node uint64, query *StateQuery) (entity.Outcome, error) {
	q, r := &gestav1.StateRequest{Kind: query.Kind, Key: query.Key, AsJson: query.JSON, FromEvents: query.FromEvents}, &gestav1.StateResponse{}
	if query.Revision > 0 {
		q.Moment = &gestav1.StateRequest_Revision{Revision: query.Revision}
	}
	if err := g.callPeer(ctx, node, methodState, q, r); err != nil {
		if errs.CodeOf(err) == errs.UnknownOutcome { // a state query writes nothing
			err = errs.New(errs.Unavailable, "the node that owns %s/%s did not respond; retry", query.Kind, query.Key)
		}
		return entity.Outcome{}, err
	}
	o := entity.Outcome{Revision: r.GetRevision(), State: stateOf(r.GetState())}
	return o, setPosition(&o, r.GetPosition())
}

func (g *Gateway) servePeerState(ctx context.Context, body []byte) (*gestav1.StateResponse, error) {
	q := &gestav1.StateRequest{}
	if err := proto.Unmarshal(body, q); err != nil {
		return nil, errs.New(errs.Invalid, "cannot decode forwarded state request: %w", err)
	}
	o, err := g.foldLocal(ctx, &StateQuery{Kind: q.GetKind(), Key: q.GetKey(), Revision: q.GetRevision(), JSON: q.GetAsJson(), FromEvents: q.GetFromEvents()})
	if err != nil {
		return nil, err
	}
	return &gestav1.StateResponse{State: stateMessage(&o), Revision: o.Revision, Position: o.Position.String()}, nil
}

func requestOf(c *entity.Call) *gestav1.ExecuteRequest {
	q := &gestav1.ExecuteRequest{
		Kind: c.Kind, Key: c.Key, Command: c.Command, Id: c.ID, ReturnState: c.ReturnState, AsJson: c.JSON,
		Payload: &gestav1.Payload{ContentType: c.Payload.ContentType, Type: c.Payload.Type, Data: c.Payload.Data},
	}
	if c.Expects {
		q.ExpectedRevision = &c.Expected
	}
	if len(c.Metadata) > 0 {
		q.Metadata = make(map[string]string, len(c.Metadata))
		for _, p := range c.Metadata {
			q.Metadata[p.Name] = p.Value
		}
	}
	return q
}

func callOf(q *gestav1.ExecuteRequest) *entity.Call {
	c := &entity.Call{
		Kind: q.GetKind(), Key: q.GetKey(), Command: q.GetCommand(), ID: q.GetId(), ReturnState: q.GetReturnState(), JSON: q.GetAsJson(), Expected: q.GetExpectedRevision(), Expects: q.ExpectedRevision != nil,
		Payload: event.Payload{ContentType: q.GetPayload().GetContentType(), Type: q.GetPayload().GetType(), Data: q.GetPayload().GetData()},
	}
	for _, name := range slices.Sorted(maps.Keys(q.GetMetadata())) {
		c.Metadata = append(c.Metadata, event.Pair{Name: name, Value: q.GetMetadata()[name]})
	}
	return c
}

func replyOf(c *entity.Call) *gestav1.ExecuteReply {
	if c.Err != nil {
		e := errs.As(c.Err)
		if e.Details["reason"] == entity.Moved && c.Losses > 0 {
			e = e.With(entity.Losses, strconv.Itoa(c.Losses))
		}
		return &gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Error{Error: &gestav1.Error{Code: string(e.Code), Message: e.Message, Details: e.Details}}}
	}
	o := &c.Outcome
	r := &gestav1.ExecuteResponse{Revision: o.Revision, Repeated: o.Repeated, Events: uint32(o.Events), State: stateMessage(o), Overtaken: o.Overtaken}
	if o.Position.Shard != 0 {
		r.Position = o.Position.String()
	}
	if o.Reply != nil {
		r.Reply = &gestav1.Payload{ContentType: o.Reply.ContentType, Type: o.Reply.Type, Data: o.Reply.Data}
	}
	return &gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Response{Response: r}}
}

// completeFromReply completes a call with another node's reply.
func completeFromReply(c *entity.Call, one *gestav1.ExecuteReply) {
	if e := one.GetError(); e != nil {
		c.Err = &errs.Error{Code: errs.Code(e.GetCode()), Message: e.GetMessage(), Details: e.GetDetails()}
		c.Done(c)
		return
	}
	r := one.GetResponse()
	c.Outcome = entity.Outcome{Revision: r.GetRevision(), Repeated: r.GetRepeated(), Events: int(r.GetEvents()), State: stateOf(r.GetState()), Overtaken: r.GetOvertaken()}
	if p := r.GetReply(); p != nil {
		c.Outcome.Reply = &event.Payload{ContentType: p.GetContentType(), Type: p.GetType(), Data: p.GetData()}
	}
	c.Err = setPosition(&c.Outcome, r.GetPosition())
	c.Done(c)
}

func setPosition(o *entity.Outcome, token string) (err error) {
	if token == "" {
		return nil
	}
	if o.Position, err = position.Parse(token); err != nil {
		return errs.New(errs.Internal, "invalid position in peer response: %w", err)
	}
	return nil
}

func stateMessage(o *entity.Outcome) *gestav1.EntityState {
	if o.State == nil {
		return nil
	}
	return &gestav1.EntityState{Type: o.State.Type, Version: o.State.Version, ContentType: o.State.ContentType, Data: o.State.Data, Revision: o.Revision}
}

func stateOf(s *gestav1.EntityState) *event.State {
	if s == nil {
		return nil
	}
	return &event.State{Version: s.GetVersion(), Payload: event.Payload{Type: s.GetType(), ContentType: s.GetContentType(), Data: s.GetData()}}
}
