package transport

import (
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// reply mirrors the ForwardReply message. It holds an error, a command's response or a commit's outcome.
type reply struct {
	id       uint64
	err      error
	response []byte // aliases the frame when decoded
	outcome  event.Outcome
}

// fields encodes or decodes the message, depending on the direction of c.
func (r *reply) fields(c *wire.Codec) {
	for c.Fields("reply") {
		wire.Number(c, 1, &r.id)
		if c.Open(2, r.err == nil && r.response == nil) {
			outcomeFields(c, &r.outcome)
			c.Close()
		}
		if c.Open(3, r.err != nil) {
			r.errorFields(c)
			c.Close()
		}
		if r.err == nil { // an error reply has no response
			c.Part(4, &r.response)
		}
	}
}

// outcomeFields encodes or decodes the outcome of a commit.
func outcomeFields(c *wire.Codec, o *event.Outcome) {
	for c.Fields("outcome") {
		for i := 0; c.Open(1, i < len(o.Streams)); i++ {
			wire.Written(c, wire.Item(c, &o.Streams, i))
			c.Close()
		}
		positionField(c, 2, &o.Position)
		c.Flag(3, &o.Duplicate)
		payloadField(c, 4, &o.Reply)
		c.Flag(5, &o.Interleaved)
	}
}

// errorFields encodes or decodes the reply's error as a gesta.v1.Error.
func (r *reply) errorFields(c *wire.Codec) {
	var m wire.Error
	if !c.Reading() {
		e := errs.As(r.err)
		m = wire.Error{Code: string(e.Code), Message: sanitizeText(e.Message), Details: make(map[string]string, len(e.Details))}
		for name, value := range e.Details {
			m.Details[sanitizeText(name)] = sanitizeText(value)
		}
	}
	if m.Fields(c); c.Reading() {
		r.err = remoteError(m.Code, m.Message, m.Details)
	}
}

// append adds the reply to a ForwardResponse.
func (r *reply) append(dst []byte) []byte {
	c := wire.Write(dst)
	c.Open(1, true)
	r.fields(&c)
	c.Close()
	return c.Bytes()
}

// appendClosing appends the ForwardResponse flag that asks the peer to stop sending.
func appendClosing(dst []byte) []byte { return append(dst, 2<<3, 1) }

// decodeReplies decodes a ForwardResponse and passes each reply to the callback.
func decodeReplies(b []byte, each func(*reply)) (closing bool, err error) {
	c := wire.Read(b, peerDecodeOptions)
	for c.Fields("frame") {
		for c.Open(1, false) {
			var r reply
			if r.fields(&c); c.Err() == nil {
				each(&r)
			}
			c.Close()
		}
		c.Flag(2, &closing)
	}
	return closing, readError(&c)
}
