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

// Entities that run on another node get their commands in one hop: the node that has the handler decides them, whatever it thinks of who
// owns them. Should two nodes decide for one entity for a while, the log's condition lets one of them win.

// methodState is the question for an entity's state that nodes ask each other: StateRequest → StateResponse.
const methodState = "entity.state"

// Nodes is the way to the other nodes.
type Nodes interface {
	// Call asks one of them. Its errors keep their codes.
	Call(ctx context.Context, node uint64, method string, body []byte) ([]byte, error)
	// Execute gives one a command: those for one node come to it in their order. It does not block. Done is called once, must not block, and
	// may not keep the answer. An error is of the way there: unavailable means that the command did not get there, unknown_outcome that it may have.
	Execute(node uint64, body []byte, deadline time.Time, done func(answer []byte, err error))
}

const (
	// askAgain is how long a command rests whose node did not take it, before it is sent to the one that runs its entity then.
	askAgain = 100 * time.Millisecond
	// gatherMoved is how long one rests that was to be decided here: those behind it go with it.
	gatherMoved = 5 * time.Millisecond
)

// hearWithin is how long a handler waits to be refused for another service's at another node: it may be gone, and its end not heard of yet.
const hearWithin = time.Second

// owner gives the node that runs an entity; local when it is this one.
func (g *Gateway) owner(kind, key string) (local bool, node uint64) {
	if !g.clustered() {
		return true, 0
	}
	return g.placement.Owner(kind, key)
}

func (g *Gateway) clustered() bool { return g.placement != nil && g.nodes != nil }

// servedElsewhere reports whether entities of a kind are run at another node; a handler that is gone from here is not counted any more.
func (g *Gateway) servedElsewhere(kind string) bool {
	local, _ := g.owner(kind, "")
	return !local
}

// executeMoved sends on what was to be decided here, before the handler left.
func (g *Gateway) executeMoved(c *entity.Call) bool {
	if g.draining.Load() || c.Command == "" || !g.clock.Now().Before(c.Deadline) {
		return false
	}
	c.Err = nil
	g.again.put(c, gatherMoved, g.dispatch)
	return true
}

// again holds commands that are to be sent anew, in their order.
type again struct {
	mu    sync.Mutex
	calls []*entity.Call
}

// put adds one; when the first has rested, all are sent.
func (a *again) put(c *entity.Call, rest time.Duration, send func([]*entity.Call)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.calls = append(a.calls, c); len(a.calls) == 1 {
		time.AfterFunc(rest, func() { send(a.take()) })
	}
}

func (a *again) take() []*entity.Call {
	a.mu.Lock()
	defer a.mu.Unlock()
	calls := a.calls
	a.calls = nil
	return calls
}

// checkService refuses a handler of another service than the one that serves a kind at another node. Nodes hear of each other within
// moments; of two services that attach in such a moment, or while nodes do not reach each other, the later one is ended when they do.
func (g *Gateway) checkService(ctx context.Context, h *entity.Hello) error {
	if !g.clustered() {
		return nil
	}
	for end := g.clock.Now().Add(hearWithin); ; {
		err := g.servedByAnother(h)
		if err == nil || !g.clock.Now().Before(end) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(askAgain):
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

// KeepServices ends the handlers here of kinds that another service has in the cluster.
func (g *Gateway) KeepServices() {
	if g.entities == nil || !g.clustered() {
		return
	}
	for _, s := range g.EntityStats().Serving {
		if service, _ := g.placement.Service(s.Kind); service != "" && service != s.Service {
			g.entities.Displace(s.Kind, service)
		}
	}
}

// dispatch hands commands to where their entities run.
func (g *Gateway) dispatch(calls []*entity.Call) {
	here := calls[:0:len(calls)]
	for _, c := range calls {
		if local, node := g.owner(c.Kind, c.Key); local {
			here = append(here, c)
		} else {
			g.executeAt(node, c)
		}
	}
	if len(here) > 0 {
		g.here(here)
	}
}

// executeAt has another node execute a command. One without an id gets one: what happened to it may have to be asked again.
func (g *Gateway) executeAt(node uint64, c *entity.Call) {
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
	g.nodes.Execute(node, body, c.Deadline, func(answer []byte, err error) { g.executedThere(c, answer, err) })
}

// executedThere ends a command with what its node said. What that one did not take is sent anew. What may have been executed is told so
// instead: a later refusal would speak of the last try alone, and the caller repeats it with the same id.
func (g *Gateway) executedThere(c *entity.Call, answer []byte, err error) {
	r := &gestav1.ExecuteReply{}
	if err == nil && proto.Unmarshal(answer, r) != nil {
		err = errs.New(errs.UnknownOutcome, "malformed response from the node that owns %s/%s; retry the command with the same ID", c.Kind, c.Key)
	}
	if n, _ := strconv.Atoi(r.GetError().GetDetails()[entity.Losses]); n > 0 {
		c.Losses = n
		g.entities.Lost(c, n)
	}
	if e := r.GetError(); notTaken(e) {
		err = errs.New(errs.Unavailable, "%s", e.GetMessage())
	}
	switch {
	case err == nil:
		settle(c, r)
	case errs.CodeOf(err) == errs.Unavailable && g.clock.Now().Add(askAgain).Before(c.Deadline) && !g.draining.Load():
		g.again.put(c, askAgain, g.dispatch)
	default:
		c.Err = err
		c.Done(c)
	}
}

// notTaken tells that a node leaves a command to the one that runs its entity now: it has no handler any more, or stops.
func notTaken(e *gestav1.Error) bool {
	reason := e.GetDetails()["reason"]
	return errs.Code(e.GetCode()) == errs.Unavailable && (reason == entity.Moved || reason == "draining")
}

func (g *Gateway) exchange(ctx context.Context, node uint64, method string, q, r proto.Message) error {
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

// AnswerPeer answers another node's question about entities. Handled is false for a method that is none of these.
func (g *Gateway) AnswerPeer(ctx context.Context, method string, body []byte) (answer []byte, handled bool, err error) {
	if method != methodState {
		return nil, false, nil
	}
	if g.entities == nil {
		return nil, true, errNoEntities()
	}
	r, err := g.answerState(ctx, body)
	if err != nil {
		return nil, true, err
	}
	answer, err = proto.Marshal(r)
	return answer, true, err
}

// ExecuteForPeer executes a command that another node sent: it is decided here, whoever owns its entity by now. Done is called once.
func (g *Gateway) ExecuteForPeer(body []byte, deadline time.Time, done func(answer []byte, err error)) {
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
		answer, err := proto.Marshal(replyOf(c))
		if err != nil {
			err = errs.New(errs.UnknownOutcome, "cannot encode result of forwarded command: %w", err)
		}
		done(answer, err)
	}
	g.here([]*entity.Call{c})
}

func (g *Gateway) stateAt(ctx context.Context, node uint64, ask *Question) (entity.Outcome, error) {
	q, r := &gestav1.StateRequest{Kind: ask.Kind, Key: ask.Key, AsJson: ask.JSON, FromEvents: ask.FromEvents}, &gestav1.StateResponse{}
	if ask.Revision > 0 {
		q.Moment = &gestav1.StateRequest_Revision{Revision: ask.Revision}
	}
	if err := g.exchange(ctx, node, methodState, q, r); err != nil {
		if errs.CodeOf(err) == errs.UnknownOutcome { // nothing is written by a question
			err = errs.New(errs.Unavailable, "the node that owns %s/%s did not respond; retry", ask.Kind, ask.Key)
		}
		return entity.Outcome{}, err
	}
	o := entity.Outcome{Revision: r.GetRevision(), State: stateOf(r.GetState())}
	return o, placed(&o, r.GetPosition())
}

func (g *Gateway) answerState(ctx context.Context, body []byte) (*gestav1.StateResponse, error) {
	q := &gestav1.StateRequest{}
	if err := proto.Unmarshal(body, q); err != nil {
		return nil, errs.New(errs.Invalid, "cannot decode forwarded state request: %w", err)
	}
	o, err := g.foldHere(ctx, &Question{Kind: q.GetKind(), Key: q.GetKey(), Revision: q.GetRevision(), JSON: q.GetAsJson(), FromEvents: q.GetFromEvents()})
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

// settle ends a call with what another node said.
func settle(c *entity.Call, one *gestav1.ExecuteReply) {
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
	c.Err = placed(&c.Outcome, r.GetPosition())
	c.Done(c)
}

func placed(o *entity.Outcome, token string) (err error) {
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
