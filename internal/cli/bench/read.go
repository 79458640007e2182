package bench

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
)

// ReadConfig configures the read benchmark.
type ReadConfig struct {
	Target
	Shard uint32 // the shard to read [1]
	Limit uint64 // maximum number of events; 0 means no limit
	Reuse bool   // see client.ReadOptions.Reuse
}

// ReadResult holds the results of the read benchmark.
type ReadResult struct {
	Seconds         float64 `json:"seconds"`
	Events          uint64  `json:"events"`
	EventsPerSecond float64 `json:"events_per_second"`
	MiBPerSecond    float64 `json:"mib_per_second"` // payload bytes only
	FirstMs         float64 `json:"first_event_ms"`
	Skipped         uint64  `json:"skipped_offsets"` // offsets used by internal events
	Verified        bool    `json:"verified"`        // offsets increased, without gaps unless resources were applied
}

// Read reads a shard from its start with one reader, decoding every event.
func Read(ctx context.Context, cfg ReadConfig) (ReadResult, error) {
	c, err := cfg.open()
	if err != nil {
		return ReadResult{}, err
	}
	defer c.Close()
	// Internal events use offsets once any resource has been applied. Servers that do not support resources have none.
	_, declared, err := c.Resources(ctx, "")
	maySkip := err == nil && declared > 0
	var read atomic.Uint64
	stop := cfg.watch(Measuring, cfg.Limit, read.Load)
	defer stop()
	began := time.Now()
	rd := c.Read(ctx, client.ShardScope(orDefault(cfg.Shard, 1)), client.ReadOptions{Limit: cfg.Limit, Reuse: cfg.Reuse})
	defer rd.Close()
	res := ReadResult{Verified: true}
	last, bytes := uint64(0), uint64(0)
	for {
		e, err := rd.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return res, err
		}
		if res.Events == 0 {
			res.FirstMs = millis(time.Since(began))
			last = e.Offset - 1
		}
		res.Verified = res.Verified && (e.Offset == last+1 || e.Offset > last && maySkip)
		res.Skipped += e.Offset - last - 1
		last = e.Offset
		res.Events++
		bytes += uint64(len(e.Data))
		if res.Events&1023 == 0 {
			read.Store(res.Events)
		}
	}
	elapsed := time.Since(began)
	if res.Events == 0 {
		return res, invalid("the shard has no events to read: run gesta bench append first")
	}
	read.Store(res.Events)
	res.Seconds, res.EventsPerSecond = elapsed.Seconds(), perSecond(res.Events, elapsed)
	res.MiBPerSecond = perSecond(bytes, elapsed) / mib
	return res, nil
}
