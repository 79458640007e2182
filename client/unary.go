package client

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// callKind determines how a call is retried after its response is lost.
type callKind uint8

const (
	readCall       callKind = iota // safe to retry, even while another node is still processing it
	queryCall                      // like readCall, but may be slow, so it is not sent to two nodes at once
	idempotentCall                 // has an ID, so it is safe to retry after the previous attempt has ended
	writeCall                      // has no ID, so an unknown outcome is returned to the caller
)

// unary makes a unary call and retries it until it succeeds, fails permanently, or times out.
func unary[M any](ctx context.Context, c *Client, kind callKind, call func(context.Context, Conn) (M, error)) (M, error) {
	ctx, cancel := timeout(withTraceMetadata(ctx), c.opts.Timeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	last := deadlineMargin(time.Until(deadline))
	var none M
	var tried attempts
	var refused authFailures
	var e *Error // of the previous attempt
	older := 0   // nodes that do not implement the call
	for {
		if c.ctx.Err() != nil {
			return none, tried.finalError(closedError(""))
		}
		n, token := c.nodes.current(), c.tokens.ensure(ctx)
		if e != nil && time.Now().After(retryCutoff(deadline, last)) {
			return none, tried.finalError(e.withDeadlineExceeded())
		}
		m, n, err := attemptOnce(ctx, c, kind, n, call)
		if err == nil {
			c.markResponded()
			c.affinity.succeeded()
			return m, nil
		}
		e = c.failure(ctx, n.addr, kind, err)
		if refused.shouldRetry(ctx, c, e, token, false) {
			continue
		}
		if e.unimplemented {
			if older++; older < c.nodes.count() { // during a rolling upgrade, another node may implement it
				c.nodes.skip(n)
				continue
			}
		}
		tried.failed(e)
		if !e.retryable() || kind == writeCall && e.Code == CodeUnknownOutcome {
			return none, tried.finalError(e)
		}
		if time.Until(deadline) < last {
			return none, tried.finalError(e.withDeadlineExceeded())
		}
		c.nodes.markFailed(n)
		if tried.n%c.nodes.count() != 0 {
			continue
		}
		if !c.everConnected.Load() || c.refusedByAll(e, tried.n) || c.opts.NoWait && e.Details["reason"] == "starting" {
			return none, cmp.Or(tried.unknown, e)
		}
		if err := sleepBeforeRetry(ctx, retryDelay(tried.n/c.nodes.count())); err != nil {
			return none, tried.finalError(&Error{Code: CodeUnavailable, Message: "timed out waiting for a response", cause: err, final: true})
		}
	}
}

// refusedByAll reports whether e is the refusal of a proxy or another server, and all addresses have been tried. A call
// with a deadline then fails at once.
func (c *Client) refusedByAll(e *Error, tries int) bool { return e.foreign && tries >= c.nodes.count() }

// wrongServer reports whether all addresses have been tried and only servers other than Gesta have ever responded. The
// addresses are then wrong, and retrying cannot help.
func (c *Client) wrongServer(e *Error, tries int) bool {
	return c.refusedByAll(e, tries) && !c.everResponded.Load()
}

// hedgeDelay is how long a node may take to respond before the call is also sent to another. It exceeds the duration of
// an election.
const hedgeDelay = 1500 * time.Millisecond

// attemptOnce makes one attempt and returns the node that responded. A read is hedged: if the node stays silent, for
// example because it is frozen or partitioned, a second node is tried and the first response wins.
func attemptOnce[M any](ctx context.Context, c *Client, kind callKind, n *node, call func(context.Context, Conn) (M, error)) (M, *node, error) {
	if kind != readCall {
		defer time.AfterFunc(hedgeDelay, func() { c.checkConnection(n) }).Stop()
		m, err := call(ctx, n.conn)
		return m, n, err
	}
	type attemptResult struct {
		m    M
		node *node
		err  error
	}
	var other attemptResult // set if answered is done and ctx is not
	attemptCtx, cancelAttempt := context.WithCancel(ctx)
	defer cancelAttempt()
	late := time.AfterFunc(hedgeDelay, func() {
		if other.node = c.nodes.alternative(n); other.node == nil {
			c.checkConnection(n)
			return
		}
		c.nodes.markFailed(n)
		other.m, other.err = call(ctx, other.node.conn)
		if other.err == nil || !c.failure(ctx, other.node.addr, kind, other.err).retryable() {
			cancelAttempt()
		}
	})
	defer late.Stop()
	m, err := call(attemptCtx, n.conn)
	if err == nil || late.Stop() || attemptCtx.Err() == nil || ctx.Err() != nil {
		return m, n, err
	}
	return other.m, other.node, other.err
}

// failure converts the gRPC error of one unary attempt to an *Error. A write that may have reached the server gets
// CodeUnknownOutcome.
func (c *Client) failure(ctx context.Context, addr string, kind callKind, err error) *Error {
	e, fromServer := errorOf(addr, err)
	if fromServer {
		c.markResponded()
		return e
	}
	if connectionBroke(err) || notProcessed(err) {
		c.everConnected.Store(true)
	}
	if kind != readCall && kind != queryCall && !neverSent(err) {
		e = writeErrorOf(addr, err, c.everResponded.Load())
	}
	if cause := ctx.Err(); cause != nil {
		e.cause, e.final = cause, true
	}
	// The server also enforces the deadline, and may report its expiry just before ctx does.
	e.final = e.final || errors.Is(e.cause, context.DeadlineExceeded)
	return e
}

// neverSent reports whether err means that a call was not sent because there was no connection.
func neverSent(err error) bool {
	st, _ := status.FromError(err)
	return st.Code() == codes.Unavailable && strings.HasPrefix(st.Message(), connectionErrorPrefix)
}

// connectionBroke reports whether err means that an established connection broke during a call. The address is then
// correct, so even a client's first call is retried.
func connectionBroke(err error) bool {
	st, _ := status.FromError(err)
	closed := st.Code() == codes.Unavailable && strings.HasPrefix(st.Message(), "error reading from server")
	return closed || strings.Contains(st.Message(), streamReset)
}

// connectionErrorPrefix is the prefix of gRPC's message for a failed connection.
const connectionErrorPrefix = "connection error"
