package shard

import "time"

// pipelineDepth is the number of writes that may be in flight before validation pauses. Two keep the disk busy while
// the next batch is built; more would only make the batches smaller.
const pipelineDepth = 2

// A shard that is the only busy one on its node proposes the next entry while the previous one is replicating. If
// several are busy, the others keep the CPU and disk occupied, and it is better to make fewer, larger entries: each
// entry costs every replica a write, messages and wake-ups regardless of its size. Such a shard therefore keeps one
// entry in flight. After that entry commits, it lingers briefly, because most of the acknowledged callers send another
// request at once.

const (
	// maxPipelineWait is how long an entry may be in flight before the next is proposed anyway, so that distant
	// replicas do not double the latency.
	maxPipelineWait = 10 * time.Millisecond
	// maxLinger limits the wait after an entry commits. Half of that entry's latency is enough.
	maxLinger = maxPipelineWait / 2
)

// lingerState describes the short wait after an entry commits, which lets more appends join the next entry. The wait
// ends once tasks appends are queued, or at the time until.
type lingerState struct {
	tasks int
	until time.Time
}

// nodeIsShared reports whether other shards on the node are busy too.
func (c *Config) nodeIsShared() bool { return c.Shared != nil && c.Shared() }

// maxInFlight returns the number of proposed but uncommitted entries at which validation pauses. If the limit is only
// temporary, it sets Step.AdvanceAfter to the time when it ends.
func (c *Core) maxInFlight() int {
	n := len(c.inFlight)
	if n == 0 || !c.cfg.nodeIsShared() {
		return n + pipelineDepth
	}
	left := maxPipelineWait - c.now.Sub(c.inFlight[n-1].proposedAt)
	if left <= 0 {
		return n + pipelineDepth
	}
	if len(c.queue) > 0 {
		c.out.AdvanceAfter = left
	}
	return 1
}

// startLinger sets, when an entry commits, how many tasks the next entry waits for: three quarters of those just
// acknowledged or already queued. Some callers are finished, so it cannot wait for all.
func (c *Core) startLinger(f *proposal) {
	c.linger.tasks = (len(f.tasks) + len(c.queue)) * 3 / 4
	c.linger.until = c.now.Add(min(c.now.Sub(f.proposedAt)/2, maxLinger))
}

// shouldLinger reports whether the next entry should wait for more tasks, and if so schedules another Advance for the
// deadline.
func (c *Core) shouldLinger() bool {
	left := c.linger.until.Sub(c.now)
	if left <= 0 || len(c.inFlight) > 0 || len(c.queue) == 0 || len(c.queue) >= c.linger.tasks || !c.cfg.nodeIsShared() {
		return false
	}
	c.out.AdvanceAfter = left
	return true
}
