package transport

import (
	"math"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// The functions in this file use package wire to both encode and decode the messages of peer.proto.

// positionField encodes or decodes a position.
func positionField(c *wire.Codec, number uint32, p *position.Position) {
	if c.Open(number, true) {
		positionFields(c, p)
		c.Close()
	}
}

// positionFields encodes or decodes the fields of a position.
func positionFields(c *wire.Codec, p *position.Position) {
	for c.Fields("position") {
		uint32Field(c, 1, &p.Shard)
		c.Fixed(2, &p.History)
		wire.Number(c, 3, &p.Offset)
	}
}

// uint32Field encodes or decodes a uint32, and fails instead of truncating a larger value.
func uint32Field(c *wire.Codec, number uint32, v *uint32) {
	n := uint64(*v)
	if wire.Number(c, number, &n); n > math.MaxUint32 {
		c.Fail(malformed("a number"))
	}
	*v = uint32(n)
}

// payloadField encodes or decodes an optional payload.
func payloadField(c *wire.Codec, number uint32, p **event.Payload) {
	if c.Open(number, *p != nil) {
		wire.Payload(c, wire.Made(c, p))
		c.Close()
	}
}

// stateField encodes or decodes an optional snapshot.
func stateField(c *wire.Codec, number uint32, s **event.State) {
	if !c.Open(number, *s != nil) {
		return
	}
	stateFields(c, wire.Made(c, s))
	c.Close()
}

// stateFields encodes or decodes the fields of an entity snapshot.
func stateFields(c *wire.Codec, state *event.State) {
	data := &state.Payload
	for c.Fields("state") {
		uint32Field(c, 1, &state.Version)
		if c.Open(2, true) {
			wire.Payload(c, data)
			c.Close()
		}
	}
}

// receiptField encodes or decodes an optional receipt.
func receiptField(c *wire.Codec, number uint32, p **event.Receipt) {
	if !c.Open(number, *p != nil) {
		return
	}
	r := wire.Made(c, p)
	for c.Fields("receipt") {
		c.Text(1, &r.Key)
		wire.Number(c, 2, &r.Expected)
		c.Text(3, &r.ID)
		c.Data(4, &r.Data)
		wire.Number(c, 5, &r.NotBefore)
	}
	c.Close()
}

// actionFields encodes or decodes the fields of an append that holds actions. Decoding sets only the Bytes of its
// events.
func actionFields(c *wire.Codec, s *event.Append) {
	exact := s.Expect.Kind == event.Exact || s.Expect.Kind == event.None
	var events [][]byte
	for i := range s.Events {
		events = append(events, s.Events[i].Bytes)
	}
	for c.Fields("stream of actions") {
		c.Data(1, &s.Topic)
		c.Data(2, &s.Key)
		c.List(3, &events)
		wire.Optional(c, 4, &s.Expect.Revision, &exact)
	}
	if !c.Reading() {
		return
	}
	if exact {
		s.Expect.Kind = event.Exact
	}
	for _, e := range events {
		s.Events = append(s.Events, event.Prepared{Bytes: e})
	}
}

// peerDecodeOptions defines how unknown fields in peer messages are handled.
var peerDecodeOptions = wire.Options{Unknown: func(message string, number, _ int) error {
	switch message {
	case "position", "payload", "state", "receipt", "stream of actions":
		return malformed("a " + message)
	case "forwarded commit":
		if number > 15 {
			return errs.New(errs.Unsupported,
				"forwarded commit has a field that this version does not support; nothing was written, upgrade this node")
		}
		return malformed("a " + message)
	}
	return nil
}}

// readError returns the decoding error of a peer message, if any.
func readError(c *wire.Codec) error {
	if c.Err() == wire.ErrMalformed {
		return malformed("a message")
	}
	return c.Err()
}
