package node

import (
	"os"
	"runtime/debug"

	"github.com/gesta-db/gesta/internal/limits"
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
	// gcPercent lets garbage grow to twice the live heap before a collection. Appends produce much short-lived garbage
	// on a small heap, and the default would spend a tenth of the time marking. The runtime collects sooner near the
	// memory limit.
	gcPercent = 200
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
		debug.SetGCPercent(gcPercent)
	}
}
