package gateway

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Placement maps entities to the nodes that run them.
type Placement interface {
	// Owner reports whether this node runs the entity and, if not, which node does.
	Owner(kind, key string) (local bool, node uint64)
	// Service returns the service that serves a kind in the cluster and its node, as far as this node knows. The
	// service is empty if there is none.
	Service(kind string) (service string, node uint64)
	// AllowsNewLife reports whether the kind's handlers allow deleted entities to be recreated.
	AllowsNewLife(kind string) bool
}

// EntityOptions configures entity support in a Gateway.
type EntityOptions struct {
	Logger    *slog.Logger // nil disables logging
	Listener  *entity.Listener
	Placement Placement // if nil, all entities run on this node
	Nodes     Nodes     // nil if there are no other nodes
	// EveryState is passed to entity.Config.
	EveryState func() bool
	// Kept is passed to entity.Config.
	Kept func(kind string) entity.Kept
	// Migrations is passed to entity.Config.
	Migrations func() entity.Migrations
	// IDs is the prefix of generated command IDs. No other process may ever use the same prefix.
	IDs string
}

func (g *Gateway) openEntities(o *EntityOptions) {
	if o == nil {
		return
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	g.placement, g.nodes, g.ids.prefix = o.Placement, o.Nodes, o.IDs
	g.entityLog = &entityLog{Router: g.log, g: g}
	c := entity.Config{
		Limits: *g.limits, Logger: o.Logger, Listener: o.Listener, IDs: o.IDs + "c", EveryState: o.EveryState, Kept: o.Kept, Migrations: o.Migrations,
	}
	if g.clustered() {
		c.Elsewhere, c.Redispatch = g.servedRemotely, g.redispatch
	}
	g.entities = entity.Open(c, g.entityLog, g.clock)
}

// idGenerator generates globally unique IDs.
type idGenerator struct {
	prefix string
	n      atomic.Uint64
}

func (i *idGenerator) next() string { return i.prefix + "d-" + strconv.FormatUint(i.n.Add(1), 36) }

// DrainEntities asks handlers to detach once they have no command in flight. CloseEntities ends any that remain.
func (g *Gateway) DrainEntities() {
	if g.entities != nil {
		g.entities.Drain("node is shutting down")
	}
}

// CloseEntities ends all commands and detaches all handlers.
func (g *Gateway) CloseEntities() {
	if g.entities != nil {
		g.entities.Close()
	}
}

// EntityStats returns statistics about the entities in memory.
func (g *Gateway) EntityStats() entity.Stats {
	if g.entities == nil {
		return entity.Stats{}
	}
	return g.entities.Stats()
}

func errNoEntities() error {
	return errs.New(errs.Unsupported, "entities are not available on this node")
}

// Execute submits one caller's commands in order. Each call's Done is called once with the result. For accepted calls,
// it is not called before Execute returns.
func (g *Gateway) Execute(caller Caller, calls []*entity.Call) {
	now := g.clock.Now()
	accepted := calls[:0:len(calls)]
	for _, c := range calls {
		c.Received = now
		if c.Deadline.IsZero() {
			c.Deadline = now.Add(DefaultTimeout)
		}
		if err := g.checkCall(caller, c); err != nil {
			c.Err = err
			c.Done(c)
			continue
		}
		accepted = append(accepted, c)
	}
	if len(accepted) > 0 {
		g.dispatch(accepted)
	}
}

// executeLocal passes commands to this node's dispatcher.
func (g *Gateway) executeLocal(calls []*entity.Call) {
	for _, c := range calls {
		if c.JSON {
			done := c.Done
			c.Done = func(c *entity.Call) {
				g.entities.InJSON(c)
				done(c)
			}
		}
	}
	g.entities.Execute(calls)
}

// checkCall authorizes and validates a command before it is dispatched.
func (g *Gateway) checkCall(caller Caller, c *entity.Call) error {
	if g.entities == nil {
		return errNoEntities()
	}
	if err := g.admitAppend(); err != nil {
		return err
	}
	if err := g.auth.Authorize(caller, authz.Execute, []byte(c.Kind)); err != nil {
		return err
	}
	if err := event.CheckTopic(c.Kind); err != nil {
		return errs.New(errs.Invalid, "kind: %w", err).With("field", "kind")
	}
	if err := event.CheckCommand(c.Key, c.Command, c.ID, &c.Payload, g.limits); err != nil {
		return err
	}
	if len(c.Aside) > g.limits.MetadataBytes {
		return errs.New(errs.TooLarge, "command attachment (forwarded request headers) has %d bytes, exceeding the metadata_bytes limit of %d", len(c.Aside), g.limits.MetadataBytes).With("limit", "metadata_bytes")
	}
	if len(c.Metadata) == 0 {
		return nil
	}
	return event.CheckMetadata(c.Metadata, g.limits)
}

// ExecuteOne executes one command and waits for its outcome. If the command is a duplicate whose stored outcome lacks
// the requested state, ExecuteOne computes the state.
func (g *Gateway) ExecuteOne(ctx context.Context, caller Caller, c *entity.Call) (entity.Outcome, error) {
	if g.entities == nil {
		return entity.Outcome{}, errNoEntities()
	}
	done := make(chan struct{})
	c.Done = func(*entity.Call) { close(done) }
	if d, ok := ctx.Deadline(); ok {
		c.Deadline = InnerDeadline(g.clock.Now(), d)
	}
	g.Execute(caller, []*entity.Call{c})
	select {
	case <-done:
	case <-ctx.Done():
		c.Cancel()
		return entity.Outcome{}, errs.New(errs.UnknownOutcome, "outcome of the command is unknown; retry with the same ID: %w", ctx.Err())
	}
	if c.Err != nil || !c.ReturnState || c.Outcome.State != nil {
		return c.Outcome, c.Err
	}
	if err := g.CompleteState(ctx, c); err != nil {
		return entity.Outcome{}, err
	}
	return c.Outcome, nil
}

// CompleteState computes the state for a call that requested it but whose outcome lacks it, which happens for
// duplicates. A command that deleted its entity has no resulting state.
func (g *Gateway) CompleteState(ctx context.Context, c *entity.Call) error {
	if c.Outcome.Revision == 0 {
		return nil
	}
	s, err := g.fold(ctx, &StateQuery{Kind: c.Kind, Key: c.Key, Revision: c.Outcome.Revision, JSON: c.JSON})
	if errs.CodeOf(err) == errs.Gone {
		return nil
	}
	if err != nil {
		return errs.New(errs.UnknownOutcome, "command was executed, but loading the resulting state failed; retry with the same ID: %w", err)
	}
	c.Outcome.State = s.State
	return nil
}

// Writes returns the state type and version written by the kind's newest handler on this node. The type is empty if it
// is unknown.
func (g *Gateway) Writes(kind string) (state string, version uint32) {
	if g.entities == nil {
		return "", 0
	}
	return g.entities.Writes(kind)
}

// Described returns the Protobuf message descriptions of a topic's events from the newest handler on this node.
func (g *Gateway) Described(topic string) []*gestav1.DescribedEvent {
	if g.entities == nil {
		return nil
	}
	return g.entities.Described(topic)
}

// StateInJSON returns a state as JSON. It succeeds if the state is already JSON, or is a Protobuf message that a
// handler on this node has described.
func (g *Gateway) StateInJSON(kind string, s *event.State) (*event.State, bool) {
	if g.entities == nil {
		return nil, false
	}
	return g.entities.StateInJSON(kind, s)
}

// StateQuery selects an entity's state after the event at Revision or, if Revision is 0, at the point At.
type StateQuery struct {
	Kind, Key string
	Revision  uint64
	At        event.Point
	// JSON and FromEvents have the same meaning as in entity.Call.
	JSON, FromEvents bool
}

// State returns an entity's current state, or its state at a revision or starting point.
func (g *Gateway) State(ctx context.Context, caller Caller, q *StateQuery) (o entity.Outcome, err error) {
	if g.entities == nil {
		return o, errNoEntities()
	}
	if err := g.admit(); err != nil {
		return o, err
	}
	if err := g.auth.Authorize(caller, authz.Read, []byte(q.Kind)); err != nil {
		return o, err
	}
	if err := g.checkNames(q.Kind, q.Key); err != nil {
		return o, err
	}
	at := *q
	switch {
	case q.FromEvents && q.Revision == 0 && q.At.Kind == event.End:
		h, _, err := g.log.Head(ctx, []byte(q.Kind), []byte(q.Key))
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
		if at.Revision, err = g.revisionAt(ctx, q.Kind, q.Key, q.At); err != nil {
			return o, err
		}
	}
	return g.fold(ctx, &at)
}

func (g *Gateway) checkNames(kind, key string) error {
	if err := event.CheckTopic(kind); err != nil {
		return errs.New(errs.Invalid, "kind: %w", err).With("field", "kind")
	}
	if key == "" {
		return errs.New(errs.Invalid, "key is required").With("field", "key")
	}
	return event.CheckKey(key, g.limits)
}

// fold asks the entity's owner for the state at q.Revision, or the latest state if that is 0. If the entity moves in
// the meantime, fold retries on the new owner.
func (g *Gateway) fold(ctx context.Context, q *StateQuery) (o entity.Outcome, err error) {
	for {
		if local, node := g.owner(q.Kind, q.Key); local {
			o, err = g.foldLocal(ctx, q)
		} else {
			o, err = g.remoteState(ctx, node, q)
		}
		if err == nil || errs.As(err).Details["reason"] != entity.Moved {
			return o, err
		}
		select {
		case <-time.After(forwardRetryInterval):
		case <-ctx.Done():
			return o, err
		}
	}
}

func (g *Gateway) foldLocal(ctx context.Context, q *StateQuery) (entity.Outcome, error) {
	done, now := make(chan struct{}), g.clock.Now()
	c := &entity.Call{Kind: q.Kind, Key: q.Key, JSON: q.JSON, FromEvents: q.FromEvents, Received: now, Deadline: now.Add(DefaultTimeout), Done: func(*entity.Call) { close(done) }}
	if d, ok := ctx.Deadline(); ok {
		c.Deadline = InnerDeadline(now, d)
	}
	if q.Revision > 0 {
		g.entities.Fold(c, q.Revision)
	} else {
		g.entities.Execute([]*entity.Call{c})
	}
	select {
	case <-done:
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.Canceled) {
			return entity.Outcome{}, errs.New(errs.Unavailable, "request canceled: %w", ctx.Err())
		}
		<-done // completes soon after the deadline, with the cause of the delay
	}
	if c.JSON {
		g.entities.InJSON(c)
	}
	if errs.CodeOf(c.Err) == errs.UnknownOutcome { // a state query writes nothing
		c.Err = errs.New(errs.Unavailable, "timed out waiting for the handler to compute the state; retry")
	}
	return c.Outcome, c.Err
}

// revisionAt returns the revision of an entity's last event at or before a point.
func (g *Gateway) revisionAt(ctx context.Context, kind, key string, at event.Point) (uint64, error) {
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(kind), Key: []byte(key), From: at, Backwards: true, Limit: 1}
	r, err := g.log.Read(ctx, spec)
	if err != nil {
		return 0, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		if errors.Is(err, io.EOF) {
			return g.revisionBeforeOldest(ctx, kind, key)
		}
		if err != nil {
			return 0, err
		}
		for _, e := range b.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(e, &v); err != nil {
				return 0, err
			}
			return v.Revision, nil
		}
	}
}

// revisionBeforeOldest returns the revision that precedes an entity's oldest retained event, so that a query for an
// earlier point is answered from whatever is still known. If there is no such revision, the entity had no events at
// that point.
func (g *Gateway) revisionBeforeOldest(ctx context.Context, kind, key string) (uint64, error) {
	r, err := g.log.Read(ctx, event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(kind), Key: []byte(key), Limit: 1})
	if err != nil {
		return 0, err
	}
	defer r.Close()
	b, err := r.Next(ctx)
	for ; err == nil && len(b.Events) == 0; b, err = r.Next(ctx) {
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	var v eventwire.View
	if err == nil {
		err = eventwire.ViewRecorded(b.Events[0], &v)
	}
	if err != nil || v.Revision <= 1 {
		return 0, errs.New(errs.NotFound, "entity %s/%s had no events at that point", kind, key)
	}
	return v.Revision - 1, nil
}

func (g *Gateway) attach(ctx context.Context, hello *entity.Hello, h entity.Handler) (*entity.Attached, error) {
	if err := g.checkService(ctx, hello); err != nil {
		return nil, err
	}
	return g.entities.Attach(ctx, hello, h)
}

// Attach registers a handler for the kinds in hello. The handler is detached when ctx ends or when the caller loses its
// Serve permission.
func (g *Gateway) Attach(ctx context.Context, caller Caller, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error) {
	if g.entities == nil {
		return nil, nil, errNoEntities()
	}
	if err := g.admit(); err != nil {
		return nil, nil, err
	}
	read, err := entity.ReadHello(hello, g.limits)
	if err != nil {
		return nil, nil, err
	}
	grants, err := g.grantKinds(caller, read.Kinds)
	if err != nil {
		return nil, nil, err
	}
	a, err := g.attach(ctx, read, h)
	if err != nil {
		releaseAll(grants)
		return nil, nil, err
	}
	if caller.Identity == nil || caller.Identity.Server { // this caller's permission cannot be revoked
		releaseAll(grants)
	} else {
		go g.watchGrants(ctx, caller, grants, a, h)
	}
	l := g.limits
	return a, &gestav1.Welcome{
		Protocol: entity.Protocol, NodeId: g.identity.NodeID, ClusterId: g.identity.ClusterID, ServerVersion: g.identity.Version, Process: a.Name,
		Limits: &gestav1.HandlerLimits{EventBytes: uint64(l.EventBytes), CommitBytes: uint64(l.CommitBytes), CommitEvents: uint32(l.CommitEvents), StateBytes: uint64(l.StateBytes), ReplyBytes: uint64(l.ReplyBytes)},
	}, nil
}
