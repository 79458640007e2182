package source

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// Connector provides access to the upstream system of one source.
type Connector interface {
	// Open starts a feed at the given checkpoint, or from the beginning if at is empty. It returns a *GapError if the
	// upstream system cannot resume from the checkpoint, and a *StopError if an operator must intervene. Any other
	// error is considered transient and is retried.
	Open(ctx context.Context, at Checkpoint) (Feed, error)
	// Remove drops the objects that Open created upstream. It is retried until it succeeds.
	Remove(ctx context.Context, at Checkpoint) error
}

// Factory creates the Connector for a source on one shard. It does not contact the upstream system, so an error means
// an invalid definition or a missing secret. A connector that can verify the upstream system when the source is applied
// also implements Checker.
type Factory func(at Environment, s *resource.Source) (Connector, error)

// Environment describes where a source runs, which is on a shard's leader for one term, and the services available to
// it.
type Environment struct {
	// ID identifies the source permanently, including upstream. It has at most 63 bytes from a-z, 0-9 and _.
	ID string
	// Name is the source's user-visible name, for messages.
	Name  string
	Shard uint32
	// Cluster is the ID that this cluster was bootstrapped with.
	Cluster string
	// From is a position token that records where a derived topic started in each shard that existed at the time.
	From string
	// Scopes lists the inputs of a derived topic whose selection has been widened. If it is nil, there is a single
	// scope that started at From.
	Scopes []resource.Scope
	// OwnsStream reports whether a stream belongs to this shard. A source whose topic spans several shards has a worker
	// on each, and each worker ingests only its own streams.
	OwnsStream func(topic, key string) bool
	// Written lists the streams that the source has written on this shard. It is nil when the source is only being
	// checked.
	Written StreamLister
	// Definitions returns the latest definition of each table in the source's topics, and possibly others. It is nil
	// when the source is only being checked.
	Definitions func(ctx context.Context) ([]*tabledef.Table, error)
	// DefinitionsSuffice reports whether a topic's readers can follow a rename or a new column's default
	// from the table's definition alone, so that no snapshot is needed. If it is nil, they cannot.
	DefinitionsSuffice func(topic string) bool
	// BackedUp returns the offset of the source's newest checkpoint in the log, and the offset up to which a backup
	// contains the log. It is nil when the source is only being checked.
	BackedUp func() (checkpoint, backedUp uint64, err error)
	// Validate checks an event produced by the source against the registered schemas. It is nil if there is no
	// registry.
	Validate func(topic, typ string, version uint32, contentType string, data []byte) error
	// Encode converts a JSON payload to Protobuf if the event's schema describes a Protobuf message. It is nil if there
	// is no registry.
	Encode func(topic, typ string, version uint32, contentType string, data []byte) (string, []byte)
	// JSON converts a payload in another format to JSON for use in expressions. It is nil if there is no registry.
	JSON func(*eventwire.View) []byte
	// SchemaView migrates this cluster's events as they are read, at the same resource version as the source's
	// definition. If it is nil, events are read as stored.
	SchemaView event.SchemaView
	// Limits are the limits of a commit. A larger transaction must be split into several batches.
	Limits *limits.Limits
	// Backing is set if the source is the implicit source of a Kafka-backed topic. Every Kafka record then becomes an
	// event, regardless of its producer.
	Backing *resource.KafkaTopic
	// Logins holds the state of the node's logins. It may be nil.
	Logins *login.Registry
	// Resources is Options.Resources. It is nil when the source is only being checked.
	Resources func(kind string) ([]resource.Resource, uint64, <-chan struct{})
}

// Checker is implemented by a Connector that can verify its configuration against the upstream system.
type Checker interface {
	// Check inspects the upstream system without modifying it. The notes are warnings for the operator that do not
	// prevent the source from working.
	Check(ctx context.Context) (notes []string, err error)
}

// TableReader is implemented by a Connector that captures database tables. It needs no open feed.
type TableReader interface {
	// ReadTables connects to the database in order to compare its tables with a copy.
	ReadTables(ctx context.Context) (tabledef.SourceReader, error)
}

// RetentionReporter is implemented by a Connector that can report, even without an open feed, how many bytes the
// upstream system last retained for the source.
type RetentionReporter interface {
	RetainedBytes() uint64
	// RetentionWarnings describes the limits that the retained data is approaching, and what exceeding them loses.
	RetentionWarnings() []string
	// MeasureRetention updates the results of the other methods. It does not modify the upstream system.
	MeasureRetention(ctx context.Context, at Checkpoint) error
}

// Checkpoint is a source's checkpoint: a JSON object whose members are defined by the Connector. It is stored in a
// stream of a system topic, with one event per update. A database connector keeps its position in the member "at".
type Checkpoint []byte

// After a gap, or at an operator's request, one of these patches is merged into the checkpoint and Open is called
// again. The connector's first batch removes the member.
const (
	// Resync requests a new snapshot.
	Resync = `{"resume":"resync"}`
	// Accept continues with the current upstream history, because an operator has confirmed that nothing is missing.
	Accept = `{"resume":"accept"}`
	// ConfirmExclusions confirms exclude_columns for the current tables. It is a separate member, so that it neither
	// implies nor replaces Resync or Accept.
	ConfirmExclusions = `{"confirm_exclusions":true}`
)

// Feed is an open connection that returns upstream changes in order.
type Feed interface {
	// Next blocks until the next batch is available. It is never called concurrently. The returned batch must remain
	// valid after later calls.
	Next(ctx context.Context) (Batch, error)
	// Confirm reports that all batches up to the given number are committed. Only then may the upstream system discard
	// them. Confirm must not block.
	Confirm(number uint64)
	// Status returns the feed's progress. It may be called concurrently with the other methods.
	Status() FeedStatus
	// Close releases the feed's connections. It is called once, when no call to Next is in progress.
	Close()
}

// Batch is a group of events that is written as one commit.
type Batch struct {
	// Number starts at 1 and increases with every batch of a feed.
	Number uint64
	Events []Event
	// Tables lists the table definitions that precede the events in the commit. A batch with definitions is
	// ForceCheckpoint.
	Tables []*tabledef.Table
	// Patch is the checkpoint update, as a JSON merge patch (RFC 7396). It is written in the same commit as the events.
	Patch json.RawMessage
	// ForceCheckpoint forces the checkpoint to be written even if there are no events, because the upstream system is
	// waiting for a confirmation. Otherwise, a batch without events advances the checkpoint only in memory until the
	// next write.
	ForceCheckpoint bool
	// Reread is set at the end of a snapshot of a table that already had rows in the log.
	Reread *Reread
	// Marks lists the marks that the batch passes, for a Kafka-backed topic. A batch with marks is ForceCheckpoint.
	Marks []Mark
	// NotBefore is the recorded time of the newest input event of a derived topic; see event.Commit.NotBefore.
	NotBefore time.Time
}

// Mark is the end of a transaction in a Kafka partition. A writer that takes over from another leaves an aborted
// transaction in every partition, so all records of the previous writer precede its mark.
type Mark struct {
	Partition  int32
	ProducerID int64
	Epoch      int16
	Committed  bool
}

// Observer is notified of the commits of a Kafka-backed topic, in log order and from one goroutine. Its methods must
// not block.
type Observer interface {
	// Stopped is called when ingestion stops until an operator intervenes, and with nil when that condition ends.
	Stopped(reason error)
	// WriteErr returns the reason why appends to the topic are blocked, or nil.
	WriteErr() error
	// Resume restarts the topic's writer if a panic has stopped it. It may be called from any goroutine.
	Resume()
	// Attach attaches to the events of a commit the entity data, such as replies and snapshots, that this leader stored
	// for them. It skips the first stream, which holds the checkpoint.
	Attach(c *event.Commit)
	// Committed reports that a commit is in the log. Its events follow the first stream. If the outcome is empty, their
	// revisions are unknown.
	Committed(c *event.Commit, o event.Outcome, marks []Mark)
}

// Event is an event that a connector wants to write.
type Event struct {
	Topic, Key string
	// ID is the upstream event ID. If it is empty, an ID is generated.
	ID string
	// Source is the event's source attribute. It defaults to the source's name, except on a Kafka-backed topic.
	Source string
	// Type is the event type. gesta.deleted deletes the stream, and a later event recreates it.
	Type          string
	SchemaVersion uint32
	ReadAhead     bool   // the row may have values of a later transaction; see coverage.ReadAhead
	ContentType   string // defaults to application/json
	Data          []byte
	Time          time.Time // upstream time of the change, or zero if unknown
	Metadata      map[string]string
	ExtraMetadata []Pair // additional metadata; a slice is much smaller than a map
	Tags          []string
	// Revision is the stream's expected revision, or 0 for any. It guards deletions that are inferred from a snapshot.
	Revision uint64
	// FormerKey is set on the second event of a key update, to the key of the first; see event.KeyLinks.
	FormerKey *string
	// ErasedInput marks a tombstone that also erases the stream's events. It names the topic in which the events that they
	// were derived from were erased.
	ErasedInput string
	// Shrink, if set, returns a smaller payload that describes the same change, or nil. It is called with Data if the
	// event would otherwise be refused.
	Shrink func(data []byte) []byte
	// Table is the shape of a row's table, from which package cdc derives Batch.Tables. It is not written.
	Table *tabledef.Table
}

// Pair is a metadata entry.
type Pair = event.Pair

// GapError is the error for a checkpoint from which the upstream system cannot resume, because changes are missing or
// its history has diverged.
type GapError struct {
	// Message describes the missing changes and the remedy.
	Message string
	// Resyncable reports whether a resync repairs the gap.
	Resyncable bool
	// NamesCommand reports whether Message names the command that continues the source. If not, the status adds it.
	NamesCommand bool
}

func (g *GapError) Error() string { return g.Message }

// StopError is an error that persists until an operator fixes the upstream system or changes the source's definition.
// The source still retries periodically.
type StopError struct {
	Message string
	// LoginRejected is set if package login schedules the next attempt, so that the source need not back off.
	LoginRejected bool
}

func (s *StopError) Error() string { return s.Message }

// NeedsOperator reports whether err is a *GapError or a *StopError.
func NeedsOperator(err error) bool {
	return errors.As(err, new(*GapError)) || errors.As(err, new(*StopError))
}

// FeedStatus describes a feed's progress in the upstream system.
type FeedStatus struct {
	Phase string // "reading" during a snapshot, otherwise "streaming"
	// Read and Total count rows during a snapshot. Total is an estimate, or 0 if none is available.
	Read, Total uint64
	// Tables lists the tables whose snapshot is running or pending, and those that this feed has completed.
	Tables []TableProgress
	// Position is the source position in the upstream system's notation. LagBytes and Lag measure how far it is behind.
	Position string
	LagBytes uint64
	Lag      time.Duration
	// CaughtUpAt is the time at which the feed caught up. Earlier changes are backlog and do not count as lag. It is
	// zero if the feed has not caught up or cannot determine the time.
	CaughtUpAt time.Time
	// RetainedBytes is the number of bytes that the upstream system retains only for this source.
	RetainedBytes uint64
	// Warnings lists problems that an operator should know about but that do not stop the source.
	Warnings []string
	// Notes lists facts that the status shows with the warnings, but that need no action.
	Notes []string
	// Backlog reports that the upstream system is known to have changes that the feed has not read.
	Backlog bool
	// Err is an error that blocks a part of the feed, which retries by itself. It is nil if there is none.
	Err error
	// NextPoll is when the feed next expects a response from the upstream system, even without changes. It is zero if
	// the feed does not poll.
	NextPoll time.Time
}

// pollTimeout is how long the response to a poll may take before the feed's measurements are out of date.
const pollTimeout = 5 * time.Second

// isOverdue reports whether the upstream system has failed to respond to a poll.
func (f *FeedStatus) isOverdue() bool {
	return !f.NextPoll.IsZero() && time.Since(f.NextPoll) > pollTimeout
}

// TableProgress describes the snapshot of one table.
type TableProgress struct {
	Table string // schema.table
	// Started and Done are both false while the table waits for its turn.
	Started, Done bool
	// Read and Total count rows. Total is an estimate, or 0 if none is available.
	Read, Total uint64
}
