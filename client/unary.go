package client

import (
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// effect tells what a lost answer leaves open.
type effect uint8

const (
	reading   effect = iota // nothing: it is asked again, if need be while another node still works on it
	repeating               // nothing, as long as it is asked again only after that: the call has an id
	writing                 // whether it was done: that is for the caller to find out, as these calls have no ids
)

// unary makes a call until it has an answer that is not to be retried, or its time is over.
func unary[M any](ctx context.Context, c *Client, kind effect, call func(context.Context, Conn) (M, error)) (M, error) {
	ctx, cancel := timeout(telling(ctx), c.opts.Timeout)
	defer cancel()
	ends, _ := ctx.Deadline()
	last := ahead(time.Until(ends))
	var none M
	var tried attempts
	var refused refusals
	older := 0 // nodes that did not know the call
	for {
		if c.ctx.Err() != nil {
			return none, tried.verdict(closedError(""))
		}
		n, shown := c.nodes.use(), c.proof.ready(ctx)
		m, n, err := once(ctx, c, kind, n, call)
		if err == nil {
			c.met()
			c.member.works()
			return m, nil
		}
		e := c.failure(ctx, n.addr, kind, err)
		if refused.goOn(ctx, c, e, shown, false) {
			continue
		}
		if e.lacking {
			if older++; older < c.nodes.count() { // while a cluster is upgraded, another one may
				c.nodes.skip(n)
				continue
			}
		}
		tried.failed(e)
		if !e.retryable() || kind == writing && e.Code == CodeUnknownOutcome {
			return none, tried.verdict(e)
		}
		if time.Until(ends) < last {
			return none, tried.verdict(e.late())
		}
		c.nodes.leave(n)
		if tried.n%c.nodes.count() != 0 {
			continue
		}
		if !c.contact.Load() || c.misled(e, tried.n) || c.opts.NoWait && e.Details["reason"] == "starting" {
			return none, e
		}
		if err := sleep(ctx, pause(tried.n/c.nodes.count())); err != nil {
			return none, tried.verdict(&Error{Code: CodeUnavailable, Message: "timed out waiting for a response", cause: err, final: true})
		}
	}
}

// misled reports whether what answers the client, at all its addresses, was never a server of Gesta: then a wrong one was given, and trying
// again does not help.
func (c *Client) misled(e *Error, tries int) bool {
	return e.foreign && !c.answered.Load() && tries >= c.nodes.count()
}

// silence is how long a node may leave a question unanswered before another is asked too, which is longer than an election.
const silence = 1500 * time.Millisecond

// once makes one attempt, and tells which node it was that answered. When a node that is read from is silent, another is asked as well,
// and the first answer counts: the node may be frozen, or cut off from the others.
func once[M any](ctx context.Context, c *Client, kind effect, n *node, call func(context.Context, Conn) (M, error)) (M, *node, error) {
	if kind != reading {
		defer time.AfterFunc(silence, func() { c.check(n) }).Stop()
		m, err := call(ctx, n.conn)
		return m, n, err
	}
	type answer struct {
		m    M
		node *node
		err  error
	}
	var other answer // is there when answered is done and ctx is not
	answered, giveUp := context.WithCancel(ctx)
	defer giveUp()
	late := time.AfterFunc(silence, func() {
		if other.node = c.nodes.beside(n); other.node == nil {
			c.check(n)
			return
		}
		c.nodes.leave(n)
		other.m, other.err = call(ctx, other.node.conn)
		if other.err == nil || !c.failure(ctx, other.node.addr, kind, other.err).retryable() {
			giveUp()
		}
	})
	m, err := call(answered, n.conn)
	if err == nil || late.Stop() || answered.Err() == nil || ctx.Err() != nil {
		return m, n, err
	}
	return other.m, other.node, other.err
}

// failure is the error of one attempt.
func (c *Client) failure(ctx context.Context, addr string, kind effect, err error) *Error {
	e, named := errorOf(addr, err)
	if named {
		c.met()
		return e
	}
	if kind == writing && !undialled(err) {
		e = writeErrorOf(addr, err)
	}
	if cause := ctx.Err(); cause != nil {
		e.cause, e.final = cause, true
	}
	// The server measures the call's time as well, and may say that it is over a moment before ctx does.
	e.final = e.final || errors.Is(e.cause, context.DeadlineExceeded)
	return e
}

// undialled reports whether the call never left, because there was no connection.
func undialled(err error) bool {
	st, _ := status.FromError(err)
	return st.Code() == codes.Unavailable && strings.HasPrefix(st.Message(), unconnected)
}

// unconnected is how gRPC begins to say that there is no connection.
const unconnected = "connection error"
