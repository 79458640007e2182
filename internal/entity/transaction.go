package entity

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"strconv"
	"sync/atomic"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Transaction is a caller's request to execute commands atomically. It also receives the result. The memory that it
// refers to must not change until Done is called.
type Transaction struct {
	// ID is the idempotency key. It must not be empty.
	ID string
	// Commands holds at least one command. Only their requests and times are used. The requests must not set an ID or
	// ask for a state or JSON, and the times must be equal.
	Commands []*Call
	// Done is called once, on the dispatcher's goroutine, after the result is set. It must not block.
	Done func(*Transaction)

	// Results, Position and Repeated are valid if Err is nil. Position is that of the last event.
	Results  []event.Result
	Position position.Position
	Repeated bool
	Err      error

	canceled atomic.Bool
}

// Cancel marks the transaction as abandoned by its caller. As with a Call, one in progress continues.
func (t *Transaction) Cancel() { t.canceled.Store(true) }

// Digest returns the hash of the transaction's content, without the insignificant whitespace of JSON. It is stored, so
// its definition must never change.
func (t *Transaction) Digest() [32]byte {
	b := append(make([]byte, 0, 512), "gesta transaction 1\n"...)
	for _, c := range t.Commands {
		for _, name := range []string{c.Kind, c.Key} {
			b = append(binary.AppendUvarint(b, uint64(len(name))), name...)
		}
		payload := c.Payload
		var compact bytes.Buffer
		if (payload.ContentType == "" || jsondata.IsType(payload.ContentType)) && bytes.ContainsAny(payload.Data, " \t\r\n") && json.Compact(&compact, payload.Data) == nil {
			payload.Data = compact.Bytes()
		}
		content := event.RequestDigest(c.Command, &payload)
		b = append(b, content[:]...)
	}
	return sha256.Sum256(b)
}

// SetOutcome sets the transaction's result from the outcome of its commit.
func (t *Transaction) SetOutcome(o *event.Outcome) {
	t.Position, t.Repeated = o.Position, o.Duplicate
	if t.Results, t.Err = event.DecodeResults(o.Reply); t.Err == nil && len(t.Results) != len(t.Commands) {
		t.Err = errs.New(errs.Internal, "the log returned %d results for a transaction of %d commands", len(t.Results), len(t.Commands))
	}
}

// CommandError returns err, which the command with index i caused, with details that name the command. The message of
// a rejection is the handler's, so it is not changed.
func (t *Transaction) CommandError(i int, err error) error {
	c := t.Commands[i]
	e := errs.As(err).With("command_index", strconv.Itoa(i)).With("command_kind", c.Kind).With("command_key", c.Key).With("command_name", c.Command)
	if e.Code != errs.Rejected {
		e.Message = "commands[" + strconv.Itoa(i) + "]: " + e.Message
	}
	return e
}

// ReservationID identifies one attempt of a transaction in the cluster.
type ReservationID struct {
	Coordinator string `json:"coordinator"`
	Attempt     uint64 `json:"attempt"`
}

// Part marks a Call as a command of a transaction. The entity's owner decides such a command, but leaves the commit to
// the coordinator, and reserves the entity until it receives a Release or the lease expires.
type Part struct {
	Reservation ReservationID
	// Continues is set if an earlier command of the attempt has reserved the entity.
	Continues bool
	// Holds is set if the attempt has reserved other entities, which wait for this one.
	Holds bool
	// Retry is set after the first attempt.
	Retry bool
	// Profile, if not 0, identifies the build that must decide the command, because it fits all of the entity's.
	Profile uint64

	// Commit is the result. It has either the entity's stream and actions, or a guard on the entity. It accompanies an
	// error that depends on the entity's state, and is nil for any other error.
	Commit *event.Commit
	// NeedsStates is set if the snapshots in Commit must be stored; see FoldsOnce.
	NeedsStates bool

	participant *participant // nil if the coordinator is on another node
}

// Release ends a reservation.
type Release struct {
	Kind        string        `json:"kind"`
	Key         string        `json:"key"`
	Reservation ReservationID `json:"reservation"`
	// Keep is set if the state after the reservation's decisions is known to be the stored one.
	Keep bool `json:"keep"`
	// Position is the token of the entity's last event, if the transaction wrote any.
	Position string `json:"position,omitempty"`
}

// PeerRequest is a message from a coordinator to an entity's owner on another node. It has either a Call, whose result
// must be passed to Core.Decided, or a Release, which may be lost.
type PeerRequest struct {
	Node    uint64
	Call    *Call
	Release *Release
}
