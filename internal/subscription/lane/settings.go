package lane

import (
	"time"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Settings configures how a lane delivers events.
type Settings struct {
	// Name is the subscription's name. It appears in the commands that status messages suggest.
	Name string
	// Lane is the lane's number, for the same purpose.
	Lane    int
	Mode    Mode
	OnError ErrorPolicy
	// FromForkProblem is the reason why the sink cannot keep the data of lost events, or empty if it can.
	FromForkProblem string
	// Concurrency limits the deliveries in flight. BatchEvents and BatchBytes limit the size of each.
	Concurrency             int
	BatchEvents, BatchBytes int
	// The error policy applies after an event has failed on its own Attempts times over a period of at least
	// MinRetryDuration.
	Attempts         int
	MinRetryDuration time.Duration
	// RetryInterval is a fixed retry interval. If it is 0, retries back off exponentially so that together they span
	// MinRetryDuration.
	RetryInterval time.Duration
	// WindowBytes and WindowEvents limit the events that have been read but are not complete.
	WindowBytes, WindowEvents int
}

// ErrorPolicy is a value of on_error: the action to take on an event that keeps failing through its own fault.
type ErrorPolicy string

// The error policies. The zero value is equivalent to ParkStream.
const (
	ParkStream   ErrorPolicy = resource.OnErrorPark
	ParkEvent    ErrorPolicy = resource.OnErrorParkEvent
	SkipEvent    ErrorPolicy = resource.OnErrorSkip
	StopAll      ErrorPolicy = resource.OnErrorStop
	RetryForever ErrorPolicy = resource.OnErrorWait
)

// Mode is a delivery mode. It determines how events are grouped and ordered, and where the checkpoint is stored. Its
// fields are not exported, so that only valid combinations exist.
type Mode struct {
	kind    modeKind
	strict  bool
	whole   bool // a unit is never split
	guarded bool // see replayguard.go
	origin  subscription.Origin
}

// modeKind is the part of a Mode that depends on the sink. The methods of Mode depend on the order.
type modeKind uint8

const (
	modeEvents modeKind = iota
	modeCommits
	modeConsumers
	modeCommands
	modeTransactions
	modeRows
	modeUpserts
	modeVersioned
	modeMirror
)

// The modes of a subscription.Sink.
var (
	// Events delivers batches concurrently, and preserves the order within each stream. It is the zero value.
	Events = Mode{}
	// Commits delivers one commit at a time, in log order. A commit is retried, parked and skipped as a whole.
	Commits = Mode{kind: modeCommits, strict: true, whole: true}
	// Consumers delivers to a consumer group. Consumers work at their own pace, so one failure does not slow the
	// others.
	Consumers = Mode{kind: modeConsumers}
	// Commands sends commands to entities. The outcome of a refused command is final once its event is skipped or
	// parked, so the lane stores that before it delivers anything else.
	Commands = Mode{kind: modeCommands}
)

// The modes of a subscription.TxSink. One transaction at a time writes the events and advances the checkpoint.
var (
	// Transactions may end a transaction after any event.
	Transactions = Mode{kind: modeTransactions}
	// Rows ends a transaction only between units (see Assembler), and passes table definitions to the sink.
	Rows = Mode{kind: modeRows}
	// WholeUnits is like Rows in strict order, but a unit is retried, parked and skipped as a whole.
	WholeUnits = Mode{kind: modeRows, strict: true, whole: true}
	// Upserts is like Rows, but records gesta.refused events as dead letters instead of passing them to the sink. A
	// replayed event is delivered together with the newer events of its stream, which the sink applies again.
	Upserts = Mode{kind: modeUpserts}
	// VersionedUpserts is like Upserts, but replays an event on its own, because the sink ignores older versions of a row.
	VersionedUpserts = Mode{kind: modeVersioned}
	// Mirror is like Upserts, but delivers in log order, and never splits a unit or parks a stream.
	Mirror = Mode{kind: modeMirror}
)

// Statements returns the mode for custom statements. It is like Rows, but refuses to apply an event twice.
func Statements(origin subscription.Origin) Mode { return Mode{kind: modeRows, origin: origin} }

// InStrictOrder returns the variant of m that delivers one batch at a time, in log order. For a TxSink, a batch is then
// one unit. It returns Mirror unchanged.
func (m Mode) InStrictOrder() Mode {
	m.strict = m.kind != modeMirror
	return m
}

// WithGuardedReplays returns the variant of a TxSink's mode that refuses to replay a parked event over newer rows.
func (m Mode) WithGuardedReplays() Mode {
	m.guarded = true
	return m
}

// Is reports whether m and other are the same mode, apart from their order and origin.
func (m Mode) Is(other Mode) bool { return m.kind == other.kind }

// IsStrict reports whether the order is strict.
func (m Mode) IsStrict() bool { return m.strict }

// IsTransactional reports whether the sink is a subscription.TxSink.
func (m Mode) IsTransactional() bool { return m.kind >= modeTransactions }

// HasUnits reports whether events are grouped by an Assembler.
func (m Mode) HasUnits() bool { return m.kind >= modeRows }

// ParksRefusals reports whether gesta.refused events become dead letters.
func (m Mode) ParksRefusals() bool { return m.kind >= modeUpserts }

// HasStatements reports whether the lane runs custom statements.
func (m Mode) HasStatements() bool { return m.origin.Digest != "" }

// Origin returns the origin of the custom statements, or the zero value if there are none.
func (m Mode) Origin() subscription.Origin { return m.origin }
