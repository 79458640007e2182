package grpc

import (
	"crypto/rand"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// newID generates an ID for an event that has none.
func newID() string { return rand.Text() }

// appender serves one AppendStream call. One goroutine receives frames and submits their calls, while the gRPC
// handler's goroutine sends the accumulated replies.
type appender struct {
	replier
	caller gateway.Caller
}

// call is an append in flight. It is stored in gateway.Call.User.
type call struct {
	gateway.Call
	from *appender
	id   uint64
	size int
}

func (srv *Server) appendStream(stream grpc.ServerStream) error {
	leave, err := srv.admitAppendStream(stream.Context())
	if err != nil {
		return err
	}
	defer leave()
	srv.streams.Add(1)
	defer srv.streams.Add(-1)
	a := &appender{replier: replier{server: srv, stream: stream, wake: make(chan struct{}, 1)}}
	a.caller, a.budget = srv.callerOf(stream.Context())
	if a.grant, err = srv.gw.Grant(a.caller, authz.Find, nil); err != nil {
		return err
	}
	defer a.grant.Release()
	a.unsent = srv.replyBudget(stream.Context())
	ended := make(chan error, 1)
	go func() { ended <- a.receiveLoop() }()
	return a.sendLoop(ended)
}

// receiveLoop reads frames until an error occurs. It returns nil when the client closes its side.
func (a *appender) receiveLoop() error {
	var calls []callWire
	for {
		var in rpc.Received
		err := a.server.receive(a.stream, &in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		calls, err = a.handleFrame(&in, calls[:0])
		if err != nil {
			return err
		}
	}
}

func (a *appender) handleFrame(in *rpc.Received, calls []callWire) ([]callWire, error) {
	defer in.Free()
	calls, err := splitFrame(in.Bytes(), calls)
	if err != nil || len(calls) == 0 {
		return calls, err
	}
	if err := a.budget.Wait(a.stream.Context(), len(in.Bytes())+len(calls)*callOverhead); err != nil {
		return calls, err
	}
	if !a.accept(len(calls)) {
		a.budget.Release(len(in.Bytes()) + len(calls)*callOverhead)
		return calls, gateway.ErrDraining()
	}
	a.submit(calls, len(in.Bytes()))
	clear(calls) // they alias the frame's buffer
	return calls, nil
}

// decodeChunk is how many calls of a frame are decoded at a time. The shard validates and stores one chunk while the
// next is decoded.
const decodeChunk = 128

func (a *appender) submit(calls []callWire, overhead int) {
	for i := range calls {
		overhead -= len(calls[i].request)
	}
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
func (a *appender) decode(wires []callWire) []*gateway.Call {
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

func decodeCall(w *callWire, srv *Server) (*event.Commit, error) {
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
