package entity

import (
	"log/slog"
	"time"

	"github.com/gesta-db/gesta/internal/limits"
)

// Config configures a Core.
type Config struct {
	Limits   limits.Limits
	Logger   *slog.Logger
	Listener *Listener
	// IDs is the prefix of generated command IDs. It must be unique to this core.
	IDs string
	// Elsewhere reports whether another node has a handler for a kind, so that commands need not wait for one here. It
	// is nil on a single node.
	Elsewhere func(kind string) bool
	// EveryState reports whether commits may store a snapshot for each of their events. nil means false.
	EveryState func() bool
	// Migrations returns the current schema migrations. It may be nil.
	Migrations func() Migrations
	// Kept returns the compaction policy of a kind's topic. If it is nil, topics retain all events.
	Kept func(kind string) Kept
	// Redispatch takes over a call whose entity now runs on another node. If it is nil or returns false, the caller
	// gets the error.
	Redispatch func(*Call) bool
}

// Moved is the value of the error detail "reason" when a call must be sent to another node.
const Moved = "moved"

// Losses is the error detail that holds the number of handler processes that a command has crashed.
const Losses = "losses"

// Limits and timings of the core.
const (
	// handlerWaitTimeout is how long a command waits for a handler of its kind. It is long enough for a restart.
	handlerWaitTimeout = 5 * time.Second
	// maxTaskCommands and maxTaskBytes limit the commands of one task. Larger batches would only add latency.
	maxTaskCommands = 64
	maxTaskBytes    = 256 * limits.KiB
	// maxPartBytes is the amount of an entity's history that is read and sent at once.
	maxPartBytes = limits.MiB
	// maxConflictRetries is how often a command is decided again because of concurrent writes to its stream.
	maxConflictRetries = 16
	// maxMissingSessions is how many consecutive times a handler may report that it lacks an entity's session.
	maxMissingSessions = 3
	// maxLateEvictions limits the sessions that are tracked for eviction after a timeout. Beyond it, the handler keeps
	// them.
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
	// TickInterval is how often Tick must be called.
	TickInterval  = 100 * time.Millisecond
	maxRetryDelay = time.Minute // longest delay that a handler can request
)

// env is the context that all components of a Core share: the configuration, the current time and the ID sequence.
type env struct {
	cfg    Config
	now    time.Time // set by Core.At
	lastID uint64
}

func (e *env) newID() uint64 {
	e.lastID++
	return e.lastID
}
