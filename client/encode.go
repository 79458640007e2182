package client

import (
	"fmt"
	"math/rand/v2"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/wire"
)

// maxRequest limits the encoded size of one commit. It is four times the server's default limit, and above the server's
// maximum for one event. Without it, a commit over gRPC's message limit would break the stream that all callers share.
const maxRequest = 32 << 20

// eventDefaults holds the values to add to events that lack them.
type eventDefaults struct {
	id          bool // add a random ID
	traceparent string
}

// appendRequest appends an encoded AppendRequest to dst. Events without a traceparent get the given one, if any. Events
// without an ID get a random one, unless the commit has a command ID. The server then derives the IDs, so that a retry
// with the same command ID is the same commit.
func appendRequest(dst []byte, streams []Append, o appendOptions, traceparent string) []byte {
	c := wire.Write(dst)
	add := eventDefaults{id: o.commandID == "", traceparent: traceparent}
	for i := range streams {
		appendStream(&c, &streams[i], add)
	}
	for i := range o.guards {
		c.Guard(o.guards[i].Topic, o.guards[i].Key, o.guards[i].Expect.toWire())
	}
	for _, cond := range o.conditions {
		c.Condition(cond.Topic, cond.FailIfEventsMatch.toWire(), cond.After, "")
	}
	c.EndAppend(o.commandID, o.noCreate, o.newLife)
	return c.Bytes()
}

// streamOverhead is the typical size of the tags, lengths and expectation of a stream in a commit.
const streamOverhead = 16

// appendStream encodes the events and states of one stream of a commit.
func appendStream(c *wire.Codec, a *Append, add eventDefaults) {
	size := len(a.Topic) + len(a.Key) + streamOverhead
	for i := range a.Events {
		size += 1 + protowire.SizeBytes(sizeEvent(&a.Events[i], add))
	}
	for i := range a.States {
		size += len(a.States[i].Data)
	}
	c.BeginStream(a.Topic, a.Key, a.Expect.toWire(), size)
	c.BeginAt(a.FirstRevision)
	for i := range a.States {
		s := &a.States[i]
		payload := handling.Payload{ContentType: s.ContentType, Type: s.Type, Data: s.Data}
		c.CarriedState(&handling.State{Version: s.Version, Payload: payload})
	}
	for i := range a.Events {
		e := &a.Events[i]
		c.Event(sizeEvent(e, add), func(dst []byte) []byte {
			if add.id && e.ID == "" { // the ID is the first field, so it can be prepended
				dst = appendID(append(dst, 1<<3|2, idBytes))
			}
			return appendTrace(eventwire.AppendEvent(dst, e), e, add.traceparent)
		})
	}
	c.Close()
}

// sizeEvent returns the encoded size of e, including the ID and trace context that add supplies if e lacks them.
func sizeEvent(e *Event, add eventDefaults) int {
	n := eventwire.SizeEvent(e) + sizeTrace(e, add.traceparent)
	if add.id && e.ID == "" {
		n += 2 + idBytes
	}
	return n
}

// toWire converts the expectation to its protocol form.
func (e Expect) toWire() wire.Expectation {
	switch e.rule {
	case ruleNone:
		return wire.Expectation{State: gestav1.StreamState_STREAM_STATE_NONE}
	case ruleExists:
		return wire.Expectation{State: gestav1.StreamState_STREAM_STATE_EXISTS}
	}
	return wire.Expectation{Exact: e.rule == ruleRevision, Revision: e.revision}
}

const (
	idBytes    = 26 // 128 random bits, five per character
	idAlphabet = "0123456789abcdefghjkmnpqrstvwxyz"
)

// appendID appends a random event ID to dst.
func appendID(dst []byte) []byte {
	a, b := rand.Uint64(), rand.Uint64()
	for range idBytes / 2 {
		dst = append(dst, idAlphabet[a&31], idAlphabet[b&31])
		a, b = a>>5, b>>5
	}
	return dst
}

// NewID returns a random event ID of 26 characters, with 128 random bits.
func NewID() string { return string(appendID(make([]byte, 0, idBytes))) }

// tooLarge returns the error for a commit of n bytes, which exceeds maxRequest.
func tooLarge(n int) *Error {
	return &Error{
		Code:    CodeTooLarge,
		Message: fmt.Sprintf("commit of %d bytes exceeds the client's limit of %d; split it", n, maxRequest),
		Details: map[string]string{"limit": fmt.Sprint(maxRequest)},
	}
}
