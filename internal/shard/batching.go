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
//
// If the nodes cannot keep up with the entries, each takes longer to commit than the network and the disks require. The
// shard then backs off: it extends both waits in proportion to that queueing delay, so that its entries become larger.

const (
	// maxPipelineWait is how long an entry may be in flight before the next is proposed anyway, so that distant
	// replicas do not double the latency.
	maxPipelineWait = 10 * time.Millisecond
	// maxLinger limits the wait after an entry commits. Half of that entry's latency is enough.
	maxLinger = maxPipelineWait / 2

	// latencyJitter is the variation in commit latency that does not indicate overload.
	latencyJitter = 500 * time.Microsecond
	// backoffFactor is the ratio of the backoff to the queueing delay, and maxBackoff limits the result.
	backoffFactor = 4
	maxBackoff    = 20 * time.Millisecond
	// largeEntryBytes is the size at which an entry's fixed cost is negligible, so that backing off gains nothing.
	largeEntryBytes = 64 << 10
	// baseLatencyEntries is about the number of slower entries after which the base latency has followed them.
	baseLatencyEntries = 256
)

// congestion estimates from the latency of committed entries how overloaded the group's nodes are.
type congestion struct {
	// base is the latency without load. It follows a faster entry at once, and slower ones gradually, because a near
	// replica may have failed.
	base time.Duration
	// backoff is added to the waits between entries.
	backoff time.Duration
}

// observe records that an entry of the given size took latency to commit.
func (g *congestion) observe(latency time.Duration, bytes int) {
	if g.base <= 0 {
		g.base = latency
	}
	g.base = min(latency, g.base+(latency-g.base)/baseLatencyEntries)
	if g.backoff = 0; bytes < largeEntryBytes {
		g.backoff = min(backoffFactor*max(latency-g.base-latencyJitter, 0), maxBackoff)
	}
}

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
	left := maxPipelineWait + 2*c.congestion.backoff - c.now.Sub(c.inFlight[n-1].proposedAt)
	if left <= 0 {
		return n + pipelineDepth
	}
	if len(c.queue) > 0 {
		c.out.AdvanceAfter = left
	}
	return 1
}

// startLinger sets, when an entry commits, how many tasks the next entry waits for: three quarters of those just
// acknowledged or already queued. Some callers are finished, so it cannot wait for all. bytes is the entry's size.
func (c *Core) startLinger(f *proposal, bytes int) {
	latency := c.now.Sub(f.proposedAt)
	c.congestion.observe(latency, bytes)
	c.linger.tasks = (len(f.tasks) + len(c.queue)) * 3 / 4
	c.linger.until = c.now.Add(min(latency/2, maxLinger) + c.congestion.backoff)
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
