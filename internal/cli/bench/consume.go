package bench

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
)

// ConsumeConfig configures the consumer group benchmark. Zero values select the defaults shown in brackets.
type ConsumeConfig struct {
	Target
	Consumers int // consumers, each with its own connection [8]
	InFlight  int // events that each consumer handles concurrently [32]
	Streams   int // streams of 10 events, written first if they do not exist [20,000]
	Size      int // payload bytes per event [256]
	Singles   int // events appended one at a time to measure latency [500]
}

// ConsumeResult holds the results of the consumer group benchmark.
type ConsumeResult struct {
	Consumers       int     `json:"consumers"`
	InFlight        int     `json:"in_hand"`
	Events          uint64  `json:"events"`
	Seconds         float64 `json:"seconds"`
	EventsPerSecond float64 `json:"events_per_second"`
	Latency                 // from the start of an append to its delivery, on an idle server
	Verified        bool    `json:"verified"` // every event was delivered exactly once
}

// consumeEvents is the number of events per stream.
const consumeEvents = 10

func (c *ConsumeConfig) setDefaults() error {
	c.Consumers, c.InFlight, c.Streams = orDefault(c.Consumers, 8), orDefault(c.InFlight, 32), orDefault(c.Streams, 20_000)
	c.Size, c.Singles = orDefault(c.Size, 256), orDefault(c.Singles, 500)
	for name, v := range map[string]int{
		"consumers": c.Consumers, "in-flight": c.InFlight, "streams": c.Streams, "size": c.Size, "singles": c.Singles,
	} {
		if v < 1 {
			return invalid("%s must be at least 1, not %d", name, v)
		}
	}
	return nil
}

// Consume benchmarks a consumer group that acknowledges each event. It measures throughput on a topic with a backlog,
// and then latency on a topic that receives one event at a time.
func Consume(ctx context.Context, cfg ConsumeConfig) (ConsumeResult, error) {
	if err := cfg.setDefaults(); err != nil {
		return ConsumeResult{}, err
	}
	c, err := cfg.open()
	if err != nil {
		return ConsumeResult{}, err
	}
	defer c.Close()
	load := LoadConfig{Target: cfg.Target, Streams: cfg.Streams, Events: consumeEvents, Size: cfg.Size}
	if _, err := load.write(ctx, c); err != nil {
		return ConsumeResult{}, err
	}
	res := ConsumeResult{Consumers: cfg.Consumers, InFlight: cfg.InFlight}
	if err := cfg.drain(ctx, c, load.topic(), &res); err != nil {
		return res, err
	}
	return res, cfg.measureLatency(ctx, c, &res)
}

// drain measures how fast the consumers work through a topic's backlog.
func (c *ConsumeConfig) drain(ctx context.Context, cl *client.Client, topic string, res *ConsumeResult) error {
	total := uint64(c.Streams) * consumeEvents
	seen := make([]atomic.Bool, total)
	var handled, unexpected atomic.Uint64
	done := make(chan struct{})
	defer c.watch(Measuring, total, handled.Load)()
	began := time.Now()
	err := c.runGroup(ctx, cl, topic, "start", func() {}, done, func(d *client.Delivery) {
		index, err := eventIndex(d, len(seen))
		if err != nil || seen[index].Swap(true) {
			unexpected.Add(1)
			return
		}
		if handled.Add(1) == total {
			close(done)
		}
	})
	elapsed := time.Since(began)
	res.Events, res.Seconds, res.EventsPerSecond = handled.Load(), elapsed.Seconds(), perSecond(handled.Load(), elapsed)
	res.Verified = res.Events == total && unexpected.Load() == 0
	return err
}

// eventIndex returns the sequential index of an event in a topic written by the load benchmark.
func eventIndex(d *client.Delivery, limit int) (int, error) {
	stream, err := strconv.Atoi(strings.TrimPrefix(d.Key, "stream-"))
	index := stream*consumeEvents + int(d.Revision) - 1
	if err == nil && (index < 0 || index >= limit) {
		err = invalid("stream %s has unexpected revision %d", d.Key, d.Revision)
	}
	return index, err
}

// measureLatency appends events one at a time, each after the previous one has been delivered.
func (c *ConsumeConfig) measureLatency(ctx context.Context, cl *client.Client, res *ConsumeResult) error {
	topic := Topic + "-single"
	if _, err := cl.CreateTopic(ctx, topic); err != nil && client.CodeOf(err) != client.CodeExists {
		return err
	}
	var hist histogram
	delivered, done := make(chan string, 1), make(chan struct{})
	failed := make(chan error, 1)
	appends := func() {
		defer close(done)
		failed <- c.singles(ctx, cl, topic, delivered, &hist)
	}
	err := c.runGroup(ctx, cl, topic, "end", appends, done, func(d *client.Delivery) {
		select {
		case delivered <- d.ID:
		case <-done:
		}
	})
	res.Latency = hist.latency()
	if err == nil {
		err = <-failed
	}
	return err
}

// warmupEvents is the number of initial events that are not measured, because the consumers are still connecting.
const warmupEvents = 20

func (c *ConsumeConfig) singles(ctx context.Context, cl *client.Client, topic string, delivered <-chan string, hist *histogram) error {
	names := newIDGenerator()
	for i := range warmupEvents + c.Singles {
		e := client.Event{ID: string(names.append(nil, 0, uint64(i))), Type: "Single", Data: make([]byte, c.Size)}
		began := time.Now()
		if _, err := cl.Append(ctx, client.Append{Topic: topic, Key: "single", Events: []client.Event{e}}); err != nil {
			return err
		}
		for id := ""; id != e.ID; {
			select {
			case id = <-delivered:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		if i >= warmupEvents {
			hist.record(time.Since(began))
		}
	}
	return nil
}

// runGroup creates a temporary subscription and runs its consumers until done is closed. onStart runs in its own
// goroutine once the subscription exists.
func (c *ConsumeConfig) runGroup(
	ctx context.Context, cl *client.Client, topic, from string, onStart func(), done <-chan struct{}, handle func(*client.Delivery),
) error {
	name := fmt.Sprintf("%s-%s", topic, newIDGenerator().prefix())
	text := fmt.Sprintf("kind: subscription\nname: %s\ntopic: %s\nfrom: %s\nconcurrency: %d\nto: {consumers: {}}\n",
		name, topic, from, min(c.Consumers*c.InFlight, 256))
	if _, _, err := cl.Apply(ctx, []client.Declarations{{Name: "bench", Text: []byte(text)}}); err != nil {
		return err
	}
	// best effort; a leftover subscription is harmless
	defer cl.DeleteResource(context.WithoutCancel(ctx), "subscription", name)
	go onStart()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	for range c.Consumers {
		wg.Go(func() {
			if err := c.consume(ctx, name, handle); err != nil {
				cancel(err)
			}
		})
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
	err := context.Cause(ctx)
	cancel(nil)
	wg.Wait()
	return err
}

// consume runs one consumer on its own connection.
func (c *ConsumeConfig) consume(ctx context.Context, name string, handle func(*client.Delivery)) error {
	cl, err := c.open()
	if err != nil {
		return err
	}
	defer cl.Close()
	return cl.Subscribe(ctx, name, func(_ context.Context, d *client.Delivery) error {
		handle(d)
		return nil
	}, client.SubscribeOptions{Concurrency: c.InFlight})
}
