package http

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// chunkBytes is the approximate size of each write of a streaming response.
const chunkBytes = 64 * limits.KiB

// retryMillis is how long a browser waits before it reconnects.
const retryMillis = 2000

// streamEvents sends events as NDJSON or server-sent events until the read ends or the client disconnects.
func (srv *Server) streamEvents(w http.ResponseWriter, c *call, r *readParams) error {
	if err := srv.skipBody(w, c); err != nil {
		return err
	}
	srv.streams.Add(1)
	defer srv.streams.Add(-1)
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	if r.spec.Follow {
		defer context.AfterFunc(srv.draining, cancel)()
	}
	f := &streamWriter{readParams: r, w: w, control: http.NewResponseController(w), cancel: cancel, timeout: srv.opts.Settings.WriteTimeout, heartbeatInterval: srv.opts.Settings.Heartbeat}
	f.clearDeadline()
	defer f.stop()
	if r.spec.Follow {
		defer time.AfterFunc(min(maxHeaderDelay, f.heartbeatInterval), func() { f.begin(event.Batch{}) }).Stop()
	}
	reader, b, err := startRead(ctx, c, r)
	if r.spec.Follow && isUnknownTopic(err) {
		f.begin(event.Batch{})
		if err = awaitTopic(ctx, c, r); err == nil {
			reader, b, err = startRead(ctx, c, r)
		}
	}
	if reader != nil {
		defer reader.Close()
	}
	if err != nil && err != io.EOF && f.cancelBegin() {
		return srv.drainError(r, err)
	}
	f.begin(b)
	for err == nil {
		if err = f.sendBatch(b); err == nil {
			b, err = reader.Next(ctx)
		}
	}
	f.end(srv.drainError(r, err))
	return nil
}

// maxHeaderDelay is the longest that a read in follow mode waits before sending its headers. Without a leader the first
// batch can take a long time, and proxies give up on a server that sends nothing.
const maxHeaderDelay = time.Second

// startRead opens a reader and returns its first batch, which usually arrives immediately, even if it is empty. An
// error up to that point can still be sent as an ordinary error response.
func startRead(ctx context.Context, c *call, r *readParams) (reader event.Reader, b event.Batch, err error) {
	if reader, err = c.gw.Read(ctx, c.caller, r.shard, r.spec); err != nil {
		return nil, b, err
	}
	if b, err = reader.Next(ctx); err != nil && err != io.EOF {
		reader.Close()
		return nil, b, err
	}
	return reader, b, err
}

// topicPollInterval is how often a read in follow mode checks this node's in-memory catalog for a missing topic.
const topicPollInterval = 100 * time.Millisecond

// awaitTopic waits until the topic exists. All of its events are then new, so a read from the end is changed to read
// from the start.
func awaitTopic(ctx context.Context, c *call, r *readParams) error {
	tick := time.NewTicker(topicPollInterval)
	defer tick.Stop()
	for !c.gw.HasTopic(r.spec.Topic) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if r.spec.From.Kind == event.End {
		r.spec.From = event.Point{Kind: event.Start}
	}
	return nil
}

// drainError replaces the cancellation error of a read in follow mode that was stopped by Close with ErrDraining.
func (srv *Server) drainError(r *readParams, err error) error {
	if r.spec.Follow && errors.Is(err, context.Canceled) && srv.draining.Err() != nil {
		return gateway.ErrDraining()
	}
	return err
}

// streamWriter writes a streaming response. It borrows its buffers for each batch, so that a waiting reader uses little
// memory.
type streamWriter struct {
	*readParams
	w                 http.ResponseWriter
	control           *http.ResponseController
	cancel            context.CancelFunc // called when a write to the client fails
	timeout           time.Duration
	heartbeatInterval time.Duration

	mu             sync.Mutex // guards writes and the fields below, which the heartbeat shares
	started        bool       // headers were sent, or an error response will be
	heartbeatTimer *time.Timer
	stopped        bool
	err            error
	reached        []byte // position token that the reader has reached
	sent           []byte // last position token sent to the client

	unmigrated event.Unmigrated // for NDJSON, which reports the total in its last line
}

// begin sends the headers and, for server-sent events, the reconnection delay.
func (s *streamWriter) begin(first event.Batch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.started {
		return
	}
	s.started = true
	h := s.w.Header()
	h.Set("Cache-Control", "no-store")
	h.Set("Vary", "Accept")
	h.Set("X-Accel-Buffering", "no")
	if first.ResolvedOffset > 0 {
		h.Set("Gesta-Resolved-Offset", strconv.FormatUint(first.ResolvedOffset, 10))
	}
	if s.format == formatNDJSON {
		h.Set("Content-Type", typeNDJSON)
		s.w.WriteHeader(http.StatusOK)
		s.send(nil)
		return
	}
	h.Set("Content-Type", typeSSE)
	s.w.WriteHeader(http.StatusOK)
	s.send(appendRetry(nil))
	s.heartbeatTimer = time.AfterFunc(s.heartbeatInterval, s.heartbeat)
}

// cancelBegin reports whether the response has not started, so that an error can still replace it. After this call,
// begin does nothing.
func (s *streamWriter) cancelBegin() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	started := s.started
	s.started = true
	return !started
}

// appendRetry appends the server-sent event field that sets the client's reconnection delay.
func appendRetry(dst []byte) []byte {
	return append(strconv.AppendInt(append(dst, "retry: "...), retryMillis, 10), "\n\n"...)
}

// clearDeadline removes the write deadline, because a streaming response may be idle indefinitely. With HTTP/2, a
// deadline that expires even while nothing is being written would end the response.
func (s *streamWriter) clearDeadline() { _ = s.control.SetWriteDeadline(time.Time{}) }

// stop stops the heartbeat, including one that has already fired.
func (s *streamWriter) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
	if s.heartbeatTimer != nil {
		s.heartbeatTimer.Stop()
	}
}

// send writes and flushes b. After one failure, later calls do nothing. The caller must hold s.mu.
func (s *streamWriter) send(b []byte) {
	if s.err != nil || s.stopped {
		return
	}
	_ = s.control.SetWriteDeadline(time.Now().Add(s.timeout))
	if _, s.err = s.w.Write(b); s.err == nil {
		s.err = s.control.Flush()
	}
	s.clearDeadline()
	if s.err != nil {
		s.cancel()
	}
	if s.heartbeatTimer != nil {
		s.heartbeatTimer.Reset(s.heartbeatInterval)
	}
}

// heartbeat sends a comment so that the client, the server and proxies see that the connection is alive. If the reader
// has advanced past filtered events, it also sends the position, so that a reconnecting client resumes there.
func (s *streamWriter) heartbeat() {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := []byte(":\n")
	if !bytes.Equal(s.reached, s.sent) {
		b = appendID(b, s.reached)
		s.sent = append(s.sent[:0], s.reached...)
	}
	s.send(append(b, '\n'))
}

// appendID appends the ID line of a server-sent event. The ID is a position token.
func appendID(dst, token []byte) []byte {
	return append(append(append(dst, "id: "...), token...), '\n')
}

// sendBatch sends a batch, in several chunks if it is large.
func (s *streamWriter) sendBatch(b event.Batch) error {
	buf := newScratch()
	defer buf.free()
	s.mu.Lock()
	defer s.mu.Unlock()
	buf.out = buf.out[:0]
	var view eventwire.Recorded
	for _, e := range b.Events {
		if err := s.encodeEvent(buf, e, &view, &b); err != nil {
			return err
		}
		if len(buf.out) >= chunkBytes {
			s.send(buf.out)
			buf.out = buf.out[:0]
		}
	}
	if b.Unmigrated.Events > 0 && s.format == formatSSE {
		buf.out = appendUnmigrated(append(buf.out, "event: unmigrated\ndata: "...), b.Unmigrated)
		buf.out = append(buf.out, "\n\n"...)
	}
	s.unmigrated.Add(b.Unmigrated)
	s.reached = b.Position.AppendAmong(s.reached[:0], b.Others)
	if b.Live && s.format == formatSSE {
		buf.out = appendLive(buf.out, s.reached)
		s.sent = append(s.sent[:0], s.reached...)
	}
	if len(buf.out) > 0 || b.Live {
		s.send(buf.out)
	}
	return s.err
}

// encodeEvent appends the event e of batch b to buf.out, as an NDJSON line or a server-sent event. view is scratch
// space.
func (s *streamWriter) encodeEvent(buf *scratch, e []byte, view *eventwire.Recorded, b *event.Batch) (err error) {
	if s.format == formatNDJSON {
		if buf.out, err = s.encoder.append(buf.out, e, view); err == nil {
			buf.out = append(buf.out, '\n')
		}
		return err
	}
	// The ID precedes the data, but the event's offset is known only after encoding, so encode into a separate buffer.
	if buf.in, err = s.encoder.append(buf.in[:0], e, view); err != nil {
		return err
	}
	s.sent = s.positionOf(b.Position, view.Offset).AppendAmong(s.sent[:0], b.Others)
	buf.out = appendID(buf.out, s.sent)
	buf.out = append(append(buf.out, "data: "...), buf.in...)
	buf.out = append(buf.out, "\n\n"...)
	return nil
}

// appendLive appends the "live" event, which signals that the reader has caught up and is now following.
func appendLive(dst, token []byte) []byte {
	dst = appendID(append(dst, "event: live\n"...), token)
	dst = append(append(append(dst, `data: {"position":"`...), token...), `"}`...)
	return append(dst, "\n\n"...)
}

// end writes the end of the read, or the error that ended it early, as a server-sent event or a final NDJSON line.
// After an error, it aborts an NDJSON response so that clients cannot mistake it for complete.
func (s *streamWriter) end(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	whole := err == io.EOF
	if s.format == formatSSE && whole {
		s.send([]byte("event: end\ndata: {}\n\n"))
	}
	if s.format == formatNDJSON && whole && s.unmigrated.Events > 0 {
		s.send(append(appendUnmigrated([]byte(`{"unmigrated":`), s.unmigrated), "}\n"...))
	}
	if whole {
		return
	}
	problemJSON, _ := json.Marshal(problemOf(err))
	if s.format == formatSSE {
		s.send(appendProblem(nil, problemJSON))
		return
	}
	s.send(append(append([]byte(`{"problem":`), problemJSON...), "}\n"...))
	panic(http.ErrAbortHandler)
}

// appendProblem appends a server-sent event that contains a problem document.
func appendProblem(dst, problem []byte) []byte {
	return append(append(append(dst, "event: problem\ndata: "...), problem...), "\n\n"...)
}

// wantsRetryStream reports whether a request comes from an EventSource or similar client and failed with a retryable
// error. An EventSource reconnects after a dropped connection, but never after a status other than 200.
func wantsRetryStream(c *call, found *route, err error) bool {
	if found == nil || !found.streaming || c.Method != http.MethodGet || c.ContentLength != 0 {
		return false
	}
	format, refused := negotiate(c.Header)
	retry := errs.RowOf(errs.CodeOf(err)).Retry
	return refused == nil && format == formatSSE && (retry == errs.RetryLater || retry == errs.RetryYes)
}

// writeRetryStream responds with an event stream that contains only the error.
func writeRetryStream(w http.ResponseWriter, err error) {
	h := w.Header()
	h.Set("Content-Type", typeSSE)
	h.Set("Cache-Control", "no-store")
	h.Set("Vary", "Accept")
	w.WriteHeader(http.StatusOK)
	problem, _ := json.Marshal(problemOf(err))
	_, _ = w.Write(appendProblem(appendRetry(nil), problem))
}
