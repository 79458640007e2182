package node

import (
	"os"
	"runtime"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"sync"

	"github.com/gesta-db/gesta/internal/base/limits"
)

const (
	// memoryOverhead is the memory budget outside the caches: in-flight requests, tables of unsealed segments, frames
	// and the program itself.
	memoryOverhead = 256 * limits.MiB
	// includedEntityCache is the entity cache size that fits within memoryOverhead, because the cache overestimates its
	// usage. Any excess is added to the memory limit.
	includedEntityCache = 256 * limits.MiB
	// inFlightShare divides the memory limit to give the budget for requests and responses. With the default limit,
	// this is most of the memory outside the caches.
	inFlightShare = 2
	// deliveryShare divides the memory limit to give the budget for events that are being delivered to sinks.
	deliveryShare = 8
	// maxGCPercent lets garbage grow to twice the live heap before a collection. Appends produce much short-lived
	// garbage on a small heap, and the default would spend a tenth of the time marking. The runtime collects sooner
	// near the memory limit.
	maxGCPercent = 200
	// minGCPercent limits the rate of collections on a large heap.
	minGCPercent = 25
	// smallHeap is the size up to which the heap may fill with garbage regardless of how cheap a collection is.
	smallHeap = 208 * limits.MiB
)

// memoryLimit returns the soft memory limit for the Go runtime.
func (c *Config) memoryLimit() int64 {
	if c.MemoryLimit != 0 {
		return c.MemoryLimit
	}
	return c.Limits.HeadsCacheBytes + c.Limits.BlockCacheBytes + memoryOverhead + max(0, c.Limits.EntityCacheBytes-includedEntityCache)
}

// inFlightLimit returns the memory budget for the requests and responses of all connections.
func (c *Config) inFlightLimit() int64 { return c.memoryLimit() / inFlightShare }

// TuneMemory sets the Go runtime's memory limit and GC percentage. These affect the whole process, so only a dedicated
// server should call it. GOMEMLIMIT and GOGC in the environment take precedence.
func (c *Config) TuneMemory() {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(c.memoryLimit())
	}
	if os.Getenv("GOGC") == "" {
		startPacing()
	}
}

// startPacing adjusts the GC percentage after each collection, for the lifetime of the process.
var startPacing = sync.OnceFunc(func() { pace(0) })

// pace sets the GC percentage for the current heap, and schedules itself to run after the next collection. current is
// the percentage in force.
func pace(current int) {
	heap := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}}
	runtimemetrics.Read(heap)
	percent := gcPercent(int64(heap[0].Value.Uint64()), int64(heap[1].Value.Uint64()))
	if percent != current {
		debug.SetGCPercent(percent)
	}
	runtime.AddCleanup(new(*byte), pace, percent) // an object without pointers could share its allocation with a live one
}

// gcPercent returns the GC percentage for a live heap, of which scannable bytes contain pointers. Most of a large heap
// is the index and the events, which have no pointers and cost nothing to mark. The garbage that may accumulate is
// therefore proportional to the scannable part.
func gcPercent(live, scannable int64) int {
	garbage := max(smallHeap-live, scannable)
	return int(min(max(100*garbage/max(live, 1), minGCPercent), maxGCPercent))
}
