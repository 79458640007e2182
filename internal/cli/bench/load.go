package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
)

// LoadConfig configures the stream load benchmark. Zero values select the defaults shown in brackets.
type LoadConfig struct {
	Target
	Streams     int           // [200,000]
	Events      int           // events per stream [10]
	Size        int           // payload bytes per event [256]
	Concurrency int           // concurrent readers [1]
	Duration    time.Duration // [10s]
}

// LoadResult holds the results of reading randomly chosen streams from start to end.
type LoadResult struct {
	Streams          int     `json:"streams"`
	Events           int     `json:"events_per_stream"`
	Concurrency      int     `json:"concurrency"`
	Filled           uint64  `json:"filled"` // events written during setup
	Seconds          float64 `json:"seconds"`
	Loads            uint64  `json:"loads"`
	StreamsPerSecond float64 `json:"streams_per_second"`
	EventsPerSecond  float64 `json:"events_per_second"`
	Latency                  // per stream
	Verified         bool    `json:"verified"` // every stream had all its events, in order
}

func (c *LoadConfig) setDefaults() error {
	c.Streams, c.Events, c.Size = orDefault(c.Streams, 200_000), orDefault(c.Events, 10), orDefault(c.Size, 256)
	c.Concurrency, c.Duration = orDefault(c.Concurrency, 1), orDefault(c.Duration, 10*time.Second)
	for name, v := range map[string]int{"streams": c.Streams, "events": c.Events, "size": c.Size, "concurrency": c.Concurrency} {
		if v < 1 {
			return invalid("%s must be at least 1, not %d", name, v)
		}
	}
	if c.Duration < 0 {
		return invalid("duration must be positive, not %v", c.Duration)
	}
	return nil
}

// topic returns the topic for this configuration. Its streams are written once and reused by later runs.
func (c *LoadConfig) topic() string {
	return fmt.Sprintf("bench-load-%d-%d-%d", c.Streams, c.Events, c.Size)
}

func (c *LoadConfig) key(i int) string { return fmt.Sprintf("stream-%07d", i) }

// Load reads random streams, after writing them if they do not exist. The events of each stream are far apart in the
// log.
func Load(ctx context.Context, cfg LoadConfig) (LoadResult, error) {
	if err := cfg.setDefaults(); err != nil {
		return LoadResult{}, err
	}
	c, err := cfg.open()
	if err != nil {
		return LoadResult{}, err
	}
	defer c.Close()
	res := LoadResult{Streams: cfg.Streams, Events: cfg.Events, Concurrency: cfg.Concurrency, Verified: true}
	if res.Filled, err = cfg.write(ctx, c); err != nil {
		return res, err
	}
	l := &loadRun{cfg: cfg, client: c}
	stop := cfg.watch(Measuring, 0, l.loads.Load)
	began := time.Now()
	err = l.drive(ctx)
	elapsed := time.Since(began)
	stop()
	n := l.loads.Load()
	res.Seconds, res.Loads, res.Latency = elapsed.Seconds(), n, l.hist.latency()
	res.StreamsPerSecond, res.EventsPerSecond = perSecond(n, elapsed), perSecond(n*uint64(cfg.Events), elapsed)
	res.Verified = err == nil
	return res, err
}

// commitStreams is the number of streams per setup commit. A server accepts up to 256.
const commitStreams = 250

// fillInFlight is the number of setup commits in flight.
const fillInFlight = 16

// write creates the streams, adding one event to each in turn. Event IDs are deterministic, so a later run can complete
// an interrupted setup.
func (c *LoadConfig) write(ctx context.Context, cl *client.Client) (uint64, error) {
	total := uint64(c.Streams) * uint64(c.Events)
	t, err := cl.Topic(ctx, c.topic())
	if err == nil && t.Events == total {
		return 0, nil
	}
	if err != nil && client.CodeOf(err) != client.CodeNotFound {
		return 0, err
	}
	var done atomic.Uint64
	defer c.watch(Filling, total, done.Load)()
	data := make([]byte, c.Size)
	ring := make([]*client.Pending, fillInFlight)
	n := 0
	for round := range c.Events {
		for from := 0; from < c.Streams; from += commitStreams {
			p := &ring[n%len(ring)]
			if err := awaitCommit(ctx, *p); err != nil {
				return done.Load(), err
			}
			for i := range data {
				data[i] = byte(rand.Uint32())
			}
			to := min(from+commitStreams, c.Streams)
			*p = cl.Start(ctx, c.commit(round, from, to, data))
			done.Add(uint64(to - from))
			n++
		}
	}
	for _, p := range ring {
		if err := awaitCommit(ctx, p); err != nil {
			return done.Load(), err
		}
	}
	return total, nil
}

func awaitCommit(ctx context.Context, p *client.Pending) error {
	if p == nil {
		return nil
	}
	_, err := p.Wait(ctx)
	return err
}

func (c *LoadConfig) commit(round, from, to int, data []byte) []client.Append {
	streams := make([]client.Append, 0, to-from)
	for i := from; i < to; i++ {
		e := client.Event{ID: fmt.Sprintf("%s-%d", c.key(i), round), Type: "Loaded", Data: data}
		streams = append(streams, client.Append{Topic: c.topic(), Key: c.key(i), Events: []client.Event{e}})
	}
	return streams
}

// loadRun holds the state of a stream load benchmark.
type loadRun struct {
	cfg    LoadConfig
	client *client.Client
	hist   histogram
	loads  atomic.Uint64
}

func (l *loadRun) drive(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, l.cfg.Duration, errMeasurementEnded)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var wg sync.WaitGroup
	for range l.cfg.Concurrency {
		wg.Go(func() {
			for ctx.Err() == nil {
				if err := l.loadStream(ctx, rand.IntN(l.cfg.Streams)); err != nil && ctx.Err() == nil {
					fail(err)
				}
			}
		})
	}
	wg.Wait()
	if err := context.Cause(ctx); !errors.Is(err, errMeasurementEnded) {
		return err
	}
	return nil
}

var errMeasurementEnded = errors.New("the measurement period has ended")

// loadStream reads and verifies one stream.
func (l *loadRun) loadStream(ctx context.Context, i int) error {
	began := time.Now()
	rd := l.client.Read(ctx, client.StreamScope(l.cfg.topic(), l.cfg.key(i)), client.ReadOptions{})
	defer rd.Close()
	for revision := uint64(1); ; revision++ {
		e, err := rd.Next()
		if err == io.EOF {
			if got := revision - 1; got != uint64(l.cfg.Events) {
				return fmt.Errorf("stream %s has %d events instead of %d", l.cfg.key(i), got, l.cfg.Events)
			}
			break
		}
		if err != nil {
			return err
		}
		if e.Revision != revision {
			return fmt.Errorf("stream %s returned revision %d, expected %d", l.cfg.key(i), e.Revision, revision)
		}
	}
	l.hist.record(time.Since(began))
	l.loads.Add(1)
	return nil
}
