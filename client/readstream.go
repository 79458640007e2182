package client

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/api/wire"
)

// fail ends the read with err.
func (r *Reader) fail(err error) {
	r.err = err
	r.stop()
	r.closeStream()
}

// closeStream cancels the current stream, if any.
func (r *Reader) closeStream() {
	if r.stream != nil {
		r.cancel()
		r.stream = nil
	}
}

// decode returns the next event of the frame. It returns nil at the end of the frame or for a malformed event. If
// reuse is set, the next call overwrites the event.
func (r *Reader) decode(reuse bool) *Recorded {
	if r.unread = len(r.events) > 0; !r.unread {
		return nil
	}
	if len(r.chunk) == 0 {
		r.chunk = make([]Recorded, min(chunkEvents, len(r.events)))
	}
	e := &r.chunk[0]
	if err := eventwire.AliasRecorded(r.events[0], e); err != nil {
		r.fail(&Error{Code: CodeInternal, Message: "malformed event from server: " + err.Error(), cause: err})
		return nil
	}
	if r.events = r.events[1:]; !reuse {
		r.chunk = r.chunk[1:]
	}
	r.read++
	r.fresh = false
	r.at.Offset = e.Offset
	if r.opts.Backwards {
		r.at.Offset-- // a backward read includes the event at its starting position
	}
	return e
}

// fill receives the next frame, opening a new stream if necessary.
func (r *Reader) fill() error {
	limitReached := r.opts.Limit > 0 && r.read >= r.opts.Limit
	if len(r.queued) > 0 && !limitReached {
		frame := r.queued[0]
		r.queued = r.queued[1:]
		return r.accept(frame)
	}
	if r.ended || limitReached {
		return io.EOF
	}
	if !r.begun {
		if r.begun = true; r.mayBeShort() && !r.client.longReads.Load() {
			return r.lookUp()
		}
	}
	if r.stream == nil {
		if err := r.open(); err != nil {
			return r.handleFailure(err)
		}
	}
	err := r.stream.RecvMsg(&r.in)
	if err == io.EOF {
		r.ended = true
		r.closeStream()
		return io.EOF
	}
	if err != nil {
		e, _ := errorOf(r.addr, err)
		return r.handleFailure(e)
	}
	r.stopTimer()
	r.client.markResponded()
	r.client.affinity.succeeded()
	if r.node.lastResponse.touch(); r.opts.Follow && !r.responded {
		r.responded = true
		r.client.nodes.requestRefresh() // discover the other nodes, for failover
	}
	r.attempts, r.quietSince, r.authFailures, r.accepted = attempts{}, time.Time{}, 0, true
	return r.accept(r.in.data)
}

// mayBeShort reports whether the read selects its events by key or tag, and can do without cancellation. Expressions
// can be slow.
func (r *Reader) mayBeShort() bool {
	o := &r.opts
	return !o.Follow && o.Where == "" && (r.scope.kind == scopeStream || len(o.Tags) > 0 || len(o.Query.Items) > 0)
}

// lookUp attempts the read as a lookup and queues its frames. If they are incomplete, a stream resumes after them.
func (r *Reader) lookUp() error {
	r.quietSince = time.Now()
	request, err := r.request()
	if err != nil {
		return nil // open reports it
	}
	result, complete, e := r.client.lookup(r.ctx, readLookup, request)
	if e != nil {
		return e
	}
	if r.queued, err = wire.SplitReadResult(result, make([][]byte, 0, 2)); err != nil {
		return &Error{Code: CodeInternal, Message: "malformed frame from server", cause: err}
	}
	if r.ended = complete; len(r.queued) > 0 {
		r.quietSince, r.accepted = time.Time{}, true
	}
	return nil
}

// accept parses a frame and updates the reader's position and status.
func (r *Reader) accept(frame []byte) error {
	f := &r.frame
	if err := f.Read(frame); err != nil {
		return &Error{Code: CodeInternal, Message: "malformed frame from server", cause: err}
	}
	r.events, r.unread = f.Events, true
	r.received += len(frame)
	if long := r.received > longReadBytes; long != r.client.longReads.Load() && r.mayBeShort() {
		r.client.longReads.Store(long)
	}
	if f.ResolvedOffset != 0 {
		r.resolved = f.ResolvedOffset
	}
	if r.unmigrated += f.Unmigrated; r.failure == "" {
		r.failure = strings.Clone(f.FirstUnmigrated)
	}
	if f.Named {
		r.at.Shard, r.at.History, r.known = f.Shard, f.History, true
	}
	if len(f.Events) > 0 || f.Token != "" {
		r.before, r.fresh = r.position, true
		r.position = strings.Clone(f.Token) // a frame with neither leaves the position unchanged
		r.updateOtherShards()
	}
	switch head := f.Head.Token; {
	case head == "" || r.opts.Backwards && r.head != "":
	case head == r.position:
		r.head = r.position // avoids a copy
	default:
		r.head = strings.Clone(head)
	}
	if f.Live {
		r.live = true
		if r.opts.OnLive != nil {
			r.opts.OnLive()
		}
	}
	return nil
}

// updateOtherShards records the frame's positions in the topic's other shards.
func (r *Reader) updateOtherShards() {
	r.others = r.others[:0]
	if r.scope.kind != scopeTopic {
		return
	}
	list, err := position.ParseList(r.position)
	if err != nil {
		return // the server reports the error if the position is used
	}
	for _, p := range list {
		if p.Shard != r.at.Shard {
			r.others = append(r.others, p)
		}
	}
}

// open starts a stream that resumes where the previous one ended.
func (r *Reader) open() *Error {
	if token := r.Position(); token != "" {
		r.from = "pos:" + token
	}
	n := r.client.nodes.current()
	r.token = r.client.tokens.ensure(r.ctx)
	var ctx context.Context
	ctx, r.cancel = context.WithCancel(withTraceMetadata(r.ctx))
	if r.opts.Follow {
		ctx = metadata.AppendToOutgoingContext(ctx, eventwire.Failover, "true")
	}
	r.startTimer()
	stream, err := n.conn.NewStream(ctx, &readDesc, gestav1.Log_Read_FullMethodName, grpc.ForceCodecV2(rawCodec{}))
	if err == nil {
		r.stream, r.addr, r.node, r.live = stream, n.addr, n, false
		r.responded = false
		context.AfterFunc(ctx, r.client.health.watch(n, r.cancel))
		err = r.sendRequest()
	}
	if err != nil {
		r.closeStream()
		r.cancel()
		e, _ := errorOf(n.addr, err)
		e.final = e.final || e.Code == CodeUnavailable && !r.client.everConnected.Load() && r.attempts.n+1 >= r.client.nodes.count()
		r.node = n
		return e
	}
	return nil
}

// startTimer cancels the stream if no frame arrives within the client's timeout, since a node without a leader stays
// silent for a while. A read with Follow has no timeout.
func (r *Reader) startTimer() {
	if r.quietSince.IsZero() {
		r.quietSince = time.Now()
	}
	if !r.opts.Follow {
		r.timer = time.AfterFunc(r.client.opts.Timeout-time.Since(r.quietSince), r.cancel)
	}
}

// stopTimer stops the timer and reports whether it had not yet fired.
func (r *Reader) stopTimer() bool {
	kept := r.timer == nil || r.timer.Stop()
	r.timer = nil
	return kept
}

// sendRequest sends the ReadRequest.
func (r *Reader) sendRequest() error {
	data, err := r.request()
	if err != nil {
		return err
	}
	if err := r.stream.SendMsg(&outFrame{&data}); err != nil && err != io.EOF { // on io.EOF, RecvMsg returns the cause
		return err
	}
	return r.stream.CloseSend()
}

// handleFailure returns nil if the read should be retried after e, and the final error otherwise.
func (r *Reader) handleFailure(e *Error) error {
	late := !r.stopTimer()
	r.closeStream()
	switch {
	case r.closed.Load():
		return errReaderClosed
	case r.ctx.Err() != nil:
		return &Error{Code: CodeUnavailable, Message: "read " + interruptionText(r.ctx.Err()), cause: r.ctx.Err(), final: true}
	case r.client.ctx.Err() != nil:
		return closedError("")
	case late:
		return r.attempts.finalError(&Error{
			Code: CodeUnavailable, cause: context.DeadlineExceeded, final: true,
			Message: fmt.Sprintf("%s did not respond within %v; check the node's status, retry, or use a stale read", r.node.addr, r.client.opts.Timeout),
		})
	case r.opts.JSON && e.Code == CodeUnsupported && !r.accepted:
		r.opts.JSON = false // fall back for an older server
		return nil
	case r.topicMissing(e):
		return r.awaitTopic(e)
	case r.authFailures.shouldRetry(r.ctx, r.client, e, r.token, r.opts.Follow && r.accepted):
		return nil
	case !e.retryable():
		return e
	}
	if r.quietSince.IsZero() {
		r.quietSince = time.Now()
	}
	r.attempts.failed(e)
	if r.client.wrongServer(e, r.attempts.n) || (!r.opts.Follow && r.client.refusedByAll(e, r.attempts.n)) {
		return e
	}
	if !r.opts.Follow && time.Since(r.quietSince) > r.client.opts.Timeout {
		return r.attempts.finalError(abandonedError(false, context.DeadlineExceeded))
	}
	r.client.nodes.markFailed(r.node)
	if nodes := r.client.nodes.count(); r.attempts.n%nodes == 0 {
		r.backOff(e, r.attempts.n/nodes)
	}
	return nil
}

// backOff sleeps after all nodes have failed n times. If the context is done meanwhile, the next attempt detects it.
func (r *Reader) backOff(e *Error, n int) {
	if r.opts.Follow {
		_ = r.outage.wait(r.ctx, r.client.opts.Logger, "reader lost its connection; reconnecting", e)
		return
	}
	_ = sleep(r.ctx, retryDelay(n))
}

// topicMissing reports whether a read with Follow failed because its topic has not been created yet.
func (r *Reader) topicMissing(e *Error) bool {
	return r.opts.Follow && e.Code == CodeNotFound && e.Details["topic"] != "" && r.Position() == "" &&
		!strings.HasPrefix(r.from, "pos:") && !strings.HasPrefix(r.from, "id:")
}

// awaitTopic waits briefly for the topic to be created. A read from the end then begins at the start, because all
// events of the new topic are newer than the read.
func (r *Reader) awaitTopic(e *Error) error {
	if r.attempts, r.quietSince = (attempts{}), (time.Time{}); r.from == "end" {
		r.from = "start"
	}
	if !r.live {
		r.live = true
		if r.opts.OnLive != nil {
			r.opts.OnLive()
		}
	}
	_ = r.outage.wait(r.ctx, r.client.opts.Logger, "reader is waiting for its topic to be created", e)
	return nil
}

// request returns the encoded ReadRequest for the rest of the read.
func (r *Reader) request() ([]byte, error) {
	m := &gestav1.ReadRequest{From: r.from, Backwards: r.opts.Backwards, Follow: r.opts.Follow, Stale: r.opts.Stale, WithStates: r.opts.WithStates, Json: r.opts.JSON,
		Latest: r.opts.Latest, CommitEnds: r.opts.CommitEnds}
	if r.opts.ByTime {
		m.Order = gestav1.ReadOrder_READ_ORDER_RECORDED
	}
	if r.opts.Limit > 0 {
		m.Limit = r.opts.Limit - r.read
	}
	switch r.scope.kind {
	case scopeStream:
		m.Scope = &gestav1.ReadRequest_Stream{Stream: &gestav1.StreamRef{Topic: r.scope.topic, Key: r.scope.key}}
	case scopeTopic:
		m.Scope = &gestav1.ReadRequest_Topic{Topic: r.scope.topic}
	default:
		m.Scope = &gestav1.ReadRequest_Shard{Shard: r.scope.shard}
	}
	if o := r.opts; len(o.Types) > 0 || o.KeyPrefix != "" || len(o.Tags) > 0 || o.Where != "" || len(o.Query.Items) > 0 {
		m.Filter = &gestav1.Filter{Types: o.Types, KeyPrefix: o.KeyPrefix, Tags: o.Tags, Where: o.Where, Query: o.Query.toProto()}
	}
	return proto.Marshal(m)
}

// Clone returns a deep copy of an event.
func Clone(r *Recorded) *Recorded {
	c := *r
	c.ID, c.Type, c.ContentType, c.Source = strings.Clone(r.ID), strings.Clone(r.Type), strings.Clone(r.ContentType), strings.Clone(r.Source)
	c.Topic, c.Key = strings.Clone(r.Topic), strings.Clone(r.Key)
	c.Data = bytes.Clone(r.Data)
	if r.State != nil {
		s := *r.State
		s.Type, s.ContentType, s.Data = strings.Clone(s.Type), strings.Clone(s.ContentType), bytes.Clone(s.Data)
		c.State = &s
	}
	c.Tags = nil
	for _, t := range r.Tags {
		c.Tags = append(c.Tags, strings.Clone(t))
	}
	if r.Metadata != nil {
		c.Metadata = make(map[string]string, len(r.Metadata))
		for k, v := range r.Metadata {
			c.Metadata[strings.Clone(k)] = strings.Clone(v)
		}
	}
	return &c
}
