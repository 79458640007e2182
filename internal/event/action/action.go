// Package action defines the stored form of actions: the commands that entities send to each other, now or at a given
// time. Actions are events in two system topics of the sender's shard, written in the commit of the decision.
//
//   - The outbox (event.Outbox) has one stream for each pair of sender and target. Each event is a command to send now,
//     and its type is the target's kind. Package outbox delivers them.
//   - event.Timers has one stream for each sender and timer name. Its newest event is current, and has the type [Set],
//     [Cancelled] or [Fired]. Firing a timer copies its action to the outbox.
//
// A stream's key consists of two 128-bit hashes, the sender's first, so that it fits the key limit and streams can be
// listed by sender. In both topics, a tombstone marks the erasure of the sender, and the stream may continue after it.
//
// Keys, IDs, tags and the encoding are stored, so their definitions must never change.
package action

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// The types of the events in event.Timers. Only Set has data.
const (
	Set       = "set"
	Cancelled = "cancelled"
	Fired     = "fired"
)

// Entity identifies the sender or the target of an action.
type Entity struct{ Kind, Key string }

// Action is a command from one entity to another.
type Action struct {
	// ID is unique, and becomes the command ID.
	ID       string
	From, To Entity
	// Revision is that of the decision's last event in the sender's stream. It is 0 for the report of a failure.
	Revision uint64
	// Name is the name of a timer. It may be empty.
	Name string
	// Due is the time of a timer in Unix nanoseconds, not before the deciding command was received. It is 0 for an
	// immediate command.
	Due     int64
	Command string
	Payload event.Payload
	// Metadata is sorted by name and has no duplicate names.
	Metadata []event.Pair
	// OnFailure optionally names the command that reports a failure to the sender.
	OnFailure string
	// Hops is the action's position in a chain of actions that cause each other, starting at 1.
	Hops int
}

// fields encodes or decodes the data of an action's event.
func (a *Action) fields(c *wire.Codec) {
	for c.Fields("action") {
		c.Text(1, &a.ID)
		c.Text(2, &a.From.Kind)
		c.Text(3, &a.From.Key)
		c.Text(4, &a.To.Kind)
		c.Text(5, &a.To.Key)
		wire.Number(c, 6, &a.Revision)
		c.Text(7, &a.Name)
		wire.Number(c, 8, &a.Due)
		c.Text(9, &a.Command)
		if c.Open(10, true) {
			wire.Payload(c, &a.Payload)
			c.Close()
		}
		c.Pairs(11, &a.Metadata)
		c.Text(12, &a.OnFailure)
		wire.Number(c, 13, &a.Hops)
	}
}

// Decode returns the action in an encoded gesta.v1.Event, which is an outbox event or has the type Set. The result
// aliases the event.
func Decode(encoded []byte) (*Action, error) {
	_, _, data := eventwire.ViewPayload(encoded)
	a, c := new(Action), wire.Read(data, wire.Options{Share: true})
	if a.fields(&c); c.Err() != nil || a.ID == "" {
		return nil, errs.New(errs.Internal, "cannot decode a stored action")
	}
	return a, nil
}

// newEvent returns an event of the given type that holds the action.
func (a *Action) newEvent(typ string) *event.Event {
	const typicalOverhead = 256
	c := wire.Write(make([]byte, 0, len(a.Payload.Data)+typicalOverhead))
	a.fields(&c)
	return &event.Event{ID: a.ID, Type: typ, Data: c.Bytes()}
}

// OutboxEvent returns the event that sends the command.
func (a *Action) OutboxEvent() *event.Event { return a.newEvent(a.To.Kind) }

// SetEvent returns the event that sets the timer.
func (a *Action) SetEvent() *event.Event {
	e := a.newEvent(Set)
	e.Tags = []string{DueTag(a.Due)}
	return e
}

// Send returns a commit that appends the action to the outbox.
func (a *Action) Send() *event.Commit {
	return event.NewSystem(event.Outbox, OutboxKey(a.From, a.To), event.Expect{}, a.OutboxEvent(), nil)
}

// Interval is the span of due times that share a tag.
const Interval = time.Minute

// DueTag returns the tag of the timers that are due in the same interval as a time in Unix nanoseconds.
func DueTag(due int64) string { return "due:" + strconv.FormatInt(due/int64(Interval), 10) }

// NewID returns the ID of a decision's action with the given index. The decision is identified by the revision and the
// ID of its last event. The ID is in hexadecimal, because it is used in command lines.
func NewID(from Entity, revision uint64, eventID string, index int) string {
	sum := digest("action", from.Kind, from.Key, strconv.FormatUint(revision, 10), eventID, strconv.Itoa(index))
	return hex.EncodeToString(sum[:])
}

// Prefix returns the common prefix of the keys of a sender's streams.
func Prefix(from Entity) string { return hash("sender", from.Kind, from.Key) + "." }

// OutboxKey returns the key of a pair's stream in the outbox.
func OutboxKey(from, to Entity) string {
	return Prefix(from) + hash("target", from.Kind, from.Key, to.Kind, to.Key)
}

// TimerKey returns the key of the stream of a named timer.
func TimerKey(from Entity, name string) string {
	return Prefix(from) + hash("timer", from.Kind, from.Key, name)
}

// TimerKey returns the key of the timer's stream. A timer without a name has a stream of its own.
func (a *Action) TimerKey() string {
	if a.Name == "" {
		return Prefix(a.From) + a.ID
	}
	return TimerKey(a.From, a.Name)
}

// hash returns the digest of parts in base64.
func hash(parts ...string) string {
	sum := digest(parts...)
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// digest returns 128 bits of the SHA-256 of length-prefixed parts.
func digest(parts ...string) [16]byte {
	b := make([]byte, 0, 256) // usually stays on the stack
	for _, part := range parts {
		b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
	}
	sum := sha256.Sum256(b)
	return [16]byte(sum[:])
}

// subscriptionPrefix starts the names of the built-in subscriptions. Users cannot apply such names.
const subscriptionPrefix = "@actions."

// SubscriptionName returns the name of the built-in subscription that delivers actions to entities of a kind.
func SubscriptionName(kind string) string { return subscriptionPrefix + kind }

// KindOf reports whether a subscription delivers actions, and returns the kind of their targets.
func KindOf(subscription string) (kind string, ok bool) {
	return strings.CutPrefix(subscription, subscriptionPrefix)
}
