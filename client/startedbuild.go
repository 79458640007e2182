package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client/internal/warninglog"
)

// startedBuild is the client's side of Builds.StartBuild. One goroutine keeps that call open for the client's lifetime,
// because the server deletes the tables of a build that has no connected process.
type startedBuild struct {
	client      *Client
	service     Service
	declaration *gestav1.BuildDeclaration
	stopServing func() // nil unless the handler has attached

	stateVersions map[string]*uint32 // by kind

	tables      atomic.Pointer[string]
	obstacle    atomic.Pointer[string] // why the build is not ready
	isRehearsal atomic.Bool

	applied, ready milestone
	// fail ends the start with an error. It has no effect afterwards.
	fail context.CancelCauseFunc
	// noServer fails a start without a deadline. It runs while no call is responding.
	noServer *time.Timer
}

// milestone is closed when a step of the start is complete. Only one goroutine calls reach.
type milestone chan struct{}

func (m milestone) isReached() bool {
	select {
	case <-m:
		return true
	default:
		return false
	}
}

func (m milestone) reach() {
	if !m.isReached() {
		close(m)
	}
}

func (m milestone) await(ctx context.Context) error {
	select {
	case <-m:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func newStartedBuild(c *Client, s Service, declaration *gestav1.BuildDeclaration) *startedBuild {
	b := &startedBuild{client: c, service: s, declaration: declaration, applied: make(milestone), ready: make(milestone)}
	b.stateVersions = map[string]*uint32{}
	for _, k := range declaration.GetKinds() {
		b.stateVersions[k.GetName()] = new(k.GetState().GetVersion())
	}
	b.tables.Store(new(""))
	b.obstacle.Store(new("no server has responded"))
	return b
}

// serverTimeout returns how long a start without a deadline waits for a server.
func (b *startedBuild) serverTimeout() time.Duration {
	return max(b.client.opts.Timeout, startupTimeout)
}

// start applies the build, attaches its handler, and waits until it is ready.
func (b *startedBuild) start(ctx context.Context, serve serveFunc) error {
	if ctx.Err() != nil {
		return b.abandoned(ctx.Err())
	}
	starting, fail := context.WithCancelCause(context.WithoutCancel(ctx))
	defer fail(nil)
	b.fail = fail
	stopWatching := context.AfterFunc(ctx, func() { b.abandon(ctx.Err()) })
	defer stopWatching()
	timeOut := func() {
		if _, hasDeadline := ctx.Deadline(); !hasDeadline || ctx.Err() != nil { // a rehearsal can outlast the deadline
			b.abandon(context.DeadlineExceeded)
		}
	}
	b.noServer = time.AfterFunc(b.serverTimeout(), timeOut)
	b.client.background.Go(b.run)
	if err := b.applied.await(starting); err != nil {
		return err
	}
	if b.declaration.GetServes() && len(b.service.Kinds) > 0 {
		noWelcome := time.AfterFunc(b.serverTimeout(), timeOut)
		stop, err := b.client.serveInBackground(starting, b.service, serve)
		noWelcome.Stop()
		if err != nil {
			fail(err)
			return context.Cause(starting)
		}
		b.stopServing = stop
	}
	return b.ready.await(starting)
}

// abandon ends the start because of a cancellation or a timeout. A rehearsal may take any time.
func (b *startedBuild) abandon(cause error) {
	if !b.isRehearsal.Load() || errors.Is(cause, context.Canceled) {
		b.fail(b.abandoned(cause))
	}
}

func (b *startedBuild) abandoned(cause error) *Error {
	message := fmt.Sprintf("service %s did not start (%s): %s", b.service.Name, interruptionText(cause), *b.obstacle.Load())
	return &Error{Code: CodeUnavailable, Message: message, cause: cause}
}

// run repeats the call until the client is closed or the start is refused.
func (b *startedBuild) run() {
	defer b.noServer.Stop()
	c := b.client
	var interruption outage
	var refused authFailures
	n := c.nodes.current()
	for attempts := 1; ; attempts++ {
		token := c.tokens.ensure(c.ctx)
		responded, err := b.call(n)
		if c.ctx.Err() != nil {
			return
		}
		if responded {
			refused = 0
			b.isRehearsal.Store(false)
			b.noServer.Reset(b.serverTimeout())
		}
		e := b.failure(n, err)
		b.obstacle.Store(&e.Message)
		if refused.shouldRetry(c.ctx, c, e, token, b.applied.isReached()) {
			continue
		}
		// The next attempt detects that the client was closed during a delay.
		switch {
		case e.retryable() && !c.wrongServer(e, attempts):
			_ = interruption.wait(c.ctx, b.service.Logger, "build is not connected; retrying", e)
		case b.ready.isReached():
			warningLogger(b.service.Logger).Error("build cannot keep its tables; retrying",
				"service", b.service.Name, "error", e, "delay", restartDelay)
			_ = sleep(c.ctx, restartDelay)
		default:
			b.fail(e)
			return
		}
		if !c.embedded { // the client of an embedded node has no credentials for the others
			c.nodes.markFailed(n)
			n = c.nodes.current()
		}
	}
}

// call makes one call, and returns why it ended. An interrupted start is repeated in full, which is idempotent.
func (b *startedBuild) call(n *node) (responded bool, _ error) {
	c := b.client
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	defer c.health.watch(n, cancel)()
	request := &gestav1.StartBuildRequest{Declaration: b.declaration}
	if b.ready.isReached() {
		request.Resumed = b.tables.Load()
	}
	stream, err := gestav1.NewBuildsClient(n.conn).StartBuild(ctx, request)
	if err != nil {
		return false, err
	}
	for {
		response, err := stream.Recv()
		if err != nil {
			return responded, err
		}
		if !responded {
			responded = true
			b.noServer.Stop()
			c.markResponded()
			c.affinity.succeeded()
			c.nodes.requestRefresh() // discover the other nodes, for failover
		}
		n.lastResponse.touch()
		b.receive(response)
	}
}

func (b *startedBuild) receive(r *gestav1.StartBuildResponse) {
	if r.GetTables() != "" {
		b.tables.Store(&r.Tables)
	}
	if r.GetRehearsal() {
		b.isRehearsal.Store(true)
	}
	warnings := r.GetWarnings()
	obstacle := "waiting for its views and constraints"
	switch {
	case r.GetReady():
		obstacle = "no server has accepted its handler"
	case r.GetWaitingFor() != "":
		obstacle = "waiting for " + r.GetWaitingFor()
		warnings = append(warnings, "service "+b.service.Name+" is "+obstacle)
	}
	b.obstacle.Store(&obstacle)
	c := b.client
	c.serverWarnings.Report(c.ctx, warningLogger(b.service.Logger), warninglog.Response{Warnings: warnings})
	if r.GetWaitingFor() == "" { // progress can precede the apply
		b.applied.reach()
	}
	if r.GetReady() {
		b.ready.reach()
	}
}

// failure converts the error that ended a call.
func (b *startedBuild) failure(n *node, err error) *Error {
	if errors.Is(err, io.EOF) {
		return &Error{Code: CodeUnavailable, Message: "node " + n.addr + " ended the call"}
	}
	e := b.client.failure(b.client.ctx, n.addr, queryCall, err)
	if e.unimplemented && !e.foreign {
		message := "node " + n.addr + " does not support Start; upgrade the cluster to release 0.6 or later"
		return &Error{Code: CodeUnsupported, Message: message, cause: err}
	}
	return e
}

// drain finishes the commands in progress, and detaches the handler. b may be nil.
func (b *startedBuild) drain() {
	if b != nil && b.stopServing != nil {
		b.stopServing()
	}
}

// tableNames returns the value that selects the build's definitions of its views. b may be nil.
func (b *startedBuild) tableNames() string {
	if b == nil {
		return ""
	}
	return *b.tables.Load()
}

// queryRequest encodes a query, with the settings of the client's build if it has one.
func (c *Client) queryRequest(ctx context.Context, q Query) (*gestav1.QueryRequest, error) {
	if c.build == nil {
		c.warnOfParameters(ctx, q)
		return q.request()
	}
	request, err := q.withStoredValues().request()
	if err == nil {
		request.Typed = true
		request.Strict = true
		request.Tables = c.build.tableNames()
	}
	return request, err
}
