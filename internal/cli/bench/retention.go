package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// KeepConfig configures the retention benchmark. Zero values select the defaults shown in brackets.
type KeepConfig struct {
	Target
	Events uint64 // events, in commits of 100 [10,000,000]
	Size   int    // payload bytes per event [100]
	MiB    int    // the topic's retention limit [1024]
}

// KeepResult holds the results of the retention benchmark.
type KeepResult struct {
	Events          uint64  `json:"events"` // acknowledged
	Seconds         float64 `json:"seconds"`
	EventsPerSecond float64 `json:"events_per_second"`
	Limit           uint64  `json:"limit_bytes"`
	// Most is the peak size of the shard's log. Minute estimates the bytes written in one minute, for which every event
	// is always retained.
	Most   uint64 `json:"most_bytes"`
	Minute uint64 `json:"minute_bytes"`
	// Left is the number of events in the topic at the end.
	Left       uint64 `json:"left"`
	Failed     uint64 `json:"failed"`
	FirstError string `json:"first_error,omitempty"`
	Verified   bool   `json:"verified"` // no failures, and Most is at most 1.5 × Limit + Minute
}

const keepTopic = "bench-keep"

// Keep writes many times a topic's retention limit while it monitors the size of the shard's log.
func Keep(ctx context.Context, cfg KeepConfig) (KeepResult, error) {
	cfg.Events, cfg.Size, cfg.MiB = or(cfg.Events, 10_000_000), or(cfg.Size, 100), or(cfg.MiB, 1024)
	load := AppendConfig{Target: cfg.Target, Topic: keepTopic, Size: cfg.Size, Batch: 100, NoVerify: true}
	if err := load.setDefaults(); err != nil {
		return KeepResult{}, err
	}
	c, err := cfg.open()
	if err != nil {
		return KeepResult{}, err
	}
	defer c.Close()
	rule := fmt.Sprintf("kind: topic\nname: %s\nkeep: {bytes: %dMiB}\n", keepTopic, cfg.MiB)
	if _, _, err := c.Apply(ctx, []client.Declarations{{Text: []byte(rule)}}, client.Immediately()); err != nil {
		return KeepResult{}, err
	}
	g := &growRun{appendRun: newAppendRun(load, c), cfg: GrowConfig{Target: cfg.Target, Events: cfg.Events}}
	stop := watchLog(ctx, c)
	err = g.drive(ctx, g.until)
	r := KeepResult{Most: stop(), Limit: uint64(cfg.MiB) << 20}
	if err != nil {
		return r, err
	}
	a, end := g.appendRun.result(), g.samples[len(g.samples)-1]
	r.Events, r.Failed, r.FirstError = a.Acknowledged, a.Failed, a.FirstError
	r.Seconds, r.EventsPerSecond = end.at.Seconds(), perSecond(end.events, end.at)
	after, err := c.Topic(ctx, keepTopic)
	r.Left = after.Events
	r.Minute = uint64(min(time.Minute, end.at).Seconds() * r.EventsPerSecond * float64(cfg.Size+perEvent))
	if err == nil && r.Most == 0 && r.Failed == 0 {
		return r, invalid("writing %d events took only %.1f s, too short to sample the log size; raise --events or --size", r.Events, r.Seconds)
	}
	r.Verified = r.Failed == 0 && r.Most > 0 && r.Most <= r.Limit+r.Limit/2+r.Minute
	return r, err
}

// perEvent is a generous estimate of an event's storage overhead, in bytes.
const perEvent = 150

// watchLog samples the log size of the topic's shard every second. The returned function stops it and returns the peak.
func watchLog(ctx context.Context, c *client.Client) (stop func() uint64) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	peak := uint64(0)
	wg.Go(func() {
		for retry.Sleep(ctx, time.Second) == nil {
			t, err := c.Topic(ctx, keepTopic)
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
