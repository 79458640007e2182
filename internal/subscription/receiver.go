package subscription

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// Event is one on its way out.
type Event struct {
	// Recorded is the encoding of gesta.v1.RecordedEvent, as the log keeps it; View has its parts.
	Recorded []byte
	View     eventwire.View
	// Subscription names the one that the event goes out for, for ever.
	Subscription string
	// Cluster is the id with which the cluster was founded that recorded the event.
	Cluster string
	// State is what the stream amounts to after the event, for a subscription that wants it; nil after a deletion.
	State *event.State
	// Restart is the time of the last restart, or new history, in milliseconds since 1970: a receiver that keeps the
	// newest pair of restart and revision is safe from what comes late.
	Restart int64
	// Repeated: it went out before somebody went back.
	Repeated bool
	// Late: it was parked alone, and later events of its stream may have gone before.
	Late bool
	// Failures is how often it has failed alone before.
	Failures int

	unread error     // it could not be brought into the form in which it is to go out
	read   time.Time // when it came from the log
}

// Sink is a receiver that keeps no cursor: what it is given it may be given again.
type Sink interface {
	// Deliver hands over events, those of a stream in their order. Nil means that the receiver has them all; any
	// error that it may have none, or some. An error that is no *Failure has FaultUnclear.
	Deliver(ctx context.Context, events []Event) error
	// Close lets go of connections. It is called once, when nothing is under way.
	Close()
}

// Lane names the cursor that a worker moves.
type Lane struct {
	// Subscription is the name that the cursor is kept under elsewhere, made when the subscription was declared. It
	// is never used again.
	Subscription string
	Shard        uint32
	Number       int // 0 for a subscription without lanes
}

// Row is a lane's cursor where the effect is.
type Row struct {
	// Counter rises with every transaction that writes the row.
	Counter uint64
	// Cursor is what this package wrote; empty in a row that was just made.
	Cursor []byte
	// Paused: a person wants no batch to begin.
	Paused bool
	// Lost: Load failed with FaultStop. A Commit with the row is a person's decision to go on all the same, with the
	// table as it is.
	Lost bool
}

// Ledger is a receiver that keeps the cursor beside the effects, so that each event has its effect once.
type Ledger interface {
	// Load waits for transactions that hold the lane's row, those of an earlier leader too, and gives it. It makes
	// the row, and the tables, when they are missing and may be made. A row whose table is gone or another one is a
	// *Failure with FaultStop.
	Load(ctx context.Context, lane Lane) (Row, error)
	// Commit locks the row, writes the effects of events (there may be none) and the next cursor, and raises the
	// counter, in one transaction. ErrMoved: the counter was another, the row is paused and there are events, or its
	// table is gone or another one and known is not Lost; nothing was written.
	// ErrUnknown: the transaction may have been committed, and Load says whether. Any other error: nothing was
	// written.
	Commit(ctx context.Context, lane Lane, known Row, next []byte, events []Event) error
	// Pause lets no batch begin any more, or ends that, and raises the counter: also a worker that has not heard of it
	// finds out.
	Pause(ctx context.Context, lane Lane, paused bool) error
	// Close lets go of connections. It is called once, when nothing is under way.
	Close()
}

// Fault says whose fault a failure is.
type Fault uint8

// The faults. Which of them a failure has, a receiver tells by codes, never by words.
const (
	// FaultUnclear: the event's or the receiver's; another stream's event decides.
	FaultUnclear Fault = iota
	// FaultEvent: the receiver would take others.
	FaultEvent
	// FaultReceiver: it would take none at the moment. Nothing is parked.
	FaultReceiver
	// FaultSize: a smaller batch may pass. Of one event alone it is FaultEvent.
	FaultSize
	// FaultPassing: the same again will do, and no attempt is counted: deadlocks, forgotten statements.
	FaultPassing
	// FaultPark: who has looked at the event says that no other try will help. Its stream is parked at once.
	FaultPark
	// FaultStop: a person must do something, and the words say what. The subscription stands still until somebody resumes it.
	FaultStop
)

// Failure is why a receiver did not take events.
type Failure struct {
	Fault Fault
	// Code is the receiver's: an HTTP status, a SQLSTATE. With Table and Column it may be stored.
	Code, Table, Column string
	// Words are the receiver's own. They may quote users' data, so they are shown while the worker lives, and never
	// stored.
	Words string
	// Lost: nothing is known of the event but that its receiver is gone. The first time, it is tried again at once; with
	// FaultPassing, each time.
	Lost bool
	// Reason is given to be stored, instead of the code.
	Reason string
	// RetryAfter is how long the receiver wants to be left alone, or with FaultEvent, the event; 0: it did not say.
	RetryAfter time.Duration

	panicked error // the recovered panic that caused the failure, if any
}
