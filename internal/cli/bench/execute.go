package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

// Kind is the entity kind to which Execute sends commands.
const Kind = "bench-entities"

// ExecuteConfig configures the command benchmark. Zero values select the defaults shown in brackets.
type ExecuteConfig struct {
	Target
	Concurrency int           // concurrent clients, each waiting for its reply [256]
	Entities    int           // number of entities to send commands to [10,000]
	Size        int           // payload bytes per command and per event [256]
	Duration    time.Duration // length of the measurement [10s]
	Warmup      time.Duration // warm-up time; negative disables it [2s]
	Transact    int           // if positive, send transactions with commands for this many different entities
	Once        bool          // send each entity exactly one command, regardless of Duration
	Cold        int           // if positive, measure loading past states of entities with this many events
	NoHandler   bool          // another process provides the handler
	InProcess   string        // data directory for an embedded node and handler; if empty, use Target
	Open        OpenNode      // required with InProcess
	NoAppends   bool          // skip the comparison with plain appends
}

// ExecuteResult holds the results of the command benchmark.
type ExecuteResult struct {
	Concurrency       int     `json:"concurrency"`
	Entities          int     `json:"entities"`
	Size              int     `json:"size"`
	Seconds           float64 `json:"seconds"`
	Commands          uint64  `json:"commands"`
	CommandsPerSecond float64 `json:"commands_per_second"`
	Latency
	Acknowledged uint64  `json:"acknowledged"` // includes the warm-up
	Found        uint64  `json:"found"`        // events added to the topic during the run
	Failed       uint64  `json:"failed"`
	FirstError   string  `json:"first_error,omitempty"`
	Verified     bool    `json:"verified"` // each acknowledged command produced one event
	Appends      float64 `json:"appends_per_second,omitempty"`
	Share        float64 `json:"share_of_appends,omitempty"`
}

func (c *ExecuteConfig) setDefaults() error {
	c.Concurrency, c.Entities, c.Size = orDefault(c.Concurrency, 256), orDefault(c.Entities, 10_000), orDefault(c.Size, 256)
	if c.Cold > 0 {
		c.Concurrency, c.Entities = min(c.Concurrency, 8), min(c.Entities, 20)
	}
	c.Duration = orDefault(c.Duration, 10*time.Second)
	c.Warmup = max(orDefault(c.Warmup, 2*time.Second), 0)
	for name, v := range map[string]int{"concurrency": c.Concurrency, "entities": c.Entities, "size": c.Size} {
		if v < 1 {
			return invalid("%s must be at least 1, not %d", name, v)
		}
	}
	if c.Transact > c.Entities || c.Transact > 0 && (c.Once || c.Cold > 0) {
		return invalid("transact must not exceed the number of entities, and cannot be combined with once or cold")
	}
	return nil
}

// blob is the opaque payload of the benchmark's commands and events.
type blob []byte

// tally is the state of the benchmark's entities. It is small, like an account balance.
type tally struct{ Events, Bytes uint64 }

// service returns the handler, which turns each command into one event with the same payload.
func (c *ExecuteConfig) service() client.Service {
	e := &client.Entity[tally, blob, blob]{
		Kind: Kind,
		Decide: func(_ tally, command blob, _ *client.About) (client.Decision[blob], error) {
			return client.Decision[blob]{Events: []blob{command}}, nil
		},
		Fold: func(s tally, e blob) tally {
			s.Events++
			s.Bytes += uint64(len(e))
			return s
		},
		Commands: client.Commands[blob]{"touch": blob(nil)},
		Events:   client.Events[blob]{"touched": {0: blob(nil)}},
	}
	return client.Service{Name: "gesta-bench", Build: "1", Kinds: []client.Kind{e}, Credit: max(2*c.Concurrency, 1024)}
}

// Execute sends commands as fast as the clients receive replies, by default through a handler in this process. It then
// verifies the number of events.
func Execute(ctx context.Context, cfg ExecuteConfig) (ExecuteResult, error) {
	if err := cfg.setDefaults(); err != nil {
		return ExecuteResult{}, err
	}
	var c *client.Client
	if cfg.InProcess != "" {
		n, err := cfg.Open(ctx, cfg.InProcess)
		if err != nil {
			return ExecuteResult{}, err
		}
		defer n.Close(context.Background())
		if err := n.Handle(ctx, cfg.service()); err != nil {
			return ExecuteResult{}, err
		}
		c, cfg.NoHandler, cfg.Client.Addrs = n.Client(), true, []string{n.Addr()}
	} else {
		var err error
		if c, err = cfg.open(); err != nil {
			return ExecuteResult{}, err
		}
		defer c.Close()
	}
	stop, err := cfg.serve(ctx)
	if err != nil {
		return ExecuteResult{}, err
	}
	r := &executeRun{cfg: cfg, client: c, ids: newIDGenerator(), payload: make([]byte, cfg.Size), epoch: time.Now()}
	for i := range r.payload {
		r.payload[i] = byte(rand.Uint32())
	}
	for i := range cfg.Entities {
		if !cfg.Once {
			r.keys = append(r.keys, r.key(i))
		}
	}
	res, err := r.run(ctx)
	if stopErr := stop(); err == nil {
		err = stopErr
	}
	if err != nil || cfg.NoAppends || cfg.Once || cfg.Cold > 0 {
		return res, err
	}
	plain, err := Append(ctx, AppendConfig{Target: cfg.Target, Concurrency: cfg.Concurrency, Size: cfg.Size, Streams: max(cfg.Entities, cfg.Concurrency), Duration: cfg.Duration, Warmup: cfg.Warmup})
	res.Appends, res.Verified = plain.EventsPerSecond, res.Verified && plain.Verified
	if plain.EventsPerSecond > 0 {
		res.Share = res.CommandsPerSecond / plain.EventsPerSecond
	}
	return res, err
}

// serve attaches the handler on its own connection, and waits until the server has accepted it.
func (c *ExecuteConfig) serve(ctx context.Context) (stop func() error, err error) {
	if c.NoHandler {
		return func() error { return nil }, nil
	}
	own, err := c.open()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	attached, served := make(chan struct{}, 1), make(chan error, 1)
	s := c.service()
	s.OnAttach = func(string) {
		select {
		case attached <- struct{}{}:
		default:
		}
	}
	go func() { served <- own.Serve(ctx, s) }()
	stop = func() error {
		cancel()
		err := <-served
		own.Close()
		return err
	}
	select {
	case <-attached:
		return stop, nil
	case err := <-served:
		cancel()
		own.Close()
		return nil, err
	}
}

// executeRun holds the state of a command benchmark.
type executeRun struct {
	cfg      ExecuteConfig
	client   *client.Client
	ids      idGenerator
	payload  []byte
	keys     []string // entity keys; unused with Once
	epoch    time.Time
	began    atomic.Int64
	ends     atomic.Int64
	hist     histogram
	counted  atomic.Uint64
	total    atomic.Uint64
	failed   atomic.Uint64
	next     atomic.Uint64 // index of the next entity, with Once
	firstErr atomic.Pointer[error]
}

func (r *executeRun) run(ctx context.Context) (ExecuteResult, error) {
	before, err := countEvents(ctx, r.client, Kind, 0)
	if err != nil {
		return ExecuteResult{}, err
	}
	if r.cfg.Cold > 0 {
		if err := r.prepare(ctx); err != nil {
			return ExecuteResult{}, err
		}
	}
	if err := r.drive(ctx); err != nil {
		return ExecuteResult{}, err
	}
	expected := before + r.total.Load()
	if r.cfg.Cold > 0 { // queries store no events
		expected = 0
	}
	after, err := countEvents(ctx, r.client, Kind, expected)
	elapsed := time.Duration(r.ends.Load() - r.began.Load())
	n := r.counted.Load()
	res := ExecuteResult{Concurrency: r.cfg.Concurrency, Entities: r.cfg.Entities, Size: r.cfg.Size, Seconds: elapsed.Seconds(), Commands: n, CommandsPerSecond: perSecond(n, elapsed),
		Latency: r.hist.latency(), Acknowledged: r.total.Load(), Found: after - before, Failed: r.failed.Load()}
	if e := r.firstErr.Load(); e != nil {
		res.FirstError = (*e).Error()
	}
	res.Verified = res.Failed == 0 && (res.Found == res.Acknowledged || r.cfg.Cold > 0)
	return res, err
}

func (r *executeRun) drive(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	work := r.caller
	if r.cfg.Cold > 0 {
		work = r.queryPastStates
	}
	for i := range r.cfg.Concurrency {
		wg.Go(func() {
			if err := work(ctx, i); err != nil {
				cancel(err)
			}
		})
	}
	if r.cfg.Once {
		r.began.Store(1)
		stop := r.cfg.watch(Measuring, uint64(r.cfg.Entities), r.total.Load)
		wg.Wait()
		stop()
		r.ends.Store(int64(time.Since(r.epoch)))
	} else {
		r.clock(ctx)
		wg.Wait()
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

func (r *executeRun) clock(ctx context.Context) {
	stop := r.cfg.watch(Warming, 0, r.total.Load)
	err := retry.Sleep(ctx, r.cfg.Warmup)
	stop()
	r.began.Store(int64(time.Since(r.epoch)))
	if err == nil {
		stop = r.cfg.watch(Measuring, 0, r.counted.Load)
		_ = retry.Sleep(ctx, r.cfg.Duration) // drive reports cancellation
		stop()
	}
	r.ends.Store(int64(time.Since(r.epoch)))
}

func (r *executeRun) key(i int) string { return fmt.Sprintf("%s-%07d", r.ids.prefix(), i) }

// caller sends commands until the measurement period ends.
func (r *executeRun) caller(ctx context.Context, number int) error {
	random, failures, id := rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), 0, []byte(nil)
	for seq := uint64(0); r.ends.Load() == 0 && ctx.Err() == nil; seq++ {
		c := client.Command{Kind: Kind, Name: "touch", Payload: client.Payload{ContentType: "application/octet-stream", Data: r.payload}}
		if r.cfg.Once {
			n := r.next.Add(1) - 1
			if n >= uint64(r.cfg.Entities) {
				return nil
			}
			c.Key = r.key(int(n))
		} else {
			c.Key = r.keys[random.IntN(len(r.keys))]
		}
		id = r.ids.append(id[:0], number, seq)
		c.ID = string(id)
		started := time.Since(r.epoch)
		var err error
		if r.cfg.Transact > 0 {
			_, err = r.client.Transact(context.Background(), r.transaction(c, random))
		} else {
			_, err = r.client.Execute(context.Background(), c)
		}
		if err := r.recordResult(started, err, &failures); err != nil {
			return err
		}
	}
	return nil
}

// transaction returns a transaction with c's ID that sends c to its entity and to other random ones.
func (r *executeRun) transaction(c client.Command, random *rand.Rand) client.Transaction {
	t := client.Transaction{ID: c.ID, Commands: make([]client.Command, 0, r.cfg.Transact)}
	for c.ID = ""; len(t.Commands) < r.cfg.Transact; c.Key = r.keys[random.IntN(len(r.keys))] {
		if !slices.ContainsFunc(t.Commands, func(o client.Command) bool { return o.Key == c.Key }) {
			t.Commands = append(t.Commands, c)
		}
	}
	return t
}

// recordResult records the result of a request. It returns an error, which ends the run, after too many consecutive
// failures.
func (r *executeRun) recordResult(started time.Duration, err error, failures *int) error {
	if err != nil {
		r.failed.Add(1)
		first := err // a copy, so that err does not escape to the heap on every call
		r.firstErr.CompareAndSwap(nil, &first)
		if *failures++; *failures >= maxConsecutiveFailures {
			return err
		}
		return nil
	}
	*failures = 0
	commands := uint64(max(r.cfg.Transact, 1))
	r.total.Add(commands)
	if began := r.began.Load(); began == 0 || r.ends.Load() != 0 || int64(started) < began {
		if !r.cfg.Once {
			return nil
		}
	}
	r.counted.Add(commands)
	r.hist.record(time.Since(r.epoch) - started)
	return nil
}

// prepare writes the events of every entity for the Cold benchmark.
func (r *executeRun) prepare(ctx context.Context) error {
	var done atomic.Uint64
	defer r.cfg.watch(Filling, uint64(r.cfg.Cold*r.cfg.Entities), done.Load)()
	var wg sync.WaitGroup
	var failed atomic.Pointer[error]
	const callers = 16 // per entity
	for i := range r.cfg.Entities {
		for range callers {
			wg.Go(func() {
				for range r.cfg.Cold/callers + 1 {
					_, err := r.client.Execute(ctx, client.Command{Kind: Kind, Key: r.key(i), Name: "touch", Payload: client.Payload{ContentType: "application/octet-stream", Data: r.payload}})
					if err != nil {
						failed.CompareAndSwap(nil, &err)
						return
					}
					done.Add(1)
				}
			})
		}
	}
	wg.Wait()
	if err := failed.Load(); err != nil {
		return *err
	}
	return nil
}

// queryPastStates queries entities at random past revisions. Each query loads the preceding snapshot and replays the
// events after it.
func (r *executeRun) queryPastStates(ctx context.Context, _ int) error {
	failures := 0
	for r.ends.Load() == 0 && ctx.Err() == nil {
		revision := uint64(1 + rand.IntN(r.cfg.Cold))
		started := time.Since(r.epoch)
		_, err := r.client.State(ctx, Kind, r.key(rand.IntN(r.cfg.Entities)), client.AtRevision(revision))
		if err := r.recordResult(started, err, &failures); err != nil {
			return err
		}
	}
	return nil
}
