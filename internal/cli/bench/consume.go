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

// ConsumeConfig says how consumers share a subscription. Zero values take the defaults in brackets.
type ConsumeConfig struct {
	Target
	Consumers int // each with a connection of its own [8]
	InHand    int // events that each handles at the same time [32]
	Streams   int // of 10 events, written first when they are not there [20,000]
	Size      int // payload bytes of an event [256]
	Singles   int // events that are appended afterwards, each when the one before has been handled [500]
}

// ConsumeResult is what acknowledged delivery came to.
type ConsumeResult struct {
	Consumers       int     `json:"consumers"`
	InHand          int     `json:"in_hand"`
	Events          uint64  `json:"events"`
	Seconds         float64 `json:"seconds"`
	EventsPerSecond float64 `json:"events_per_second"`
	Latency                 // from before an append until a consumer has the event, while nothing else happens
	Verified        bool    `json:"verified"` // every event came, and none twice
}

// consumeEvents is how many events a stream has.
const consumeEvents = 10

func (c *ConsumeConfig) fill() error {
	c.Consumers, c.InHand, c.Streams = or(c.Consumers, 8), or(c.InHand, 32), or(c.Streams, 20_000)
	c.Size, c.Singles = or(c.Size, 256), or(c.Singles, 500)
	for name, v := range map[string]int{
		"consumers": c.Consumers, "in-hand": c.InHand, "streams": c.Streams, "size": c.Size, "singles": c.Singles,
	} {
		if v < 1 {
			return invalid("%s must be at least 1, not %d", name, v)
		}
	}
	return nil
}

// Consume has consumers acknowledge each event of a topic, first of one that is full, then of one that gets an event now and then.
func Consume(ctx context.Context, cfg ConsumeConfig) (ConsumeResult, error) {
	if err := cfg.fill(); err != nil {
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
	res := ConsumeResult{Consumers: cfg.Consumers, InHand: cfg.InHand}
	if err := cfg.drain(ctx, c, load.topic(), &res); err != nil {
		return res, err
	}
	return res, cfg.single(ctx, c, &res)
}

// drain has the consumers work off a topic that is full.
func (c *ConsumeConfig) drain(ctx context.Context, cl *client.Client, topic string, res *ConsumeResult) error {
	total := uint64(c.Streams) * consumeEvents
	seen := make([]atomic.Bool, total)
	var handled, strange atomic.Uint64
	done := make(chan struct{})
	defer c.watch(Measuring, total, handled.Load)()
	began := time.Now()
	err := c.share(ctx, cl, topic, "start", func() {}, done, func(d *client.Delivery) {
		place, err := placeOf(d, len(seen))
		if err != nil || seen[place].Swap(true) {
			strange.Add(1)
			return
		}
		if handled.Add(1) == total {
			close(done)
		}
	})
	took := time.Since(began)
	res.Events, res.Seconds, res.EventsPerSecond = handled.Load(), took.Seconds(), perSecond(handled.Load(), took)
	res.Verified = res.Events == total && strange.Load() == 0
	return err
}

// placeOf numbers the events of a load topic.
func placeOf(d *client.Delivery, most int) (int, error) {
	stream, err := strconv.Atoi(strings.TrimPrefix(d.Key, "stream-"))
	place := stream*consumeEvents + int(d.Revision) - 1
	if err == nil && (place < 0 || place >= most) {
		err = invalid("stream %s has unexpected revision %d", d.Key, d.Revision)
	}
	return place, err
}

// single appends one event after the other, each when the one before has come.
func (c *ConsumeConfig) single(ctx context.Context, cl *client.Client, res *ConsumeResult) error {
	topic := Topic + "-single"
	if _, err := cl.CreateTopic(ctx, topic); err != nil && client.CodeOf(err) != client.CodeExists {
		return err
	}
	var hist histogram
	came, done := make(chan string, 1), make(chan struct{})
	failed := make(chan error, 1)
	appends := func() {
		defer close(done)
		failed <- c.singles(ctx, cl, topic, came, &hist)
	}
	err := c.share(ctx, cl, topic, "end", appends, done, func(d *client.Delivery) {
		select {
		case came <- d.ID:
		case <-done:
		}
	})
	res.Latency = hist.latency()
	if err == nil {
		err = <-failed
	}
	return err
}

// settling events come first: consumers connect meanwhile.
const settling = 20

func (c *ConsumeConfig) singles(ctx context.Context, cl *client.Client, topic string, came <-chan string, hist *histogram) error {
	names := newNaming()
	for i := range settling + c.Singles {
		e := client.Event{ID: string(names.append(nil, 0, uint64(i))), Type: "Single", Data: make([]byte, c.Size)}
		began := time.Now()
		if _, err := cl.Append(ctx, client.Append{Topic: topic, Key: "single", Events: []client.Event{e}}); err != nil {
			return err
		}
		for id := ""; id != e.ID; {
			select {
			case id = <-came:
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		if i >= settling {
			hist.record(time.Since(began))
		}
	}
	return nil
}

// share declares a subscription for the time that the consumers need, until done. begun runs beside them once it is declared.
func (c *ConsumeConfig) share(
	ctx context.Context, cl *client.Client, topic, from string, begun func(), done <-chan struct{}, handle func(*client.Delivery),
) error {
	name := fmt.Sprintf("%s-%s", topic, newNaming().prefix())
	text := fmt.Sprintf("kind: subscription\nname: %s\ntopic: %s\nfrom: %s\nconcurrency: %d\nto: {consumers: {}}\n",
		name, topic, from, min(c.Consumers*c.InHand, 256))
	if _, _, err := cl.Apply(ctx, []client.Declarations{{Name: "bench", Text: []byte(text)}}); err != nil {
		return err
	}
	defer cl.DeleteResource(context.WithoutCancel(ctx), "subscription", name) // one that stays is paused by nobody, and harms nobody
	go begun()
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

// consume is one program.
func (c *ConsumeConfig) consume(ctx context.Context, name string, handle func(*client.Delivery)) error {
	cl, err := c.open()
	if err != nil {
		return err
	}
	defer cl.Close()
	return cl.Subscribe(ctx, name, func(_ context.Context, d *client.Delivery) error {
		handle(d)
		return nil
	}, client.SubscribeOptions{Concurrency: c.InHand})
}
