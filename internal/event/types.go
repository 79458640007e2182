package event

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
)

// Commit is the atomic unit of writing: events for one or more streams of a shard, which are accepted or rejected
// together. Its slices alias memory that it owns and must not be modified after it is built.
type Commit struct {
	// Streams lists the appends in request order. No stream occurs twice.
	Streams []Append
	// Guards lists conditions on other streams. They have no events.
	Guards []Append
	// Conditions lists conditions on the events of whole topics. They are not stored.
	Conditions []Condition
	// Transaction is set if the commit stores the decisions of a transaction. CommandID and Request then identify the
	// transaction, and Streams may be empty, in which case the commit is validated but writes nothing.
	Transaction *Transaction
	// CommandID is the optional idempotency key of the whole request. It is scoped to the first stream.
	CommandID []byte
	// Request, if set, is the digest of the command that caused the commit, and Digest returns it. Two entity commands
	// are the same if their requests are, regardless of the events that were decided.
	Request *[32]byte
	// Reply is the response to the command, or nil. It is stored for duplicates and requires a CommandID.
	Reply *Payload
	// Caller is stored with the events that the leader's AuditPolicy selects. It is not part of the digest.
	Caller Caller
	// RecreateTopics lists the topics in which the commit may recreate deleted streams, because the entity kind allows
	// it or the commit copies such streams.
	RecreateTopics [][]byte
	// AlreadyStored skips the check for duplicate event IDs. It is set for events that are already stored in another
	// system, and for those whose IDs were just generated. Expectations are still checked.
	AlreadyStored bool
	// FreesSpace means that the commit makes events deletable, so it is accepted even when the disk is too full for
	// other commits.
	FreesSpace bool
	// NoCreate rejects the commit if a topic does not exist yet.
	NoCreate bool
	// NotBefore is the recorded time of the event that caused the commit, in Unix nanoseconds, or 0. The commit is not
	// recorded earlier even if this shard's clock is behind, so that a restore to a time never includes an effect
	// without its cause. It reaches another node only as part of a Receipt.
	NotBefore int64
	// Bytes is the total size of the canonical events, reply, snapshots and conditions. It counts toward queue and
	// batch limits.
	Bytes int
}

// ImportsHistory reports whether the commit uses a feature of imported histories: a stream that starts above revision
// 1, or a snapshot after every event. All cluster members must support these before the commit is written.
func (c *Commit) ImportsHistory() bool {
	return slices.ContainsFunc(c.Streams, func(s Append) bool { return s.FirstRevision > 0 || len(s.EarlierStates) > 0 })
}

// NumChecked returns the number of streams that the commit writes or guards.
func (c *Commit) NumChecked() int { return len(c.Streams) + len(c.Guards) }

// Checked returns the i-th stream that the commit writes or guards. The guards come last.
func (c *Commit) Checked(i int) *Append {
	if i < len(c.Streams) {
		return &c.Streams[i]
	}
	return &c.Guards[i-len(c.Streams)]
}

// stateOverhead is the size of a snapshot record beyond its data and names.
const stateOverhead = 64

// EarlierStatesBytes returns the size of EarlierStates in the log, where each includes the stream's topic and key.
func (a *Append) EarlierStatesBytes() (size int) {
	names := len(a.Topic) + len(a.Key)
	for i := range a.EarlierStates {
		s := &a.EarlierStates[i]
		size += names + len(s.Type) + len(s.ContentType) + len(s.Data) + stateOverhead
	}
	return size
}

// Payload is opaque user data. State is an entity's state as serialized by its handler.
type (
	Payload = handling.Payload
	State   = handling.State
)

// Append is the part of a commit for one stream.
type Append struct {
	Topic, Key []byte
	Expect     Expect
	// ExpectedID, if not nil, is the ID that the event at the expected revision must have. It is set when a decision
	// depends on that exact event, because an event from another writer would also satisfy the revision.
	ExpectedID []byte
	// FirstRevision is the revision of the first event if the stream starts above revision 1, in which case Expect is
	// None. If it is 0, the events continue the stream.
	FirstRevision uint64
	Events        []Prepared
	Decisions     []DecisionData // decision data for each event, in event order, if the commit has AlreadyStored set
	// State is the snapshot of the stream after the last event, or nil.
	State *State
	// EarlierStates is either empty or holds a snapshot after each event except the last, in order. It requires State.
	EarlierStates []State
	// Claims, if not nil, replaces the unique values of the stream's entity. On a guard, it records values that the entity
	// already has, so it is accepted even if they are duplicates. A commit may consist of such guards alone.
	Claims *Claims
}

// DecisionData is the command ID, reply and snapshot that belong to a decision's single event on a Kafka-backed topic.
// They are stored when the event is read back from Kafka.
type DecisionData struct {
	// EventIndex is the event's index in its Append.
	EventIndex int
	// CommandID, Digest and Reply come from the original commit.
	CommandID []byte
	Digest    [32]byte
	Reply     *Payload
	// State, if not nil, is the snapshot after the event. It is valid only if the event gets revision Revision.
	// Otherwise the decision was based on another state, and the snapshot is dropped.
	State    *State
	Revision uint64
}

// Size returns its approximate size in a log entry.
func (b *DecisionData) Size() int {
	n := len(b.CommandID)
	if b.Reply != nil {
		n += len(b.Reply.Data)
	}
	if b.State != nil {
		n += len(b.State.Data)
	}
	return n
}

// Prepared is a validated event in canonical encoding. These bytes are stored and returned to readers.
type Prepared struct {
	// ID and Type alias Bytes.
	ID, Type []byte
	// Bytes is the deterministic protobuf encoding of gesta.v1.Event.
	Bytes []byte
}

// ExpectKind is the kind of condition that an append places on its stream.
type ExpectKind uint8

// The kinds of condition. The zero value is Any.
const (
	// Any accepts every state of the stream.
	Any ExpectKind = iota
	// None requires a stream without events.
	None
	// Exists requires a stream with at least one event.
	Exists
	// Exact requires the newest revision to be Expect.Revision. Revision 0 is equivalent to None.
	Exact
)

// Expect is a condition on a stream's newest revision.
type Expect struct {
	Kind     ExpectKind
	Revision uint64
}

// ToProto converts the condition to a gesta.v1.Expectation.
func (e Expect) ToProto() wire.Expectation {
	switch e.Kind {
	case None:
		return wire.Expectation{State: gestav1.StreamState_STREAM_STATE_NONE}
	case Exists:
		return wire.Expectation{State: gestav1.StreamState_STREAM_STATE_EXISTS}
	}
	return wire.Expectation{Exact: e.Kind == Exact, Revision: e.Revision}
}

// Met reports whether a stream at revision actual satisfies the condition.
func (e Expect) Met(actual uint64) bool {
	switch e.Kind {
	case None:
		return actual == 0
	case Exists:
		return actual > 0
	case Exact:
		return actual == e.Revision
	default:
		return true
	}
}

// StreamOutcome holds the revisions and offsets that a commit's events received in one stream.
type StreamOutcome = wire.StreamOutcome

// Outcome is the result of a successful commit.
type Outcome struct {
	// Streams has one element per stream of the commit, in the same order.
	Streams []StreamOutcome
	// Position is the position of the commit's last event.
	Position position.Position
	// Duplicate is set if the commit or its events were duplicates. The outcome is then that of the original write.
	Duplicate bool
	// Reply is the original reply if the command ID was a duplicate. For a transaction, it is always set, and its data
	// is the input of DecodeResults.
	Reply *Payload
	// Interleaved is set if the stream did not meet the expectation because of an interleaved write to a Kafka-backed
	// topic. The commit was written anyway.
	Interleaved bool
}

// Call is a commit that is in flight in a shard.
type Call struct {
	Commit *Commit
	// Deadline is when the caller stops waiting. The zero time means never.
	Deadline time.Time
	// Done is called exactly once, from the shard's goroutine, when Outcome or Err is set. It must not block.
	Done    func(*Call)
	Outcome Outcome
	Err     error
	// FencingToken, if not nil, must still be valid when the commit is validated. Otherwise nothing is written and Err
	// is errs.NoLeader.
	FencingToken *FencingToken
	// DryRun validates the commit without writing it. If it would be accepted, Outcome and Err stay empty. The events
	// are then written to another system first and may arrive later than expected, so duplicates are detected for as
	// long as the index has their IDs.
	DryRun bool
	// User is for the submitter's own use.
	User any
	// Shard is for the shard's own use while the call is in flight.
	Shard any
}

// FencingToken is a fencing token for a worker that runs on a shard's leader. It is valid for at most the leader's
// term.
type FencingToken struct {
	Term    uint64
	revoked atomic.Bool
}

// Revoke invalidates the token before the term ends.
func (t *FencingToken) Revoke() { t.revoked.Store(true) }

// ValidIn reports whether the token is valid in the given term.
func (t *FencingToken) ValidIn(term uint64) bool { return t.Term == term && !t.revoked.Load() }

// Head identifies the last event of a stream. It is zero for a stream without events.
type Head struct {
	Revision, Offset uint64
	// Time is the event's recorded time in Unix nanoseconds.
	Time int64
}

// StreamHead is the key and head of a stream in a known topic.
type StreamHead struct {
	Key []byte
	Head
}

// Scope selects the part of a shard that is read.
type Scope uint8

// The scopes. The zero value is invalid, so that a missing scope is detected.
const (
	// ScopeStream reads the stream of one topic and key.
	ScopeStream Scope = iota + 1
	// ScopeTopic reads a topic in the shard's order.
	ScopeTopic
	// ScopeAll reads the whole shard.
	ScopeAll
)

// ReadSpec describes a read from a shard.
type ReadSpec struct {
	Scope Scope
	// Shard is set for ScopeAll.
	Shard uint32
	// Topic is set for ScopeStream and ScopeTopic, Key for ScopeStream.
	Topic, Key []byte
	From       Point
	// Requirements describes the deleted events that make the read fail.
	Requirements ReadRequirements
	// Backwards reads newest first.
	Backwards bool
	// Follow waits for new events at the end. It cannot be combined with Backwards.
	Follow bool
	// Failover ends a following read with errs.NoLeader if its replica is cut off, and another one may be current.
	Failover bool
	// ReportEnd returns a Live batch even if the read ends there, so that the caller learns the final position. In a
	// backward read, it requests Batch.Start instead, and an empty batch if the read has no other.
	ReportEnd bool
	// Quiet reports progress only with events, or after a large number of skipped events. Without it, a following read
	// also reports progress once per second.
	Quiet bool
	// Commits requests Batch.Commits. It is ignored in a backward read.
	Commits bool
	// Stale reads the local replica without checking that it is up to date.
	Stale bool
	// Limit ends the read after this many events; 0 means no limit.
	Limit uint64
	// Types, if not empty, selects events of these types.
	Types [][]byte
	// KeyPrefix selects events whose key starts with it.
	KeyPrefix []byte
	// Tags, if not empty, selects events that have all of these tags.
	Tags [][]byte
	// Query, if not empty, selects events that match one of its items.
	Query Query
	// Removals includes tombstones that erase a stream's history, regardless of Types, Tags and Query. Where still
	// applies to them.
	Removals bool
	// Latest, if not nil, migrates the events that pass the filters above before Where is applied. A remote node uses
	// its own migrator.
	Latest Migrator
	// Where, if not nil, further filters the events that pass the filters above.
	Where Predicate
	// Order is the order of events across shards. ByRecorded cannot be combined with Follow. Within one shard, both
	// orders are the same.
	Order Order
}

// Order specifies how events from several shards are merged. The events of one shard always stay in order.
type Order uint8

// The orders. The zero value is the fastest.
const (
	// ByShard returns batches as they arrive.
	ByShard Order = iota
	// ByRecorded returns the earliest recorded time first or, backward, the latest.
	ByRecorded
)

// Migrator upcasts recorded events to the newest version of their type. It is safe for concurrent use.
type Migrator interface {
	// Latest returns the event viewed by v with its newest type, data and schema version, and updates v to view the
	// result. An event without a migration is returned unchanged. If the migration fails, the event is returned
	// unchanged with the error.
	Latest(recorded []byte, v *eventwire.View) ([]byte, error)
}

// Unmigrated counts events whose migration failed and that were returned as stored.
type Unmigrated struct {
	Events uint64
	// First describes the first such event and the reason.
	First string
}

// Add adds the counts of more to u.
func (u *Unmigrated) Add(more Unmigrated) {
	if u.Events += more.Events; u.First == "" {
		u.First = more.First
	}
}

// Predicate is an event filter that no index supports. It is not used concurrently. If it implements fmt.Stringer,
// String returns its source text, from which another node can recreate it.
type Predicate interface {
	// Match reports whether an event matches, given its stored encoding and its view. It must not retain or modify
	// either. An error ends the read after the preceding events have been returned.
	Match(recorded []byte, v *eventwire.View) (bool, error)
}

// Batch is a part of a read's result. It is valid until the next call on its reader. In a forward read it contains
// whole commits, unless the read's limit cuts one short.
type Batch struct {
	// Events are encoded gesta.v1.RecordedEvent messages, exactly as stored unless the read migrates them. The list can
	// be empty if all events were filtered out or the batch only reports Live.
	Events [][]byte
	// Commits divides Events into commits, if the read requests it. It holds the offset of the first event that the
	// batch has of each commit.
	Commits []uint64
	// Position is the end of the batch. A read from it continues after it or, backward, at it.
	Position position.Position
	// Others holds the read's positions in the other shards of a partitioned topic. All events of a batch come from the
	// shard of Position, so Others is constant within a batch.
	Others position.List
	// Start is the position at which a backward read with ReportEnd started. It is nil in other reads, and if the events
	// come from a node whose version does not report it.
	Start *position.Position
	// Live is set once, when the reader has caught up with the committed events. It then follows or, with only
	// ReportEnd, ends.
	Live bool
	// ResolvedOffset is set in the first batch if the starting point fell between retained events. It is the offset of
	// the first retained event.
	ResolvedOffset uint64
	// Unmigrated counts the failed migrations since the last batch, including events that Where then filtered out.
	Unmigrated Unmigrated
}

// Reader returns the events of a read in batches. It is not safe for concurrent use.
type Reader interface {
	// Next returns the next batch. A following read waits for one; any other read ends with io.EOF.
	Next(ctx context.Context) (Batch, error)
	// Close releases the reader's resources. It may be called more than once.
	Close()
}
