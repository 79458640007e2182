package grpc

import (
	"crypto/rand"
	"time"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// newID generates an ID for an event that has none.
func newID() string { return rand.Text() }

// appender serves one AppendStream call.
type appender struct{ callStream }

// call is an append in flight. It is stored in gateway.Call.User.
type call struct {
	gateway.Call
	from *appender
	id   uint64
	size int
}

func (srv *Server) appendStream(stream grpc.ServerStream) error {
	a := &appender{}
	return a.serve(srv, stream, a)
}

// submit implements submitter.
func (a *appender) submit(calls []rawCall, overhead int) {
	traced := a.server.sampled()
	for len(calls) > 0 {
		n := min(decodeChunk, len(calls))
		submitted := a.decode(calls[:n])
		if calls = calls[n:]; len(calls) == 0 && len(submitted) == 0 {
			a.budget.Release(overhead)
		} else if len(calls) == 0 {
			submitted[len(submitted)-1].User.(*call).size += overhead // charge the frame's overhead to the last call
		}
		if traced {
			a.server.traceCalls(a.stream.Context(), submitted)
		}
		a.server.gw.Submit(a.stream.Context(), a.caller, submitted)
	}
}

// decode decodes a frame's calls. Malformed calls are answered immediately. The returned calls do not alias the frame.
func (a *appender) decode(wires []rawCall) []*gateway.Call {
	now := time.Now()
	store := make([]call, len(wires))
	calls := make([]*gateway.Call, 0, len(wires))
	for i := range wires {
		w, c := &wires[i], &store[i]
		c.from, c.id, c.size = a, w.id, len(w.request)+callOverhead
		if c.Commit, c.Err = decodeCall(w, a.server); c.Err != nil {
			a.reply(c)
			continue
		}
		if w.timeout > 0 {
			c.Deadline = now.Add(w.timeout)
		}
		c.Done, c.User = replyTo, c
		calls = append(calls, &c.Call)
	}
	return calls
}

func decodeCall(w *rawCall, srv *Server) (*event.Commit, error) {
	if w.transaction {
		return nil, errUnknownField("calls.")
	}
	if w.err != nil {
		return nil, w.err
	}
	return event.DecodeAppendRequest(w.request, srv.gw.Limits(), newID)
}

// replyTo is the Done callback of every call.
func replyTo(g *gateway.Call) {
	c := g.User.(*call)
	c.from.reply(c)
}

// reply queues a call's outcome for sending. It does not block.
func (a *appender) reply(c *call) {
	a.put(c.size, func(dst []byte) []byte { return appendReply(dst, c.id, c.Outcome, c.Created, c.Err) })
}
