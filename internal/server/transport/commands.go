package transport

import (
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// command is an entity command being forwarded to the node that will execute it.
type command struct {
	outgoingCall
	body []byte
	done func(resp []byte, err error)
}

// Execute sends a command to another node's handler without blocking. Commands for the same node arrive in order. The
// done callback is called once, must not block and must not retain the response.
//
// Transport errors are Unavailable if the command was not sent, Busy if too many bytes are in flight to that node, and
// UnknownOutcome if the command may have been executed.
func (t *Transport) Execute(to uint64, body []byte, deadline time.Time, done func(resp []byte, err error)) {
	l, err := t.requireLink(to)
	if err != nil {
		done(nil, err)
		return
	}
	c := &command{body: body, done: done}
	c.outgoingCall = outgoingCall{size: len(body), deadline: deadline, callPayload: c}
	l.commands.submit(&c.outgoingCall)
}

// fill implements callPayload.
func (c *command) fill(w *forwardCall) {
	if w.command = c.body; w.command == nil {
		w.command = []byte{} // non-nil marks the call as a command
	}
}

// complete implements callPayload. It passes the response or the error to the done callback.
func (c *command) complete(r *reply) {
	if r.err == nil && r.response == nil {
		r.err = errMalformedReply()
	}
	c.done(r.response, r.err)
}

// execute passes a received command to the handler.
func (in *forwardReceiver) execute(w *forwardCall) {
	id, size := w.id, len(w.command)+callOverhead
	in.track(size)
	done := func(resp []byte, err error) {
		if limit := in.t.maxFrameSize() / 2; len(resp) > limit {
			err = errs.New(errs.UnknownOutcome, "command was executed, but its response of %d bytes exceeds the peer limit of %d; request less data, or connect to the node that owns the entity", len(resp), limit)
		}
		if resp == nil {
			resp = []byte{} // non-nil marks the reply as a command response
		}
		in.reply(size, func(dst []byte) []byte { return (&reply{id: id, err: err, response: resp}).append(dst) })
	}
	switch {
	case w.err != nil:
		done(nil, w.err)
	case in.t.draining.Err() != nil:
		done(nil, in.t.errDraining())
	default:
		in.t.opts.Handler.Execute(in.from, w.command, in.deadline(w), done)
	}
}
