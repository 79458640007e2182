package entity

import (
	"context"
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/localcache"
	"github.com/gesta-db/gesta/internal/event"
)

// Config configures a Core.
type Config struct {
	Limits   limits.Limits // size limits for decisions, and the memory budget for entities
	Logger   *slog.Logger
	Listener *Listener // may be nil
	// IDPrefix is the prefix of the IDs that are generated for commands without one. It must be unique to this core.
	IDPrefix string
	// ServedRemotely reports whether another node has a handler for a kind, so that commands need not wait for one
	// here. It is nil on a single node.
	ServedRemotely func(kind string) bool
	// TopicCreated returns when a kind's topic was created. It may be nil.
	TopicCreated func(kind string) time.Time
	// Cache stores the event versions of each topic. If it is nil, topics are scanned only while a check waits.
	Cache *localcache.Cache
	// PeerVersions returns the results of Dispatcher.SavedVersions on the other nodes that respond. It may be nil.
	PeerVersions func(ctx context.Context, kind string) []SavedVersions
	// Refold makes an edit of a fold take effect when its handler attaches, for development on a single node. Snapshots are
	// ignored where the history is complete, and each handler takes over its kinds, even if it cannot read all events.
	Refold bool
	// FoldChecker requires Refold. If it is nil, every handler counts as an edit.
	FoldChecker *FoldChecker
	// Descriptors describes the Protobuf messages that handlers do not. It may be nil.
	Descriptors Descriptors
	// Migrations returns the current schema migrations. It may be nil.
	Migrations func() Migrations
	// Compaction returns the compaction policy of a kind's topic. If it is nil, topics retain all events.
	Compaction func(kind string) Compaction
	// Constraints returns the current unique constraints of a kind, or nil if it has none. It may be nil.
	Constraints func(kind string) Constraints
	// Resources may be nil.
	Resources ResourceChecker
	// PendingCommands returns the sorted names of a kind's commands for which wanted returns true, and that pending timers
	// or actions use. It may take a long time, and may be nil.
	PendingCommands func(ctx context.Context, kind string, wanted func(command string) bool) ([]string, error)
	// PendingFields may be nil.
	PendingFields FieldSearch
	// SampleEvents returns a bounded sample of the events in a kind's topic. If it is nil, states are not audited.
	SampleEvents func(ctx context.Context, kind string) ([]EntityRevision, error)
	// Redispatch forwards a call that failed with ReasonMoved to the node that now serves its entity, and reports
	// whether it did. If it is nil or returns false, the caller gets the error.
	Redispatch func(*Call) bool
	// Owner reports whether this node runs an entity and, if not, which node does, provided that all builds fit
	// equally and no process has a secondary attachment. It is nil on a single node.
	Owner func(kind, key string) (local bool, node uint64)
	// Shards lets entities run on their shard's leader. If it is nil, no handler is invited to other nodes.
	Shards Shards
	// SendToPeer sends a request without blocking. For a Call, it calls decided once the result is set, at the latest
	// soon after the deadline. It is required with Owner.
	SendToPeer func(q PeerRequest, decided func(*Call))
}

// FieldSearch returns a field for each wanted command of a kind for which dropped finds one in the payload of a pending
// timer or action. It may take a long time.
type FieldSearch func(
	ctx context.Context, kind string, wanted func(command string) bool, dropped func(command string, p *event.Payload) string,
) (byCommand map[string]string, err error)

// ReasonMoved is the value of the error detail "reason" when another node has a handler that fits a call better than any
// on this node. The call was not executed, and the gateway routes it again.
const ReasonMoved = "moved"

// ReasonHandlerLost is the value of the error detail "reason" for a command that is delayed after crashes which may have
// had another cause. The command was not executed, and the error must not count against it.
const ReasonHandlerLost = "handler_lost"

// CrashesDetail is the name of the error detail that holds the number of handler processes that a command has crashed.
const CrashesDetail = "losses"

// Limits and timings of the core.
const (
	// handlerWaitTimeout is how long a command waits for a handler of its kind to attach. It is long enough for a
	// restart.
	handlerWaitTimeout = 5 * time.Second
	// maxTaskCommands and maxTaskBytes limit the commands of one task. Larger batches would only add latency.
	maxTaskCommands = 64
	maxTaskBytes    = 256 * limits.KiB
	// maxPartBytes is the amount of an entity's history that is read and sent to a handler at once.
	maxPartBytes = limits.MiB
	// maxConflictRetries is how often a command is decided again because of concurrent writes to its stream.
	maxConflictRetries = 16
	// maxMissingSessions is how many consecutive times a handler may report that it lacks an entity's session.
	maxMissingSessions = 3
	// maxLateEvictions limits Attachment.lateEvictions. The sessions of further timed-out tasks are never evicted from
	// the handler.
	maxLateEvictions = 4096
	// maxLogLines is the number of fault messages that are logged per kind in each logWindow.
	maxLogLines = 10
	logWindow   = 10 * time.Second
	// A circuit breaker opens after breakerThreshold consecutive failures, for between minBreakerBackoff and
	// maxBreakerBackoff.
	breakerThreshold  = 16
	minBreakerBackoff = time.Second
	maxBreakerBackoff = 30 * time.Second
	// entityBytes is the estimated size of an entity, excluding its key and state.
	entityBytes = 640
	// TickInterval is how often Core.Tick must be called.
	TickInterval  = 100 * time.Millisecond
	maxRetryDelay = time.Minute // longest delay that a handler can request
)

// env is the context that all components of a Core share: the configuration, the current time, the ID sequence and the
// handlers of the cluster.
type env struct {
	cfg    Config
	now    time.Time // set by Core.At
	lastID uint64    // the ID that newID returned last

	directory *directory
}

// newID returns a number that is unique within the core. It identifies a task, session, attachment, failure streak or
// generated command ID.
func (e *env) newID() uint64 {
	e.lastID++
	return e.lastID
}
