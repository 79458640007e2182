package client

import (
	"fmt"
	"math/rand/v2"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/api/wire"
)

// maxRequest bounds one commit before it is sent: four times the server's default, above any of its maxima for one
// event. Without it a commit over gRPC's own limit would end the stream for everybody else's.
const maxRequest = 32 << 20

// lacking is what events get that have none of their own.
type lacking struct {
	id          bool // a random id
	traceparent string
}

// appendRequest writes an AppendRequest. Events without a traceparent get the one given, if any. Those without an id
// get one, unless the commit has a command id: the server then derives them from it, so that a repeat with that id
// alone is the same commit.
func appendRequest(dst []byte, streams []Append, o appendOptions, traceparent string) []byte {
	c := wire.Write(dst)
	add := lacking{id: o.commandID == "", traceparent: traceparent}
	for i := range streams {
		appendStream(&c, &streams[i], add)
	}
	c.EndAppend(o.commandID, o.noCreate, o.newLife)
	return c.Bytes()
}

func appendStream(c *wire.Codec, a *Append, add lacking) {
	size := len(a.Topic) + len(a.Key)
	for i := range a.Events {
		size += sizeEvent(&a.Events[i], add)
	}
	for i := range a.States {
		size += len(a.States[i].Data)
	}
	c.BeginStream(a.Topic, a.Key, a.Expect.onWire(), size)
	c.BeginAt(a.FirstRevision)
	for i := range a.States {
		s := &a.States[i]
		payload := handling.Payload{ContentType: s.ContentType, Type: s.Type, Data: s.Data}
		c.CarriedState(&handling.State{Version: s.Version, Payload: payload})
	}
	for i := range a.Events {
		e := &a.Events[i]
		c.Event(sizeEvent(e, add), func(dst []byte) []byte {
			if add.id && e.ID == "" { // the id is the first field: what follows it is the event without one
				dst = appendID(append(dst, 1<<3|2, idBytes))
			}
			return appendTrace(eventwire.AppendEvent(dst, e), e, add.traceparent)
		})
	}
	c.Close()
}

// sizeEvent is the event's size with what it gets.
func sizeEvent(e *Event, add lacking) int {
	n := eventwire.SizeEvent(e) + sizeTrace(e, add.traceparent)
	if add.id && e.ID == "" {
		n += 2 + idBytes
	}
	return n
}

func (e Expect) onWire() wire.Expectation {
	switch e.rule {
	case ruleNone:
		return wire.Expectation{State: gestav1.StreamState_STREAM_STATE_NONE}
	case ruleExists:
		return wire.Expectation{State: gestav1.StreamState_STREAM_STATE_EXISTS}
	}
	return wire.Expectation{Exact: e.rule == ruleRevision, Revision: e.revision}
}

const (
	idBytes    = 26 // 128 random bits, five in each character
	idAlphabet = "0123456789abcdefghjkmnpqrstvwxyz"
)

// appendID writes a random event id.
func appendID(dst []byte) []byte {
	a, b := rand.Uint64(), rand.Uint64()
	for range idBytes / 2 {
		dst = append(dst, idAlphabet[a&31], idAlphabet[b&31])
		a, b = a>>5, b>>5
	}
	return dst
}

// NewID returns a random event id: 26 characters, 128 random bits.
func NewID() string { return string(appendID(make([]byte, 0, idBytes))) }

func tooLarge(n int) *Error {
	return &Error{
		Code:    CodeTooLarge,
		Message: fmt.Sprintf("commit of %d bytes exceeds the client's limit of %d; split it", n, maxRequest),
		Details: map[string]string{"limit": fmt.Sprint(maxRequest)},
	}
}
