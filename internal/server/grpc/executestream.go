package grpc

import (
	"bytes"
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/entity"
)

// executor serves one ExecuteStream call.
type executor struct {
	callStream
	names     wire.Names      // interns the strings that repeat across commands
	traced    bool            // the current frame is sampled
	abandoned <-chan struct{} // see entity.Call.Abandoned
}

// execution is a command in flight. It is stored in entity.Call.User.
type execution struct {
	entity.Call
	from *executor
	ticket
	entityBuffer [1]entityID // backs ticket.entities
	reserved     int         // reply budget reserved for the requested state until the reply is queued
}

func (srv *Server) executeStream(stream grpc.ServerStream) error {
	x := &executor{callStream: callStream{pauseForReplies: true}, names: wire.Names{}, abandoned: dropOnCancel(stream.Context())}
	if slices.Contains(metadata.ValueFromIncomingContext(stream.Context(), wire.CallsHeader), wire.IndependentCalls) {
		x.independent = newIndependentCalls()
		if x.abandoned != nil {
			defer x.independent.cancelAll() // includes the transactions
		}
		if err := stream.SetHeader(metadata.Pairs(wire.CallsHeader, wire.IndependentCalls)); err != nil {
			return err
		}
	}
	return x.serve(srv, stream, x)
}

// dropOnCancel returns the stream's Done channel if the client asks that its queued commands end with the stream, and
// otherwise nil. It is not the default, because it can reorder the commands that a client resends on a new stream.
func dropOnCancel(ctx context.Context) <-chan struct{} {
	if slices.Contains(metadata.ValueFromIncomingContext(ctx, streamHeader), "drop-on-cancel") {
		return ctx.Done()
	}
	return nil
}

// submit implements submitter.
func (x *executor) submit(calls []rawCall, overhead int) {
	x.traced = x.server.sampled()
	for len(calls) > decodeChunk {
		x.submitChunk(calls[:decodeChunk], 0)
		calls = calls[decodeChunk:]
	}
	x.submitChunk(calls, overhead)
}

// submitChunk decodes and executes commands, and charges overhead to the last one. Malformed commands are answered
// immediately.
func (x *executor) submitChunk(wires []rawCall, overhead int) {
	now := time.Now()
	store := make([]execution, len(wires))
	calls := make([]*entity.Call, 0, len(wires))
	for i := range wires {
		w, c := &wires[i], &store[i]
		c.from = x
		c.id = w.id
		if x.independent == nil {
			c.size = len(w.request) + callOverhead
		}
		if i == len(wires)-1 {
			c.size += overhead
		}
		if w.err == nil && w.transaction {
			x.transact(w, &c.ticket, now)
			continue
		}
		if c.Err = w.err; c.Err == nil {
			c.Err = decodeExecute(bytes.Clone(w.request), &c.Request, x.names, x.server.gw.Limits())
		}
		if c.Err != nil {
			x.reply(c)
			continue
		}
		if w.timeout > 0 {
			c.Deadline = now.Add(w.timeout)
		}
		c.Done, c.User, c.Abandoned = onExecuted, c, x.abandoned
		if x.independent != nil {
			c.kind = c.Kind
			c.entities = append(c.entityBuffer[:0], entityIDOf("", c.Kind, c.Key))
			c.Err = x.independent.admit(x.budget, &c.ticket, c, wire.CommandCost(len(w.request), c.ReturnState))
		} else {
			calls = x.reserveState(c, calls)
		}
		if c.Err != nil {
			x.reply(c)
			continue
		}
		calls = append(calls, &c.Call)
	}
	x.execute(calls)
}

// reserveState reserves reply budget for the state that a command requests, because the client may be slow to read it.
// If the budget is exhausted, it first executes the pending commands, since only their replies can free budget. It
// returns the commands that are still pending.
func (x *executor) reserveState(c *execution, pending []*entity.Call) []*entity.Call {
	if !c.ReturnState {
		return pending
	}
	size := x.server.gw.Limits().StateBytes
	if x.unsent.Acquire(size) != nil {
		x.execute(pending)
		pending = nil
		if c.Err = x.unsent.Wait(x.stream.Context(), size); c.Err != nil {
			return nil
		}
	}
	c.reserved = size
	return pending
}

func (x *executor) execute(calls []*entity.Call) {
	if len(calls) == 0 {
		return
	}
	if x.traced {
		x.server.traceCommands(x.stream.Context(), calls)
	}
	x.server.gw.Execute(x.caller, calls)
}

// onExecuted is the Done callback of every command.
func onExecuted(call *entity.Call) {
	c := call.User.(*execution)
	if call.Err == nil && call.ReturnState && call.Outcome.State == nil {
		go func() { // a duplicate's stored outcome has no state, so compute it
			call.Err = c.from.server.gw.CompleteState(c.from.stream.Context(), call)
			c.from.reply(c)
		}()
		return
	}
	c.from.reply(c)
}

// reply queues a command's outcome for sending. It does not block.
func (x *executor) reply(c *execution) {
	x.answer(&c.ticket, func(dst []byte) []byte { return appendExecuteReply(dst, c.id, &c.Outcome, c.Err) })
	if c.reserved > 0 {
		x.unsent.Release(c.reserved)
	}
}

// answer queues the reply to a command or a transaction.
func (x *executor) answer(t *ticket, encode func([]byte) []byte) {
	if t.call != nil {
		x.independent.remove(t) // before the reply, after which the client may reuse the ID
	}
	x.put(t.size, encode)
}

// appendExecuteReply appends one reply of an ExecuteStreamResponse.
func appendExecuteReply(dst []byte, id uint64, o *entity.Outcome, err error) []byte {
	r := wire.Reply{ID: id, Error: errorOf(err)}
	if err == nil {
		response := executeResponse(o)
		r.Executed = &response
	}
	return r.Append(dst)
}
