package client

import (
	"context"
	"io"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// carrier is what an attachment's frames go by.
type carrier interface {
	// receive waits for the next frame; io.EOF: there is none.
	receive(f *frame) error
	// send takes results, and their memory.
	send(o *outbox)
	drain(reason string)
	// goodbye ends it from this side.
	goodbye(reason string)
	// lasting tells that results are handed over as they are, and kept by the other side.
	lasting() bool
}

// reach opens a line, which ends with ctx, and says hello on it. from names the other side.
type reach func(ctx context.Context) (l carrier, w *gestav1.Welcome, from string, err error)

// attachment is a line to a server: from its hello to its end.
//
// A few runners share it. One of them receives a frame, does its tasks one after the other, and sends the results together, while
// the next one waits for the next frame: so no goroutine is started, and no task handed over, for a command. When a runner has
// been at the same task for two beats of the watch, another takes over the rest of its frame.
type attachment struct {
	service  *Service
	worker   *worker
	line     carrier
	cancel   context.CancelFunc
	welcomed bool

	receiving sync.Mutex // who holds it waits for the next frame
	ended     bool       // guarded by receiving: there is no next frame
	sending   sync.Mutex
	goodbye   bool // guarded by sending: nothing is sent any more

	mu       sync.Mutex
	runners  map[*runner]struct{}
	idle     int // runners that wait for a frame
	all      sync.WaitGroup
	over     chan struct{} // closed when there is no next frame
	err      error
	draining bool
	told     bool // the server has said that no more tasks come
	bye      *time.Timer
}

const (
	beat = 25 * time.Millisecond // of the watch over runners
	// lull is how long nothing must have been in hand, after the handler or the server asked to drain, before the handler says
	// goodbye: a frame that was on its way has come by then. If one comes later, the server asks another handler.
	lull = 100 * time.Millisecond
	// mostRunners bounds the commands that hang at the same time; the process takes no more when that many do.
	mostRunners = 1024
	// resultTarget is the size, in bytes, at which results are sent although more of the frame's tasks wait.
	resultTarget = 256 << 10
	// keptTarget is the same for results that are handed over as they are: enough to share what handing over costs, and few enough that
	// both sides are at work.
	keptTarget = 64
)

// run serves until the line ends, which it does with life.
func (a *attachment) run(ctx, life context.Context, open reach) error {
	lineCtx, cancel := context.WithCancel(life)
	a.cancel, a.runners, a.over = cancel, map[*runner]struct{}{}, make(chan struct{})
	defer cancel()
	stopDialling := context.AfterFunc(ctx, cancel) // until there is something to drain
	defer stopDialling()
	l, w, from, err := open(lineCtx)
	if err != nil {
		return err
	}
	a.line, a.welcomed = l, true
	a.service.Logger.Info("handler attached", "node", w.GetNodeId(), "addr", from, "process", w.GetProcess())
	if !stopDialling() {
		return ctx.Err()
	}
	defer context.AfterFunc(ctx, func() { a.drain(true) })()
	stopWatch := make(chan struct{})
	watched := make(chan struct{})
	go func() { defer close(watched); a.watch(stopWatch) }()
	for range a.service.Workers {
		a.startRunner(nil)
	}
	if a.service.OnAttach != nil {
		a.service.OnAttach(w.GetNodeId())
	}
	<-a.over
	close(stopWatch)
	<-watched
	a.settle()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.bye != nil {
		a.bye.Stop()
	}
	return a.err
}

// settle waits for the runners, but not for what hangs.
func (a *attachment) settle() {
	settled := make(chan struct{})
	go func() { defer close(settled); a.all.Wait() }()
	late := time.NewTimer(lull)
	defer late.Stop()
	select {
	case <-settled:
	case <-late.C:
	}
}

// next waits for a frame and accepts it; false at the stream's end.
func (a *attachment) next(f *frame) bool {
	a.waiting(1)
	a.receiving.Lock()
	defer a.receiving.Unlock()
	defer a.waiting(-1)
	if a.ended {
		return false
	}
	if err := a.line.receive(f); err != nil {
		a.end(err)
		return false
	}
	a.worker.accept(f)
	for i := range f.Faults {
		t := &f.Faults[i]
		a.service.Logger.Error("server rejected a handler result", "kind", t.Kind, "key", t.Key, "reason", t.Err)
	}
	if f.Drain != "" {
		a.drain(false)
	}
	return true
}

func (a *attachment) waiting(n int) {
	a.mu.Lock()
	a.idle += n
	a.mu.Unlock()
}

// end notes that there is no next frame.
func (a *attachment) end(err error) {
	if err == io.EOF {
		err = nil
	}
	a.ended = true
	a.mu.Lock()
	a.err = err
	a.mu.Unlock()
	a.cancel()
	close(a.over)
}

// send hands over results.
func (a *attachment) send(o *outbox) {
	a.sending.Lock()
	defer a.sending.Unlock()
	if a.goodbye {
		o.drop()
		return
	}
	a.line.send(o)
}

// drain begins the end: when nothing has been in hand for a moment, the handler says goodbye. own tells that it was this side
// that wants to stop.
func (a *attachment) drain(own bool) {
	a.mu.Lock()
	begun := a.draining
	a.draining = true
	a.told = a.told || !own
	if !begun {
		a.bye = time.AfterFunc(a.service.DrainTimeout, a.hangUp)
	}
	a.mu.Unlock()
	if own {
		a.say(false, "process is shutting down")
	}
}

// hangUp ends an attachment that did not come to its end by itself.
func (a *attachment) hangUp() {
	a.say(true, "drain timed out")
	a.cancel()
}

// say asks to drain, or says the last word.
func (a *attachment) say(last bool, reason string) {
	a.sending.Lock()
	defer a.sending.Unlock()
	switch {
	case a.goodbye:
	case last:
		a.goodbye = true
		a.line.goodbye(reason)
	default:
		a.line.drain(reason)
	}
}
