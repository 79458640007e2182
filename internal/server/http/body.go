package http

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
)

// scratch holds the reusable input and output buffers of one request.
type scratch struct {
	in, out []byte
}

// maxPooledBytes is the capacity of the largest buffer that is kept for reuse.
const maxPooledBytes = limits.MiB

// scratchPool pools the buffers of requests.
var scratchPool = sync.Pool{New: func() any { return new(scratch) }}

// newScratch returns pooled buffers, which the caller must free.
func newScratch() *scratch { return scratchPool.Get().(*scratch) }

// free returns the buffers to the pool, except for oversized ones.
func (s *scratch) free() {
	if cap(s.in) > maxPooledBytes {
		s.in = nil
	}
	if cap(s.out) > maxPooledBytes {
		s.out = nil
	}
	scratchPool.Put(s)
}

// requestOverhead is the estimated memory cost of a request, in addition to its body.
const requestOverhead = 512

// budgetKey is the context key of a connection's connBudget.
type budgetKey struct{}

// withBudget attaches an in-flight budget to a connection. The budget is created on first use, because the gateway may
// not exist yet.
func (srv *Server) withBudget(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, budgetKey{}, &connBudget{server: srv})
}

// connBudget holds the lazily created request budget of one connection.
type connBudget struct {
	server *Server
	once   sync.Once
	b      *gateway.Budget
}

// budgetOf returns the budget of a request's connection, or nil if this server did not accept the connection.
func budgetOf(c *call) *gateway.Budget {
	b, ok := c.Context().Value(budgetKey{}).(*connBudget)
	if !ok {
		return nil
	}
	b.once.Do(func() { b.b = gateway.NewBudget(c.gw.Limits(), b.server.opts.Memory) })
	return b.b
}

// maxBodySize returns the body size limit, which fits a maximum-size commit in base64 plus the JSON syntax.
func maxBodySize(c *call) int { return 2*c.gw.Limits().CommitBytes + limits.MiB }

// readBody reads a request's body into s. The caller must call done when the request ends.
func (srv *Server) readBody(w http.ResponseWriter, c *call, s *scratch) (done func(), err error) {
	limit := maxBodySize(c)
	if c.ContentLength > int64(limit) {
		return nil, bodyTooLarge(limit, c)
	}
	r := reservation{budget: budgetOf(c)}
	if err := srv.fillBody(w, c, s, limit, &r); err != nil {
		r.free()
		return nil, err
	}
	return r.free, nil
}

// unreservedBytes is how much of a body is read before it reserves shared budget. A client that announces a body but
// never sends it therefore takes no budget from others.
const unreservedBytes = 4 * limits.KiB

// setBodyDeadline limits how long the body, if any, may take to arrive. The deadline stays in effect if the handler
// does not read the whole body, because net/http then reads the rest before it responds, and would otherwise wait
// forever.
func (srv *Server) setBodyDeadline(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 {
		// Test recorders have no connection and do not support deadlines.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(srv.opts.Settings.ReadTimeout))
	}
}

// discardRest drains the unread part of a body after the response was sent. Many clients read the response only after
// sending everything, and would otherwise see only a closed connection. Draining uses no memory and is limited by
// setBodyDeadline.
func discardRest(body io.Reader) { _, _ = io.Copy(io.Discard, body) }

// skipBody reads and ignores a body, so that it does not interfere with a streaming response.
func (srv *Server) skipBody(w http.ResponseWriter, c *call) error {
	if c.ContentLength == 0 {
		return nil
	}
	buf := newScratch()
	defer buf.free()
	done, err := srv.readBody(w, c, buf)
	if err == nil {
		done()
	}
	return err
}

// fillBody reads a body of at most limit bytes into s.in, and grows r to cover it.
func (srv *Server) fillBody(w http.ResponseWriter, c *call, s *scratch, limit int, r *reservation) (err error) {
	s.in, err = readUpTo(c.Body, s.in[:0], unreservedBytes)
	for errors.Is(err, errTooLong) && len(s.in) <= limit {
		// If the length is known, reserve it all at once, so that partial reservations cannot deadlock each other.
		size := min(2*len(s.in), limit)
		if c.ContentLength >= 0 {
			size = int(c.ContentLength)
		}
		if err := r.reserve(c.Context(), size, srv.opts.Settings.ReadTimeout); err != nil {
			return err
		}
		srv.setBodyDeadline(w, c.Request) // restart the deadline: the client could not send during the wait
		s.in, err = readUpTo(c.Body, s.in, size)
	}
	if err == nil {
		err = r.reserve(c.Context(), len(s.in), srv.opts.Settings.ReadTimeout)
	}
	switch {
	case err == nil:
		c.bodyRead = true
		// From here on, net/http reads the connection only to detect a disconnect.
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
		return nil
	case errors.Is(err, errTooLong):
		return bodyTooLarge(limit, c)
	case errs.CodeOf(err) == errs.Busy:
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return withStatus(http.StatusRequestTimeout, "request timeout", errs.New(errs.Unavailable, "request body was not received within %s; nothing was written", srv.opts.Settings.ReadTimeout).With("field", "body"))
	}
	return invalidField("body", "incomplete request body: %v", err)
}

// errTooLong is returned by readUpTo when the input exceeds the limit.
var errTooLong = errors.New("size limit exceeded")

// readUpTo appends the rest of r to b. It returns errTooLong, along with the bytes read, once b is longer than limit.
func readUpTo(r io.Reader, b []byte, limit int) ([]byte, error) {
	for {
		if len(b) > limit {
			return b, errTooLong
		}
		b = slices.Grow(b, 4*limits.KiB)
		n, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if errors.Is(err, io.EOF) && len(b) <= limit {
			return b, nil
		}
		if err != nil && len(b) <= limit {
			return b, err
		}
	}
}

// bodyTooLarge returns the error for a body of more than limit bytes.
func bodyTooLarge(limit int, c *call) error {
	return errs.New(errs.TooLarge, "request body exceeds %d bytes (commit_bytes is %d); split the request", limit, c.gw.Limits().CommitBytes).
		With("field", "body").With("limit", "commit_bytes")
}
