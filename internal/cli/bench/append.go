package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// AppendConfig configures the append benchmark. Zero values select the defaults shown in brackets.
type AppendConfig struct {
	Target
	Topic       string        // [bench]
	Concurrency int           // concurrent writers, each waiting for its acknowledgments [256; 1 with batches]
	Size        int           // payload bytes per event [256]
	Payload     []byte        // payload of every event, instead of Size random bytes
	Batch       int           // events per commit [1]
	InFlight    int           // in-flight commits per writer [1; 8 with batches]
	Streams     int           // number of streams to write to [100,000]
	Partitions  int           // number of partitions; each value uses its own topic [1]
	Duration    time.Duration // length of the measurement [10s]
	Warmup      time.Duration // warm-up time; negative disables it [2s]
	Expect      bool          // set the expected revision on every append
	NoVerify    bool          // skip reading the events back
}

// AppendResult holds the results of the append benchmark. Rates and latencies cover only the measurement period.
// Acknowledged, Found and Failed also include the warm-up.
type AppendResult struct {
	Concurrency     int     `json:"concurrency"`
	Size            int     `json:"size"`
	Batch           int     `json:"batch"`
	InFlight        int     `json:"in_flight"`
	Streams         int     `json:"streams"`
	Expect          bool    `json:"expect"`
	Seconds         float64 `json:"seconds"`
	Events          uint64  `json:"events"`
	EventsPerSecond float64 `json:"events_per_second"`
	MiBPerSecond    float64 `json:"mib_per_second"` // payload bytes only
	Latency                 // per commit
	PauseMs         float64 `json:"longest_pause_ms"` // longest time without any acknowledgment
	Acknowledged    uint64  `json:"acknowledged"`
	Found           uint64  `json:"found"`      // acknowledged events found in the log
	Duplicates      uint64  `json:"duplicates"` // extra copies of events in the log
	Failed          uint64  `json:"failed"`     // commits that were not acknowledged
	FirstError      string  `json:"first_error,omitempty"`
	Verified        bool    `json:"verified"` // Acknowledged equals Found, with no duplicates
	VerifySeconds   float64 `json:"verify_seconds"`
}

func (c *AppendConfig) setDefaults() error {
	c.Topic, c.Batch = orDefault(c.Topic, Topic), orDefault(c.Batch, 1)
	if c.Partitions = orDefault(c.Partitions, 1); c.Partitions > 1 {
		c.Topic += "-" + strconv.Itoa(c.Partitions)
	}
	many := c.Batch > 1
	c.Concurrency = orDefault(c.Concurrency, pick(many, 1, 256))
	c.InFlight = orDefault(c.InFlight, pick(many, 8, 1))
	c.Size = orDefault(len(c.Payload), orDefault(c.Size, 256))
	c.Streams = orDefault(c.Streams, 100_000)
	c.Duration = orDefault(c.Duration, 10*time.Second)
	c.Warmup = max(orDefault(c.Warmup, 2*time.Second), 0)
	for name, v := range map[string]int{"concurrency": c.Concurrency, "size": c.Size, "batch": c.Batch, "in-flight": c.InFlight, "streams": c.Streams, "partitions": c.Partitions} {
		if v < 1 {
			return invalid("%s must be at least 1, not %d", name, v)
		}
	}
	if c.Duration < 0 {
		return invalid("duration must be positive, not %v", c.Duration)
	}
	if c.Expect && c.Streams < c.Concurrency {
		return invalid("--expect requires at least one stream per writer, but --streams is %d and --concurrency is %d", c.Streams, c.Concurrency)
	}
	if c.Concurrency >= 1<<(64-workerShift) {
		return invalid("concurrency must be below %d", 1<<(64-workerShift))
	}
	return nil
}

// Append appends events as fast as the writers receive acknowledgments, and then verifies them by reading the log.
func Append(ctx context.Context, cfg AppendConfig) (AppendResult, error) {
	if err := cfg.setDefaults(); err != nil {
		return AppendResult{}, err
	}
	c, err := cfg.open()
	if err != nil {
		return AppendResult{}, err
	}
	defer c.Close()
	from, err := startPosition(ctx, c, cfg.Topic, uint32(cfg.Partitions))
	if err != nil {
		return AppendResult{}, err
	}
	run := newAppendRun(cfg, c)
	if err := run.drive(ctx, run.clock); err != nil {
		return AppendResult{}, err
	}
	res := run.result()
	if cfg.NoVerify {
		return res, nil
	}
	err = run.verify(ctx, from, &res)
	return res, err
}

// startPosition creates the topic if necessary, and returns a position before all events that the run will write. Head
// covers only one shard, so for a partitioned topic it uses the position at which a read with Follow has caught up.
func startPosition(ctx context.Context, c *client.Client, topic string, partitions uint32) (string, error) {
	var where []client.TopicOption
	if partitions > 1 {
		where = append(where, client.Partitioned(partitions))
	}
	if _, err := c.CreateTopic(ctx, topic, where...); err != nil && client.CodeOf(err) != client.CodeExists {
		return "", err
	}
	if partitions <= 1 {
		h, err := c.Head(ctx, topic, "")
		return h.Position, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r := c.Read(ctx, client.TopicScope(topic), client.ReadOptions{From: "end", Follow: true, OnLive: stop})
	defer r.Close()
	if _, err := r.Next(); err != nil && !r.Live() {
		return "", err
	}
	return r.Position(), nil
}

// appendRun holds the state of an append benchmark.
type appendRun struct {
	cfg      AppendConfig
	client   *client.Client
	ids      idGenerator
	keys     []string
	payload  []byte // each event uses a slice of this buffer
	began    atomic.Int64
	ends     atomic.Int64 // nanoseconds since epoch; 0 until the measurement ends
	epoch    time.Time
	hist     histogram
	latest   atomic.Int64 // time of the latest acknowledgment, in nanoseconds since epoch
	pause    atomic.Int64 // longest gap between acknowledgments, in nanoseconds
	events   atomic.Uint64
	total    atomic.Uint64
	failed   atomic.Uint64
	firstErr atomic.Pointer[error]
	workers  []*worker
}

func newAppendRun(cfg AppendConfig, c *client.Client) *appendRun {
	r := &appendRun{cfg: cfg, client: c, ids: newIDGenerator(), epoch: time.Now()}
	prefix := r.ids.prefix()
	r.keys = make([]string, cfg.Streams)
	for i := range r.keys {
		r.keys[i] = fmt.Sprintf("%s-%06d", prefix, i)
	}
	if r.payload = cfg.Payload; len(r.payload) == 0 {
		r.payload = make([]byte, cfg.Size+64<<10)
		for i := range r.payload {
			r.payload[i] = byte(rand.Uint32())
		}
	}
	for i := range cfg.Concurrency {
		r.workers = append(r.workers, newWorker(r, i))
	}
	return r
}

// drive runs the workers until clock ends the measurement period.
func (r *appendRun) drive(ctx context.Context, clock func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// The workers' requests use no cancellable context, because a select per request would add noticeably to their
	// cost. Instead, canceling the run closes the client.
	defer context.AfterFunc(ctx, func() { r.client.Close() })()
	var wg sync.WaitGroup
	for _, w := range r.workers {
		wg.Go(func() {
			if err := w.work(ctx); err != nil {
				cancel(err)
			}
		})
	}
	err := clock(ctx)
	wg.Wait()
	if err == nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return err
}

// clock waits through the warm-up, and then starts and ends the measurement period.
func (r *appendRun) clock(ctx context.Context) error {
	stop := r.cfg.watch(Warming, 0, r.total.Load)
	err := retry.Sleep(ctx, r.cfg.Warmup)
	stop()
	r.began.Store(int64(time.Since(r.epoch)))
	if err == nil {
		stop = r.cfg.watch(Measuring, 0, r.events.Load)
		err = retry.Sleep(ctx, r.cfg.Duration)
		stop()
	}
	r.ends.Store(int64(time.Since(r.epoch)))
	return err
}

// acknowledged records a successful commit. started and acked are relative to epoch.
func (r *appendRun) acknowledged(events int, started, acked time.Duration) {
	r.total.Add(uint64(events))
	began, ends := r.began.Load(), r.ends.Load()
	if began == 0 || ends != 0 || int64(started) < began {
		return
	}
	r.events.Add(uint64(events))
	r.hist.record(acked - started)
	r.recordPause(int64(acked))
}

// recordPause updates the longest pause with the time since the previous acknowledgment.
func (r *appendRun) recordPause(now int64) {
	gap := now - max(r.latest.Swap(now), r.began.Load())
	for longest := r.pause.Load(); gap > longest; longest = r.pause.Load() {
		if r.pause.CompareAndSwap(longest, gap) {
			return
		}
	}
}

func (r *appendRun) fail(err error) {
	r.failed.Add(1)
	r.firstErr.CompareAndSwap(nil, &err)
}

func (r *appendRun) result() AppendResult {
	elapsed := time.Duration(r.ends.Load() - r.began.Load())
	r.recordPause(r.ends.Load())
	c := r.cfg
	res := AppendResult{
		Concurrency: c.Concurrency, Size: c.Size, Batch: c.Batch, InFlight: c.InFlight, Streams: c.Streams, Expect: c.Expect,
		Seconds: elapsed.Seconds(), Events: r.events.Load(), EventsPerSecond: perSecond(r.events.Load(), elapsed),
		MiBPerSecond: perSecond(r.events.Load()*uint64(c.Size), elapsed) / mib,
		Latency:      r.hist.latency(), PauseMs: millis(time.Duration(r.pause.Load())), Failed: r.failed.Load(), Acknowledged: r.total.Load(),
	}
	if err := r.firstErr.Load(); err != nil {
		res.FirstError = (*err).Error()
	}
	return res
}

// orDefault returns v, or fallback if v is the zero value.
func orDefault[T comparable](v, fallback T) T {
	var zero T
	if v == zero {
		return fallback
	}
	return v
}

func pick[T any](cond bool, yes, no T) T {
	if cond {
		return yes
	}
	return no
}
