package subscription

import (
	"context"
	"sync"
	"sync/atomic"
)

// memory is what the lanes of a node together may hold of events that are read and not finished. Each has a share that
// nobody can take from it, so that a receiver which is away holds up no other; beyond that, a lane may use what is left.
type memory struct {
	total int64
	lanes atomic.Int64 // also those that are about to begin
	held  atomic.Int64
	// taking has lanes take room one after the other: what is free is free for one of them.
	taking sync.Mutex
	// reading has room for lanes that read the log's files: each of these takes some memory too.
	reading chan struct{}
	waiting atomic.Int64
}

const (
	// usualMemory is for nodes that do not say.
	usualMemory = 64 << 20
	// leastWindow is the share of a lane among very many: a batch of a few dozen events. One event always has room.
	leastWindow = 16 << 10
	// readingAtOnce is more than there are processors, since some wait for the disk.
	readingAtOnce = 32
)

func newMemory(total int64) *memory {
	if total == 0 {
		total = usualMemory
	}
	return &memory{total: total, reading: make(chan struct{}, readingAtOnce)}
}

// share is what a lane may hold in any case. The other half of the memory is for who needs more.
func (m *memory) share() int {
	return int(max(m.total/2/max(m.lanes.Load(), 1), leastWindow))
}

// turn waits until the log's files may be read. The function that it gives ends that, and may be called twice.
func (m *memory) turn(ctx context.Context) (end func(), err error) {
	m.waiting.Add(1)
	defer m.waiting.Add(-1)
	select {
	case m.reading <- struct{}{}:
		var ended atomic.Bool
		return func() {
			if !ended.Swap(true) {
				<-m.reading
			}
		}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// wanted reports whether somebody waits for a turn.
func (m *memory) wanted() bool { return m.waiting.Load() > 0 }

// holding is what one lane has of the memory.
type holding struct {
	all   *memory
	most  int // that it may have
	bytes atomic.Int64
	known int // of it, what the core has
}

func (h *holding) begin(all *memory, most int) { h.all, h.most = all, most }

func (h *holding) end() { h.count(0) }

func (h *holding) add(bytes int) {
	h.bytes.Add(int64(bytes))
	h.all.held.Add(int64(bytes))
}

// count takes how much the core has.
func (h *holding) count(bytes int) {
	if bytes != h.known {
		h.add(bytes - h.known)
		h.known = bytes
	}
}

// free is how much the lane may take now.
func (h *holding) free() int {
	limit := h.most
	if h.all.held.Load() >= h.all.total/2 {
		limit = min(limit, h.all.share())
	}
	held := int(h.bytes.Load())
	if held == 0 {
		return max(limit, 1)
	}
	return limit - held
}

// take counts as many of the next events as there is room for, but one at least.
func (h *holding) take(events [][]byte) (n, bytes int) {
	h.all.taking.Lock()
	defer h.all.taking.Unlock()
	for free := h.free(); n < len(events) && (n == 0 || bytes < free); n++ {
		bytes += len(events[n])
	}
	h.add(bytes)
	return n, bytes
}
