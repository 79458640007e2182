package bench

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// GrowConfig configures the log growth benchmark. Zero values select the defaults shown in brackets.
type GrowConfig struct {
	Target
	Events      uint64        // number of single-event commits [20,000,000]
	Streams     int           // streams, chosen uniformly and reused by later runs [2,000,000]
	Concurrency int           // concurrent writers, each waiting for its acknowledgment [256]
	Size        int           // payload bytes per event [256]
	MaxDuration time.Duration // time limit for the run; 0 means none
}

// GrowResult describes how the append rate changed as the log grew.
type GrowResult struct {
	Events          uint64   `json:"events"` // acknowledged
	Streams         int      `json:"streams"`
	Concurrency     int      `json:"concurrency"`
	Size            int      `json:"size"`
	Seconds         float64  `json:"seconds"`
	EventsPerSecond float64  `json:"events_per_second"`
	First           float64  `json:"first_per_second"` // rate in the window that starts at event 100,000
	Last            float64  `json:"last_per_second"`  // rate in the final window
	Window          float64  `json:"window_seconds"`   // length of each window
	Rates           []uint64 `json:"rates"`            // events in each second
	Latency                  // per commit
	Failed          uint64   `json:"failed"`
	FirstError      string   `json:"first_error,omitempty"`
	Topic           uint64   `json:"topic_events"` // increase in the topic's event count
	Verified        bool     `json:"verified"`     // no failures, and Topic equals Events
}

const (
	growTopic  = "bench-grow"
	growBegin  = 100_000         // the event at which the first window starts
	growWindow = 5 * time.Second // capped at a fifth of the run
	growSample = 100 * time.Millisecond
)

// Grow appends a fixed number of events, and compares the rate at the end with the rate at the start.
func Grow(ctx context.Context, cfg GrowConfig) (GrowResult, error) {
	cfg.Events, cfg.Streams = orDefault(cfg.Events, 20_000_000), orDefault(cfg.Streams, 2_000_000)
	load := AppendConfig{Target: cfg.Target, Topic: growTopic, Concurrency: cfg.Concurrency, Size: cfg.Size, Streams: cfg.Streams, NoVerify: true}
	if err := load.setDefaults(); err != nil {
		return GrowResult{}, err
	}
	c, err := cfg.open()
	if err != nil {
		return GrowResult{}, err
	}
	defer c.Close()
	before, err := c.CreateTopic(ctx, growTopic)
	if client.CodeOf(err) == client.CodeExists {
		before, err = c.Topic(ctx, growTopic)
	}
	if err != nil {
		return GrowResult{}, err
	}
	g := &growRun{appendRun: newAppendRun(load, c), cfg: cfg}
	for i := range g.keys {
		g.keys[i] = fmt.Sprintf("grow-%07d", i)
	}
	if err := g.drive(ctx, g.until); err != nil {
		return GrowResult{}, err
	}
	after, err := countEvents(ctx, c, growTopic, before.Events+g.total.Load())
	return g.result(after - before.Events), err
}

// growRun is an append run that ends after a fixed number of events.
type growRun struct {
	*appendRun
	cfg     GrowConfig
	samples []sample
}

// sample is the number of acknowledged events at a time since the start of the run.
type sample struct {
	at     time.Duration
	events uint64
}

// until samples the progress until the event count or the time limit is reached.
func (g *growRun) until(ctx context.Context) error {
	defer g.cfg.watch(Filling, g.cfg.Events, g.total.Load)()
	began := time.Now()
	g.appendRun.began.Store(max(int64(time.Since(g.epoch)), 1))
	defer func() { g.ends.Store(int64(time.Since(g.epoch))) }()
	for {
		s := sample{time.Since(began), g.total.Load()}
		g.samples = append(g.samples, s)
		if s.events >= g.cfg.Events || g.cfg.MaxDuration > 0 && s.at >= g.cfg.MaxDuration {
			return nil
		}
		if err := retry.Sleep(ctx, growSample); err != nil {
			return err
		}
	}
}

func (g *growRun) result(counted uint64) GrowResult {
	a := g.appendRun.result()
	end := g.samples[len(g.samples)-1]
	window := min(growWindow, end.at/5)
	r := GrowResult{
		Events: a.Acknowledged, Streams: a.Streams, Concurrency: a.Concurrency, Size: a.Size, Seconds: end.at.Seconds(), EventsPerSecond: perSecond(end.events, end.at),
		Window: window.Seconds(), Latency: a.Latency, Failed: a.Failed, FirstError: a.FirstError,
		Topic: counted, Verified: counted == a.Acknowledged && a.Failed == 0,
	}
	first := g.samples[0]
	for _, s := range g.samples {
		if first = s; s.events >= growBegin {
			break
		}
	}
	r.First, r.Last = g.between(first.at, first.at+window), g.between(end.at-window, end.at)
	for at := time.Duration(0); at+time.Second <= end.at; at += time.Second {
		r.Rates = append(r.Rates, uint64(g.between(at, at+time.Second)))
	}
	return r
}

// between returns the append rate from the last sample at or before from to the first sample at or after to.
func (g *growRun) between(from, to time.Duration) float64 {
	a, b := g.samples[0], g.samples[len(g.samples)-1]
	for _, s := range g.samples {
		if s.at <= from {
			a = s
		}
		if s.at >= to {
			b = s
			break
		}
	}
	return perSecond(b.events-a.events, b.at-a.at)
}
