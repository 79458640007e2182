package client

import (
	"context"
	"io"
	"strings"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// handlerConn is the connection over which a handler receives tasks and returns results. It is a gRPC stream
// (streamConn) or a direct link to an embedded node (localConn).
type handlerConn interface {
	// receive waits for the next frame. It returns io.EOF at the end of the stream.
	receive(f *frame) error
	// send sends results and takes ownership of their memory.
	send(o *outbox)
	// startDrain asks the server to stop sending tasks.
	startDrain(reason string)
	// goodbye closes the connection from the handler's side.
	goodbye(reason string)
	// retainsResults reports whether results are passed by reference and retained by the server, so that their memory
	// cannot be reused.
	retainsResults() bool
}

// connectFunc opens a connection that lasts until ctx is done, and performs the Hello/Welcome handshake. from
// identifies the server.
type connectFunc func(ctx context.Context) (l handlerConn, w *gestav1.Welcome, from string, err error)

// attachment is a handler's connection to a server, from the handshake until it closes.
//
// Several runners share it. One runner receives a frame, executes its tasks sequentially and sends the results as a
// batch, while the next runner waits for the next frame. A command therefore costs no goroutine start and no handoff.
// If a runner stays on one task for two watchdog ticks, another runner takes over the rest of its frame.
type attachment struct {
	service  *Service
	worker   *worker
	conn     handlerConn
	cancel   context.CancelFunc
	welcomed bool
	gates    *gates // shared by the attachments of the process
	// secondaries is nil if this attachment is itself a secondary.
	secondaries *secondaries

	// receiving is held by the runner that is waiting for the next frame. A mutex would stop the clock of a synctest bubble.
	receiving chan struct{}
	ended     bool // no more frames will arrive; guarded by receiving
	sending   sync.Mutex
	goodbye   bool // nothing more may be sent; guarded by sending

	mu             sync.Mutex
	runners        map[*runner]struct{}
	idle           int // number of runners waiting for a frame
	runnersWG      sync.WaitGroup
	done           chan struct{} // closed when no more frames will arrive
	err            error
	draining       bool
	serverDraining bool // the server has announced that it will send no more tasks
	drainTimer     *time.Timer
}

const (
	watchdogInterval = 25 * time.Millisecond // how often runners are checked for stalls
	stallTicks       = 2                     // the number of checks without progress that make a stall
	// drainQuietPeriod is how long a draining handler must be idle before it sends Goodbye, so that a frame in flight
	// can still arrive. The server reassigns a later frame to another handler.
	drainQuietPeriod = 100 * time.Millisecond
	// maxRunners limits the number of concurrently stalled commands. At the limit, the process accepts no more.
	maxRunners = 1024
	// resultTarget is the size, in bytes, at which results are sent even if the frame has more tasks.
	resultTarget = 256 << 10
	// retainedResultTarget is the equivalent count for results passed by reference. It is large enough to amortize the
	// handoff, and small enough to keep both sides busy.
	retainedResultTarget = 64
)

// run connects with open and serves tasks until the connection closes. Canceling ctx starts a graceful drain; canceling
// lifetimeCtx, the client's lifetime, closes the connection at once.
func (a *attachment) run(ctx, lifetimeCtx context.Context, open connectFunc) error {
	connCtx, cancel := context.WithCancel(lifetimeCtx)
	a.cancel, a.runners, a.done = cancel, map[*runner]struct{}{}, make(chan struct{})
	a.receiving = make(chan struct{}, 1)
	defer cancel()
	stopDialing := context.AfterFunc(ctx, cancel) // before the handshake, there is nothing to drain
	defer stopDialing()
	l, welcome, from, err := open(connCtx)
	if err != nil {
		return err
	}
	a.conn, a.welcomed = l, true
	isPrimary := a.secondaries != nil
	if isPrimary {
		a.service.Logger.Info("handler attached", "node", welcome.GetNodeId(), "addr", from, "process", welcome.GetProcess())
	}
	if !stopDialing() {
		return ctx.Err()
	}
	defer context.AfterFunc(ctx, func() { a.startDrain(true) })()
	defer a.gates.remove(a)
	stopWatch := make(chan struct{})
	watched := make(chan struct{})
	go func() { defer close(watched); a.watch(stopWatch) }()
	for range a.service.Workers {
		a.startRunner(nil)
	}
	if isPrimary && a.service.OnAttach != nil {
		a.service.OnAttach(welcome.GetNodeId())
	}
	<-a.done
	close(stopWatch)
	<-watched
	a.waitForRunners()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.drainTimer != nil {
		a.drainTimer.Stop()
	}
	return a.err
}

// waitForRunners waits briefly for the runners to exit. It does not wait for stalled ones.
func (a *attachment) waitForRunners() {
	settled := make(chan struct{})
	go func() { defer close(settled); a.runnersWG.Wait() }()
	late := time.NewTimer(drainQuietPeriod)
	defer late.Stop()
	select {
	case <-settled:
	case <-late.C:
	}
}

// next receives a frame and passes it to the worker. It returns false at the end of the stream.
func (a *attachment) next(f *frame) bool {
	a.addIdle(1)
	a.receiving <- struct{}{}
	defer func() { <-a.receiving }()
	defer a.addIdle(-1)
	if a.ended {
		return false
	}
	if err := a.conn.receive(f); err != nil {
		a.end(err)
		return false
	}
	a.worker.accept(f)
	for i := range f.Faults {
		t := &f.Faults[i]
		a.service.Logger.Error("server rejected a handler result", "kind", t.Kind, "key", t.Key, "reason", t.Err)
	}
	for _, warning := range f.Warnings {
		warningLogger(a.service.Logger).Warn(strings.Clone(warning)) // the frame's memory is reused
	}
	for _, invitation := range f.Invitations {
		a.secondaries.accept(invitation)
	}
	if f.Drain != "" {
		a.startDrain(false)
	}
	return true
}

// addIdle adjusts the number of runners that are waiting for a frame.
func (a *attachment) addIdle(n int) {
	a.mu.Lock()
	a.idle += n
	a.mu.Unlock()
}

// end records that no more frames will arrive.
func (a *attachment) end(err error) {
	if err == io.EOF {
		err = nil
	}
	a.ended = true
	a.mu.Lock()
	a.err = err
	a.mu.Unlock()
	a.cancel()
	close(a.done)
}

// hasEnded reports whether no more frames will arrive.
func (a *attachment) hasEnded() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// send sends results, or drops them if Goodbye has been sent.
func (a *attachment) send(o *outbox) {
	a.sending.Lock()
	defer a.sending.Unlock()
	if a.goodbye {
		o.drop()
		return
	}
	a.conn.send(o)
}

// startDrain starts a graceful shutdown: the handler sends Goodbye once it has been idle briefly. own is true if the
// handler rather than the server initiated the drain.
func (a *attachment) startDrain(own bool) {
	a.mu.Lock()
	draining := a.draining
	a.draining = true
	a.serverDraining = a.serverDraining || !own
	if !draining {
		a.drainTimer = time.AfterFunc(a.service.DrainTimeout, a.abort)
	}
	a.mu.Unlock()
	if own {
		a.sendControl(false, "process is shutting down")
	}
}

// abort closes an attachment whose drain timed out.
func (a *attachment) abort() {
	a.sendControl(true, "drain timed out")
	a.cancel()
}

// sendControl sends Goodbye if last is true, and a drain request otherwise.
func (a *attachment) sendControl(last bool, reason string) {
	a.sending.Lock()
	defer a.sending.Unlock()
	switch {
	case a.goodbye:
	case last:
		a.goodbye = true
		a.conn.goodbye(reason)
	default:
		a.conn.startDrain(reason)
	}
}
