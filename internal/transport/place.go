package transport

import (
	"math"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// What nodes say to each other is described as package wire does it; the messages are those of peer.proto.

// place is a field with a position.
func place(c *wire.Codec, number uint32, p *position.Position) {
	if !c.Open(number, true) {
		return
	}
	for c.Fields("position") {
		small(c, 1, &p.Shard)
		c.Fixed(2, &p.History)
		wire.Number(c, 3, &p.Offset)
	}
	c.Close()
}

// small is a field with a number that must not be cut.
func small(c *wire.Codec, number uint32, v *uint32) {
	n := uint64(*v)
	if wire.Number(c, number, &n); n > math.MaxUint32 {
		c.Fail(malformed("a number"))
	}
	*v = uint32(n)
}

// payload is a field with one, if there is one.
func payload(c *wire.Codec, number uint32, p **event.Payload) {
	if c.Open(number, *p != nil) {
		wire.Payload(c, wire.Made(c, p))
		c.Close()
	}
}

// carried is a field with a state, if there is one.
func carried(c *wire.Codec, number uint32, s **event.State) {
	if !c.Open(number, *s != nil) {
		return
	}
	carriedState(c, wire.Made(c, s))
	c.Close()
}

func carriedState(c *wire.Codec, state *event.State) {
	data := &state.Payload
	for c.Fields("state") {
		small(c, 1, &state.Version)
		if c.Open(2, true) {
			wire.Payload(c, data)
			c.Close()
		}
	}
}

// fromPeer is how messages of peers are read.
var fromPeer = wire.Options{Unknown: func(message string, number, _ int) error {
	switch message {
	case "position", "payload", "state":
		return malformed("a " + message)
	case "forwarded commit":
		if number > 12 {
			return errs.New(errs.Unsupported,
				"forwarded commit has a field that this version does not support; nothing was written, upgrade this node")
		}
		return malformed("a " + message)
	}
	return nil
}}

// readError is the error about a message of a peer that cannot be read.
func readError(c *wire.Codec) error {
	if c.Err() == wire.ErrMalformed {
		return malformed("a message")
	}
	return c.Err()
}
