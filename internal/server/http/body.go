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

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
)

// scratch is the memory of one request: what came, and what is made of it.
type scratch struct {
	in, out []byte
}

// keptBytes is the largest memory that is kept for the next request.
const keptBytes = limits.MiB

var scratches = sync.Pool{New: func() any { return new(scratch) }}

func newScratch() *scratch { return scratches.Get().(*scratch) }

func (s *scratch) free() {
	if cap(s.in) > keptBytes {
		s.in = nil
	}
	if cap(s.out) > keptBytes {
		s.out = nil
	}
	scratches.Put(s)
}

// requestOverhead is what a request is taken to cost beside its bytes.
const requestOverhead = 512

type budgetKey struct{}

// withBudget gives each connection its bytes in flight, and each its own while there is no gateway yet.
func (d *Door) withBudget(ctx context.Context, _ net.Conn) context.Context {
	return context.WithValue(ctx, budgetKey{}, &connBudget{door: d})
}

type connBudget struct {
	door *Door
	once sync.Once
	b    *gateway.Budget
}

// budgetOf gives nil for a request that came over no connection of ours.
func budgetOf(c *call) *gateway.Budget {
	b, ok := c.Context().Value(budgetKey{}).(*connBudget)
	if !ok {
		return nil
	}
	b.once.Do(func() { b.b = gateway.NewBudget(c.gate.Limits(), b.door.o.Memory) })
	return b.b
}

// largestBody is what a body may have: a full commit in base64, with the names and quotes of JSON around it.
func largestBody(c *call) int { return 2*c.gate.Limits().CommitBytes + limits.MiB }

// readBody reads a request's body into s. What it gives back must be called when the request is over.
func (d *Door) readBody(w http.ResponseWriter, c *call, s *scratch) (done func(), err error) {
	most := largestBody(c)
	if c.ContentLength > int64(most) {
		return nil, bodyTooLarge(most, c)
	}
	r := room{budget: budgetOf(c)}
	if err := d.fill(w, c, s, most, &r); err != nil {
		r.free()
		return nil, err
	}
	return r.free, nil
}

// firstPiece is how much of a body is read before it takes its part of what all connections may have in flight: who announces
// a body and does not send it takes nothing from others.
const firstPiece = 4 * limits.KiB

// awaitBody bounds how long a body may take to come, if there is one. The deadline stays when nobody reads the body to its end: net/http
// then looks for the rest before it writes the answer, and would wait without an end.
func (d *Door) awaitBody(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 {
		// Answers to tests have no connection, so no deadline.
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(d.o.Settings.ReadTimeout))
	}
}

// discardRest reads what is left of a body that was answered without being read to its end. Many clients look for the answer only when they have
// sent everything: to them a closed connection would be all there is. It takes no memory, and no longer than a body may (awaitBody).
func discardRest(body io.Reader) { _, _ = io.Copy(io.Discard, body) }

// passOver reads a body that says nothing, so that it is not in the way of an answer that goes on.
func (d *Door) passOver(w http.ResponseWriter, c *call) error {
	if c.ContentLength == 0 {
		return nil
	}
	memory := newScratch()
	defer memory.free()
	done, err := d.readBody(w, c, memory)
	if err == nil {
		done()
	}
	return err
}

func (d *Door) fill(w http.ResponseWriter, c *call, s *scratch, most int, r *room) (err error) {
	s.in, err = readUpTo(c.Body, s.in[:0], firstPiece)
	for errors.Is(err, errLonger) && len(s.in) <= most {
		// One whose length is known takes all of it at once, so that it never waits for others who wait for it.
		size := min(2*len(s.in), most)
		if c.ContentLength >= 0 {
			size = int(c.ContentLength)
		}
		if err := r.reserve(c.Context(), size, d.o.Settings.ReadTimeout); err != nil {
			return err
		}
		d.awaitBody(w, c.Request) // the client could not send meanwhile
		s.in, err = readUpTo(c.Body, s.in, size)
	}
	if err == nil {
		err = r.reserve(c.Context(), len(s.in), d.o.Settings.ReadTimeout)
	}
	switch {
	case err == nil:
		c.read = true
		// The connection is watched from now on, to see whether the client leaves.
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
		return nil
	case errors.Is(err, errLonger):
		return bodyTooLarge(most, c)
	case errs.CodeOf(err) == errs.Busy:
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return as(http.StatusRequestTimeout, "request timeout", errs.New(errs.Unavailable, "request body was not received within %s; nothing was written", d.o.Settings.ReadTimeout).With("field", "body"))
	}
	return refuse("body", "incomplete request body: %v", err)
}

var errLonger = errors.New("size limit exceeded")

func readUpTo(r io.Reader, b []byte, most int) ([]byte, error) {
	for {
		if len(b) > most {
			return b, errLonger
		}
		b = slices.Grow(b, 4*limits.KiB)
		n, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		if errors.Is(err, io.EOF) && len(b) <= most {
			return b, nil
		}
		if err != nil && len(b) <= most {
			return b, err
		}
	}
}

func bodyTooLarge(most int, c *call) error {
	return errs.New(errs.TooLarge, "request body exceeds %d bytes (commit_bytes is %d); split the request", most, c.gate.Limits().CommitBytes).
		With("field", "body").With("limit", "commit_bytes")
}
