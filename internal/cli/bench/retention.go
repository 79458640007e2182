package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// RetentionConfig configures the retention benchmark. Zero values select the defaults shown in brackets.
type RetentionConfig struct {
	Target
	Events uint64 // events, in commits of 100 [10,000,000]
	Size   int    // payload bytes per event [100]
	MiB    int    // the topic's retention limit [1024]
}

// RetentionResult holds the results of the retention benchmark.
type RetentionResult struct {
	Events          uint64  `json:"events"` // acknowledged
	Seconds         float64 `json:"seconds"`
	EventsPerSecond float64 `json:"events_per_second"`
	LimitBytes      uint64  `json:"limit_bytes"`
	// PeakBytes is the peak size of the shard's log. BytesPerMinute estimates the bytes written in one minute, for
	// which every event is always retained.
	PeakBytes      uint64 `json:"most_bytes"`
	BytesPerMinute uint64 `json:"minute_bytes"`
	// RemainingEvents is the number of events in the topic at the end.
	RemainingEvents uint64 `json:"left"`
	Failed          uint64 `json:"failed"`
	FirstError      string `json:"first_error,omitempty"`
	Verified        bool   `json:"verified"` // no failures, and PeakBytes is at most 1.5 × Limit + Minute
}

const retentionTopic = "bench-keep"

// Retention writes many times a topic's retention limit while it monitors the size of the shard's log.
func Retention(ctx context.Context, cfg RetentionConfig) (RetentionResult, error) {
	cfg.Events, cfg.Size, cfg.MiB = orDefault(cfg.Events, 10_000_000), orDefault(cfg.Size, 100), orDefault(cfg.MiB, 1024)
	load := AppendConfig{Target: cfg.Target, Topic: retentionTopic, Size: cfg.Size, Batch: 100, NoVerify: true}
	if err := load.setDefaults(); err != nil {
		return RetentionResult{}, err
	}
	c, err := cfg.open()
	if err != nil {
		return RetentionResult{}, err
	}
	defer c.Close()
	rule := fmt.Sprintf("kind: topic\nname: %s\nkeep: {bytes: %dMiB}\n", retentionTopic, cfg.MiB)
	if _, _, err := c.Apply(ctx, []client.Declarations{{Text: []byte(rule)}}, client.Immediately()); err != nil {
		return RetentionResult{}, err
	}
	g := &growRun{appendRun: newAppendRun(load, c), cfg: GrowConfig{Target: cfg.Target, Events: cfg.Events}}
	stop := watchLog(ctx, c)
	err = g.drive(ctx, g.until)
	r := RetentionResult{PeakBytes: stop(), LimitBytes: uint64(cfg.MiB) << 20}
	if err != nil {
		return r, err
	}
	a, end := g.appendRun.result(), g.samples[len(g.samples)-1]
	r.Events, r.Failed, r.FirstError = a.Acknowledged, a.Failed, a.FirstError
	r.Seconds, r.EventsPerSecond = end.at.Seconds(), perSecond(end.events, end.at)
	after, err := c.Topic(ctx, retentionTopic)
	r.RemainingEvents = after.Events
	r.BytesPerMinute = uint64(min(time.Minute, end.at).Seconds() * r.EventsPerSecond * float64(cfg.Size+eventOverheadBytes))
	if err == nil && r.PeakBytes == 0 && r.Failed == 0 {
		return r, invalid("writing %d events took only %.1f s, too short to sample the log size; raise --events or --size", r.Events, r.Seconds)
	}
	r.Verified = r.Failed == 0 && r.PeakBytes > 0 && r.PeakBytes <= r.LimitBytes+r.LimitBytes/2+r.BytesPerMinute
	return r, err
}

// eventOverheadBytes is a generous estimate of an event's storage overhead, in bytes.
const eventOverheadBytes = 150

// watchLog samples the log size of the topic's shard every second. The returned function stops it and returns the peak.
func watchLog(ctx context.Context, c *client.Client) (stop func() uint64) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	peak := uint64(0)
	wg.Go(func() {
		for retry.Sleep(ctx, time.Second) == nil {
			t, err := c.Topic(ctx, retentionTopic)
			if err != nil || t.Keep == nil {
				continue
			}
			for _, s := range t.Keep.Shards {
				peak = max(peak, s.Bytes)
			}
		}
	})
	return func() uint64 {
		cancel()
		wg.Wait()
		return peak
	}
}
