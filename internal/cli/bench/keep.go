package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/client"
)

// KeepConfig says what passes through a topic that does not keep everything. Zero values take the defaults in brackets.
type KeepConfig struct {
	Target
	Events uint64 // in commits of 100 [10,000,000]
	Size   int    // payload bytes of an event [100]
	MiB    int    // that the topic keeps at least [1024]
}

// KeepResult is what the log took meanwhile.
type KeepResult struct {
	Events          uint64  `json:"events"` // acknowledged
	Seconds         float64 `json:"seconds"`
	EventsPerSecond float64 `json:"events_per_second"`
	Limit           uint64  `json:"limit_bytes"`
	// Most is the most that the shard's log has taken, and Minute the most that was written in a minute: so long every event stays.
	Most   uint64 `json:"most_bytes"`
	Minute uint64 `json:"minute_bytes"`
	// Left is how many events the topic has in the end.
	Left       uint64 `json:"left"`
	Failed     uint64 `json:"failed"`
	FirstError string `json:"first_error,omitempty"`
	Verified   bool   `json:"verified"` // nothing failed, and the log stayed within its limit, half as much again, and what a minute brings
}

const keepTopic = "bench-keep"

// Keep writes many times what a topic keeps, and watches what the log of its shard takes.
func Keep(ctx context.Context, cfg KeepConfig) (KeepResult, error) {
	cfg.Events, cfg.Size, cfg.MiB = or(cfg.Events, 10_000_000), or(cfg.Size, 100), or(cfg.MiB, 1024)
	load := AppendConfig{Target: cfg.Target, Topic: keepTopic, Size: cfg.Size, Batch: 100, NoVerify: true}
	if err := load.fill(); err != nil {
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
	g := &growing{appendRun: newAppendRun(load, c), cfg: GrowConfig{Target: cfg.Target, Events: cfg.Events}}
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
		return r, invalid("writing %d events took only %.1f s, too short to sample the log size; write more data", r.Events, r.Seconds)
	}
	r.Verified = r.Failed == 0 && r.Most > 0 && r.Most <= r.Limit+r.Limit/2+r.Minute
	return r, err
}

// perEvent is what an event takes beside its payload, generously.
const perEvent = 150

// watchLog looks every second at what the log of the topic's shard takes, until stop is called, which gives the most.
func watchLog(ctx context.Context, c *client.Client) (stop func() uint64) {
	ctx, cancel := context.WithCancel(ctx)
	var looking sync.WaitGroup
	most := uint64(0)
	looking.Go(func() {
		for sleep(ctx, time.Second) == nil {
			t, err := c.Topic(ctx, keepTopic)
			if err != nil || t.Keep == nil {
				continue
			}
			for _, s := range t.Keep.Shards {
				most = max(most, s.Bytes)
			}
		}
	})
	return func() uint64 {
		cancel()
		looking.Wait()
		return most
	}
}
