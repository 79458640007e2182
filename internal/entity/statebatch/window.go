package statebatch

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// minWindow and maxWindow limit the number of states that are computed at once.
	minWindow = 4
	maxWindow = 256
	// maxWindowEvents limits the events of the states in flight while a window exceeds its minimum. The latency of short
	// streams does not predict that of long ones.
	maxWindowEvents = 4096
	// foldsPerCommand is how many states a following reader may compute for each pending command. A reader that is behind
	// needs a fold for every command, and up to two more to verify a snapshot. It catches up only with a larger share.
	foldsPerCommand = 4
	// maxOverloadLatency is the latency of a state that reduces that share, however long the commands' timeout is.
	maxOverloadLatency = time.Second
	// loadInterval is how often a batch measures the load. A batch that begins just before a burst of commands, as after
	// a restart, would otherwise have no share until the burst ends.
	loadInterval = 100 * time.Millisecond
)

// Window limits the states that are computed at once. Concurrent folds reach a handler in one message, which costs more
// than several folds. But a command cannot overtake the folds that a handler has already received, so the window grows
// only while states arrive quickly.
type Window struct {
	// Min raises the minimum size, and Extra is the current size in addition to the minimum.
	Min   int `json:"min,omitempty"`
	Extra int `json:"extra,omitempty"`
	// Share is how much of a following reader's share the handler has proved to sustain; see foldsPerCommand.
	Share int `json:"share,omitempty"`
	// Responsive is set if the last state arrived within half of the commands' timeout; see hasRoomAmongCommands.
	Responsive bool `json:"responsive,omitempty"`
	// Serial limits a reader that is not following to one state at a time, from a timeout until a batch is fast.
	// Four folds of 4 s each would otherwise exceed a task's 10 s in every attempt.
	Serial bool `json:"serial,omitempty"`
	// Latency returns how long a state should take at present. If it is nil, the window does not grow.
	Latency func() time.Duration `json:"-"`
}

// Narrow reduces w to the size of another copy of the window.
func (w *Window) Narrow(other Window) {
	w.Extra = min(w.Extra, other.Extra)
	w.Share = min(w.Share, other.Share)
	w.Responsive = w.Responsive && other.Responsive
	w.Serial = w.Serial || other.Serial
}

// Load describes the commands that compete with a batch for the same handlers.
type Load struct {
	Commands int           // pending
	Timeout  time.Duration // of their tasks, or 0 if it is unknown
}

// overloadLatency returns the latency of a state that reduces the reader's share, so that commands do not time out. The
// share can double before its effect is observed.
func (l Load) overloadLatency() time.Duration {
	return min(cmp.Or(l.Timeout/2, maxOverloadLatency), maxOverloadLatency)
}

// Compute delivers the result of state for each event, and returns the first error of Deliver.
func (b *Batch) Compute(ctx context.Context, state StateFunc) error {
	if len(b.Events) == 0 {
		return nil
	}
	c := &computation{Batch: b, state: state}
	c.queue = b.sequences(b.InOrder)
	c.entities = len(c.queue)
	c.measureLoad()
	if c.isPipelined() {
		c.queue = b.sequences(false)
	}
	c.work(ctx, c.next())
	c.workers.Wait()
	b.Window.Serial = b.Window.Serial && c.hasSlowState
	return c.err
}

// sequences returns the indexes of the events, in one list for each entity or for each event.
func (b *Batch) sequences(byEntity bool) [][]int {
	all := make([][]int, 0, len(b.Events))
	indexOf := map[string]int{}
	for i, e := range b.Events {
		if n, known := indexOf[string(e.Key)]; known {
			all[n] = append(all[n], i)
			continue
		}
		if byEntity {
			indexOf[string(e.Key)] = len(all)
		}
		all = append(all, []int{i})
	}
	return all
}

// computation is one call of Compute.
type computation struct {
	*Batch
	state    StateFunc
	workers  sync.WaitGroup
	entities int // in the batch, if it is InOrder

	mu       sync.Mutex // guards the window and the following fields
	queue    [][]int    // the sequences that have not started
	share    int        // the limit of Window.Share
	inFlight int        // sequences
	events   uint64     // the most that those may fold
	err      error
	// hasSlowState keeps the window serial. One fast state proves nothing, because a retry finds its first ones cached.
	hasSlowState bool

	load        Load
	loadExpires time.Time
}

// measureLoad updates a following reader's share, unless the last measurement is recent. c.mu must not be held.
func (c *computation) measureLoad() {
	if !c.Follows || c.Load == nil {
		return
	}
	c.mu.Lock()
	now := time.Now()
	if now.Before(c.loadExpires) {
		c.mu.Unlock()
		return
	}
	c.loadExpires = now.Add(loadInterval)
	c.mu.Unlock()

	load := c.Load()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.load = load
	c.share = min(foldsPerCommand*load.Commands, maxWindow)
}

// isPipelined reports whether entities have several pending commands each, so that folds in sequence cannot keep up.
func (c *computation) isPipelined() bool {
	return c.InOrder && c.share > foldsPerCommand*c.entities
}

// cost returns what a sequence adds to computation.events.
func (c *computation) cost(sequence []int) uint64 {
	return min(c.Events[sequence[len(sequence)-1]].Revision, maxWindowEvents)
}

// next takes a sequence from the queue if the window has room for it, or returns nil.
func (c *computation) next() []int {
	if c.err != nil || len(c.queue) == 0 {
		return nil
	}
	if c.Window.Serial && c.inFlight > 0 {
		return nil
	}
	sequence := c.queue[0]
	events := c.events + c.cost(sequence)
	minimum := max(minWindow, c.Window.Min, min(c.Window.Share, c.share))
	hasExtraRoom := c.inFlight < min(minimum+c.Window.Extra, maxWindow) && events <= maxWindowEvents
	if c.inFlight >= minimum && !hasExtraRoom && !c.hasRoomAmongCommands(events) {
		return nil
	}
	c.queue = c.queue[1:]
	c.inFlight++
	c.events = events
	return sequence
}

// hasRoomAmongCommands reports whether folds of that many events are less work than the pending commands. Their latency
// is then due to the commands, so a smaller window would only make the reader wait for the end of the burst.
func (c *computation) hasRoomAmongCommands(events uint64) bool {
	return c.Window.Responsive && c.inFlight < c.share && events <= uint64(min(c.load.Commands, maxWindowEvents-1))
}

// work computes sequences until the window is full. It starts another worker whenever there is more room.
func (c *computation) work(ctx context.Context, sequence []int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; sequence != nil; sequence = c.next() {
		another := c.next()
		if another != nil {
			c.workers.Go(func() { c.work(ctx, another) })
		}
		for n, i := range sequence {
			if n > 0 && c.err != nil {
				break
			}
			if n > 0 && c.isPipelined() {
				c.queue = slices.AppendSeq(c.queue, slices.Chunk(sequence[n:], 1))
				break
			}
			c.mu.Unlock()
			result, err := c.computeOne(ctx, i)
			c.measureLoad()
			c.mu.Lock()
			c.err = cmp.Or(c.err, err)
			c.observe(result)
		}
		c.inFlight--
		c.events -= c.cost(sequence)
	}
}

func (c *computation) computeOne(ctx context.Context, i int) (r Result, err error) {
	defer errs.Recover(&err)
	ctx, cancel := c.WithTimeout(ctx)
	defer cancel()
	began := time.Now()
	r.State, r.Err = c.state(ctx, i)
	r.Took = time.Since(began)
	return r, c.Deliver(i, r)
}

// observe adjusts the window to a result.
func (c *computation) observe(r Result) {
	w := &c.Window
	w.Responsive = r.Took < c.load.Timeout/2
	code := errs.CodeOf(r.Err)
	if r.Took > maxOverloadLatency && !c.Follows {
		c.hasSlowState = true
		w.Serial = w.Serial || code == errs.Unavailable
	}
	switch {
	case code == errs.Unavailable, code == errs.Busy: // after a crash, every fold in flight is a suspect
		w.Extra = 0
		w.Share = 0
		w.Responsive = false
		return
	case r.Took > c.load.overloadLatency():
		w.Share = max(w.Share-1, 0)
	case w.Share < c.share:
		w.Share++
	}
	switch {
	case w.Latency == nil, c.err != nil:
	case r.Took > w.Latency():
		w.Extra = max(w.Extra-1, 0)
	default:
		w.Extra = min(w.Extra+1, maxWindow)
	}
}
