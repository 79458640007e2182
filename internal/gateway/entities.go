package gateway

import (
	"context"
	"log/slog"
	"time"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/statebatch"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/router"
)

// Placement maps entities to the nodes that run them.
type Placement interface {
	// EntityOwner reports whether this node runs the entity and, if not, which node does. It does not consider
	// builds or secondary attachments.
	EntityOwner(kind, key string) (local bool, node uint64)
	// Service returns the service that serves a kind in the cluster and its node, as far as this node knows. The
	// service is empty if there is none.
	Service(kind string) (service string, node uint64)
	// AllowsRecreate reports whether the kind's handlers allow deleted entities to be recreated.
	AllowsRecreate(kind string) bool
}

// EntityOptions configures entity support in a Gateway.
type EntityOptions struct {
	Logger    *slog.Logger // nil disables logging
	Listener  *entity.Listener
	Placement Placement // if nil, all entities run on this node
	Nodes     Nodes     // nil if there are no other nodes
	// OtherMembers returns the replica IDs of the other members by node ID. It may be nil if there are none.
	OtherMembers func() map[string]uint64
	// LivePeers describes the other nodes that accept work. If it is nil, routing ignores their builds.
	LivePeers func() []PeerHealth
	// Shards is entity.Config.Shards. It is required with LivePeers.
	Shards entity.Shards

	// The next five functions configure the dispatcher. See the fields of entity.Config with the same names.
	Constraints     func(kind string) entity.Constraints
	Compaction      func(kind string) entity.Compaction
	Migrations      func() entity.Migrations
	PendingCommands func(ctx context.Context, kind string, wanted func(command string) bool) ([]string, error)
	// Resources is passed to entity.Config.
	Resources     entity.ResourceChecker
	PendingFields entity.FieldSearch
	// Descriptors is entity.Config.Descriptors.
	Descriptors entity.Descriptors
	// Cache is entity.Config.Cache. Others provides entity.Config.PeerVersions, and may be nil.
	Cache  *localcache.Cache
	Others peer.Broadcaster
	// Refold and FoldChecker are passed to entity.Config.
	Refold      bool
	FoldChecker *entity.FoldChecker

	// EnableActions prepares the cluster to deliver actions to the given kinds. If it is nil, actions are not
	// supported.
	EnableActions func(ctx context.Context, kinds []string) error

	// ShardEnd returns the end of a shard's log, after a read barrier unless stale is set. Batches of states require it.
	ShardEnd func(ctx context.Context, shard uint32, stale bool) (statebatch.Mark, error)

	// CheckPast returns why the log does not cover an entity at a time, or "". If it is nil, no time is checked.
	CheckPast func(ctx context.Context, kind, key string, t time.Time) (warning string, err error)

	// ClockShift returns the value for entity.Call.ClockShift. It is nil without a test clock.
	ClockShift func() time.Duration

	// IDs is the prefix of generated command IDs. No other process may ever use the same prefix.
	IDs string
}

// entityService authorizes and validates the entity API: commands, state queries, deletions and the attachment of
// handlers. It is safe for concurrent use.
type entityService struct {
	dispatcher *entity.Dispatcher // runs this node's entities; nil if entities are disabled
	router     *entityRouter
	appender   *appender // writes tombstones
	log        *router.Router
	admission  *admission
	auth       Authorizer
	limits     *limits.Limits
	clock      clock.Clock
	identity   Identity

	checkPast func(ctx context.Context, kind, key string, t time.Time) (string, error) // may be nil

	starter BuildStarter // nil if this node cannot start builds

	enableActions func(ctx context.Context, kinds []string) error // may be nil
}

// DrainEntities asks handlers to detach once they have no command in flight. CloseEntities ends any that remain.
func (es *entityService) DrainEntities() {
	if es.dispatcher != nil {
		es.dispatcher.Drain("node is shutting down")
	}
}

// CloseEntities ends all commands and detaches all handlers.
func (es *entityService) CloseEntities() {
	if es.dispatcher != nil {
		es.dispatcher.Close()
	}
}

// EntityStats returns statistics about the entities in memory.
func (es *entityService) EntityStats() entity.Stats {
	if es.dispatcher == nil {
		return entity.Stats{}
	}
	return es.dispatcher.Stats()
}

// errNoEntities returns the error for an entity request to a gateway without Options.Entities.
func errNoEntities() error {
	return errs.New(errs.Unsupported, "entities are not available on this node, because it was started without an entity runtime")
}

// Execute submits one caller's commands in order. Each call's Done is called once with the result. For accepted calls,
// it is not called before Execute returns.
//
// A forwarded call has been authorized and validated by the node that received it, and always runs on this node.
func (es *entityService) Execute(caller Caller, calls []*entity.Call) {
	now, shift := es.clock.Now(), es.router.testClockOffset()
	accepted := calls[:0:len(calls)]
	for _, c := range calls {
		c.Received, c.ClockShift = now, shift
		if c.Deadline.IsZero() {
			c.Deadline = now.Add(DefaultTimeout)
		}
		if err := es.checkCall(caller, c); err != nil {
			c.Err = err
			c.Done(c)
			continue
		}
		accepted = append(accepted, c)
	}
	if len(accepted) > 0 {
		es.router.dispatchInOrder(accepted)
	}
}

// checkCall authorizes and validates a command before it is dispatched, and sets its caller.
func (es *entityService) checkCall(caller Caller, c *entity.Call) error {
	if es.dispatcher == nil {
		return errNoEntities()
	}
	if c.Forwarded {
		return nil
	}
	c.Caller = es.appender.eventCaller(&caller, c.Caller)
	if err := es.admission.admitAppend(); err != nil {
		return err
	}
	if err := es.auth.Authorize(caller, authz.Execute, []byte(c.Kind)); err != nil {
		return err
	}
	if err := checkKind(c.Kind); err != nil {
		return err
	}
	if err := event.CheckCommand(c.Key, c.Command, c.ID, &c.Payload, es.limits); err != nil {
		return err
	}
	if len(c.RequestContext) > es.limits.MetadataBytes {
		return errs.New(errs.TooLarge, "command attachment (forwarded request headers) has %d bytes, exceeding the metadata_bytes limit of %d", len(c.RequestContext), es.limits.MetadataBytes).With("limit", "metadata_bytes")
	}
	if len(c.Metadata) == 0 {
		return nil
	}
	return event.CheckMetadata(c.Metadata, es.limits)
}

// ExecuteOne executes a batch of one and waits for its outcome. If the command is a duplicate whose stored outcome lacks
// the requested state, ExecuteOne computes the state.
func (es *entityService) ExecuteOne(ctx context.Context, caller Caller, c *entity.Call) (entity.Outcome, error) {
	if es.dispatcher == nil {
		return entity.Outcome{}, errNoEntities()
	}
	done := make(chan struct{})
	c.Done = func(*entity.Call) { close(done) }
	if d, ok := ctx.Deadline(); ok {
		c.Deadline = InnerDeadline(es.clock.Now(), d)
	}
	es.Execute(caller, []*entity.Call{c})
	select {
	case <-done:
	case <-ctx.Done():
		c.Cancel()
		return entity.Outcome{}, errs.New(errs.UnknownOutcome, "outcome of the command is unknown; retry with the same ID: %w", ctx.Err())
	}
	if c.Err != nil || !c.ReturnState || c.Outcome.State != nil {
		return c.Outcome, c.Err
	}
	if err := es.CompleteState(ctx, c); err != nil {
		return entity.Outcome{}, err
	}
	return c.Outcome, nil
}

// ExecuteForPeer executes a forwarded command as a batch of one. It calls done once, and does not retain body.
func (es *entityService) ExecuteForPeer(body []byte, deadline time.Time, done func(response []byte, err error)) {
	if es.dispatcher == nil {
		done(nil, errNoEntities())
		return
	}
	c, err := decodeForwarded(body)
	if err != nil {
		done(nil, err)
		return
	}
	c.Deadline = deadline
	c.Done = func(c *entity.Call) {
		response, err := proto.Marshal(replyOf(c))
		if err != nil {
			err = errs.New(errs.UnknownOutcome, "cannot encode result of forwarded command: %w", err)
		}
		done(response, err)
	}
	es.Execute(Caller{}, []*entity.Call{c})
}

// CompleteState computes the state for a call that requested it but whose outcome lacks it, which happens for
// duplicates. A command that deleted its entity has no resulting state.
func (es *entityService) CompleteState(ctx context.Context, c *entity.Call) error {
	if c.Outcome.Revision == 0 {
		return nil
	}
	s, err := es.router.fold(ctx, &StateQuery{
		Kind: c.Kind, Key: c.Key, Revision: c.Outcome.Revision, JSON: c.AsJSON, StateVersion: c.StateVersion,
	})
	if errs.CodeOf(err) == errs.Gone {
		return nil
	}
	if err != nil {
		return errs.New(errs.UnknownOutcome, "command was executed, but loading the resulting state failed; retry with the same ID: %w", err)
	}
	c.Outcome.State = s.State
	return nil
}

// DescribedEvents returns the Protobuf message descriptions of a topic's events from the newest handler on this node.
func (es *entityService) DescribedEvents(topic string) []*gestav1.DescribedEvent {
	if es.dispatcher == nil {
		return nil
	}
	return es.dispatcher.DescribedEvents(topic)
}

// StateAsJSON returns a state as JSON. It succeeds if the state is already JSON, or is a Protobuf message for
// which this node has descriptors.
func (es *entityService) StateAsJSON(kind string, s *event.State, forExpressions bool) (*event.State, bool) {
	if es.dispatcher == nil {
		return nil, false
	}
	return es.dispatcher.StateAsJSON(kind, s, forExpressions)
}

// checkKind validates the name of an entity kind.
func checkKind(kind string) error {
	if err := event.CheckTopic(kind); err != nil {
		return errs.New(errs.Invalid, "kind: %w", err).With("field", "kind")
	}
	return nil
}

// checkNames validates the kind and key of an entity.
func (es *entityService) checkNames(kind, key string) error {
	if err := checkKind(kind); err != nil {
		return err
	}
	if key == "" {
		return errs.New(errs.Invalid, "key is required to identify the entity").With("field", "key")
	}
	return event.CheckKey(key, es.limits)
}
