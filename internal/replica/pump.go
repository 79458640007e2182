package replica

import (
	"slices"
	"sync"
	"time"
)

// noSpaceRetryInterval is the delay before a write is retried on a full disk.
const noSpaceRetryInterval = 250 * time.Millisecond

// idleMarkDelay is how long the log must be idle before a durable mark records that all of it was acknowledged as
// stored.
const idleMarkDelay = 10 * time.Millisecond

// sharedMarkDelay replaces idleMarkDelay while several groups are writing. A busy group then pauses between its entries,
// and a mark in each pause would double its syncs.
const sharedMarkDelay = 50 * time.Millisecond

// Pump stores writes on its own goroutine. Writes that arrive during an fsync form the next batch (group commit).
type Pump struct {
	disk      *Disk
	onWritten func([]*Write, error)
	// Scheduler schedules this group's writes among the groups of the node. It is optional and must be set before Run.
	Scheduler *WriteScheduler
	// OnDiskFull is called with the error when writes start waiting for disk space, and with nil when they resume. It
	// is optional and must be set before Run.
	OnDiskFull func(error)

	latency writeLatency

	mu     sync.Mutex
	queue  []*Write
	commit uint64
	wake   chan struct{}
	stop   chan struct{}
	once   sync.Once
}

// NewPump returns a pump that calls wrote with the writes that have become durable, in order, or with the error that
// stops the pump.
func NewPump(d *Disk, wrote func([]*Write, error)) *Pump {
	return &Pump{disk: d, onWritten: wrote, wake: make(chan struct{}, 1), stop: make(chan struct{})}
}

// Add queues writes without blocking. The queue is bounded by the group's limit on uncommitted entries.
func (p *Pump) Add(ws []*Write) {
	if len(ws) == 0 {
		return
	}
	p.mu.Lock()
	p.queue = append(p.queue, ws...)
	p.mu.Unlock()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

func (p *Pump) hasQueued() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.queue) > 0
}

// take removes and returns the queued writes.
func (p *Pump) take() []*Write {
	p.mu.Lock()
	defer p.mu.Unlock()
	ws := p.queue
	p.queue = nil
	return ws
}

// Close stops Run and discards the queued writes.
func (p *Pump) Close() {
	p.once.Do(func() {
		close(p.stop)
		p.take()
	})
}

// Run stores writes until Close is called or a write fails.
func (p *Pump) Run() {
	idle := time.NewTimer(idleMarkDelay)
	defer idle.Stop()
	for {
		select {
		case <-p.stop:
			return
		case <-p.wake:
			if p.drain() != nil {
				return
			}
			idle.Reset(p.markDelay())
		case <-idle.C:
			err := p.mark()
			if err != nil && !p.disk.isRetryable(err) {
				p.onWritten(nil, err)
				return
			}
			if err != nil {
				idle.Reset(noSpaceRetryInterval)
			}
		}
	}
}

// markDelay returns how long the log must be idle before it is marked.
func (p *Pump) markDelay() time.Duration {
	if p.Scheduler.Shared() {
		return sharedMarkDelay
	}
	return idleMarkDelay
}

// mark writes a durable mark. A stalled mark blocks all later writes, so it counts toward the latency. A quick one does
// not, because it may not have touched the disk.
func (p *Pump) mark() error {
	startedAt := time.Now()
	p.latency.begin(startedAt)
	err := p.disk.Mark(p.commit)
	if elapsed := time.Since(startedAt); elapsed > stallThreshold {
		p.latency.end(elapsed)
	} else {
		p.latency.discard()
	}
	return err
}

// drain stores writes until the queue is empty. A failed write or fsync poisons the log, and nothing more is stored.
func (p *Pump) drain() error {
	for p.hasQueued() {
		turn := p.Scheduler.acquire()
		ws := p.take()
		if len(ws) == 0 { // closed concurrently
			p.Scheduler.release(turn)
			return nil
		}
		startedAt, stores := time.Now(), slices.ContainsFunc(ws, func(w *Write) bool { return !w.Empty() })
		if stores { // a commit index alone is stored with the next batch
			p.latency.begin(startedAt)
		}
		err := p.store(ws)
		if stores {
			p.latency.end(time.Since(startedAt))
		}
		p.Scheduler.release(turn)
		if err != nil {
			p.onWritten(nil, err)
			return err
		}
		p.commit = ws[len(ws)-1].commit
		p.onWritten(ws, nil)
	}
	return nil
}

// store stores writes. If the disk is full it waits for space: nothing is lost, and in-flight proposals stay pending.
func (p *Pump) store(ws []*Write) error {
	err := p.disk.Store(ws)
	if err == nil || !p.disk.isRetryable(err) {
		return err
	}
	p.notifyFull(err)
	for err != nil && p.disk.isRetryable(err) {
		select {
		case <-p.stop:
			return err
		case <-time.After(noSpaceRetryInterval):
		}
		err = p.disk.Store(ws)
	}
	if err == nil {
		p.notifyFull(nil)
	}
	return err
}

func (p *Pump) notifyFull(err error) {
	if p.OnDiskFull != nil {
		p.OnDiskFull(err)
	}
}

// latencyExpiry is how long the latency estimate remains valid after the last write. Without it, one hung write in a
// group that is now idle or led elsewhere would mark the node as slow forever.
const latencyExpiry = time.Minute

// stallThreshold is the duration after which an unfinished write counts toward the latency.
const stallThreshold = time.Second

// Latency returns the typical latency of recent writes, or the duration of the current write if it has stalled. It
// returns 0 if there has been no recent write.
func (p *Pump) Latency() time.Duration { return p.latency.estimate(time.Now()) }

// writeLatency estimates a disk's write latency.
type writeLatency struct {
	mu        sync.Mutex
	startedAt time.Time // start of the current write; zero if there is none
	endedAt   time.Time // end of the last write
	typical   time.Duration
}

// begin records the start of a write. It discards an estimate that has expired.
func (p *writeLatency) begin(at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if at.Sub(p.endedAt) > latencyExpiry {
		p.typical = 0
	}
	p.startedAt = at
}

// end adds a write to the moving average with a weight of one quarter, so that a single outlier fades quickly.
func (p *writeLatency) end(elapsed time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.startedAt, p.endedAt = time.Time{}, p.startedAt.Add(elapsed)
	p.typical += (elapsed - p.typical) / 4
}

// discard ends a write without adding it to the moving average.
func (p *writeLatency) discard() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.startedAt = time.Time{}
}

// estimate returns the estimate at the given time; see Pump.Latency.
func (p *writeLatency) estimate(at time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if elapsed := at.Sub(p.startedAt); !p.startedAt.IsZero() && elapsed > stallThreshold {
		return max(p.typical, elapsed)
	}
	if at.Sub(p.endedAt) > latencyExpiry {
		return 0
	}
	return p.typical
}
