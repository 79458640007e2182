package bench

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/client"
)

// FilterConfig configures the filtered read benchmark. Zero values select the defaults shown in brackets.
type FilterConfig struct {
	Target
	Events int // total events, written first if they do not exist [1,000,000]
	Topics int // topics, filled round-robin; also, one in this many events matches each filter [1,000]
	Size   int // payload bytes per event [256]
	Rounds int // number of rounds of reads [5]
}

// FilterResult compares the cost of filtered reads with that of a full scan. Ratios are computed within each round, and
// the CLI reports their median.
type FilterResult struct {
	Events   int             `json:"events"`
	Topics   int             `json:"topics"`
	Filled   int             `json:"filled"` // events written during setup
	All      ReadMeasurement `json:"all"`    // the whole shard
	Type     ReadMeasurement `json:"type"`   // events of one type
	Tag      ReadMeasurement `json:"tag"`
	Topic    ReadMeasurement `json:"topic"`          // one of the topics
	ByType   []float64       `json:"all_over_type"`  // full scan time divided by type-filtered time, per round
	ByTag    []float64       `json:"all_over_tag"`   // the same for the tag filter
	PerByte  []float64       `json:"topic_per_byte"` // time per payload byte for one topic, relative to the full scan
	Verified bool            `json:"verified"`       // every read returned the expected events
}

// ReadMeasurement holds the measurements for one kind of read.
type ReadMeasurement struct {
	Events  int       `json:"events"`
	Bytes   int       `json:"bytes"` // payload bytes only
	Seconds []float64 `json:"seconds"`
}

func (c *FilterConfig) setDefaults() error {
	c.Events, c.Topics, c.Size, c.Rounds = orDefault(c.Events, 1_000_000), orDefault(c.Topics, 1_000), orDefault(c.Size, 256), orDefault(c.Rounds, 5)
	for name, v := range map[string]int{"events": c.Events, "topics": c.Topics, "size": c.Size, "rounds": c.Rounds} {
		if v < 1 {
			return invalid("%s must be at least 1, not %d", name, v)
		}
	}
	if c.Events < c.Topics {
		return invalid("%d events are too few for %d topics; raise --events or lower --topics", c.Events, c.Topics)
	}
	return nil
}

const (
	filterType = "Seldom"
	filterTag  = "seldom"
)

// Filter compares a full scan of a shard with reads of one event type, one tag, and one of its many topics.
func Filter(ctx context.Context, cfg FilterConfig) (FilterResult, error) {
	if err := cfg.setDefaults(); err != nil {
		return FilterResult{}, err
	}
	c, err := cfg.open()
	if err != nil {
		return FilterResult{}, err
	}
	defer c.Close()
	f := &filterRun{cfg: cfg, client: c}
	f.res = FilterResult{Events: cfg.Events, Topics: cfg.Topics, Verified: true}
	if err := f.write(ctx); err != nil {
		return f.res, err
	}
	var rounds atomic.Uint64
	defer cfg.watch(Measuring, uint64(cfg.Rounds), rounds.Load)()
	for range cfg.Rounds {
		if err := f.round(ctx); err != nil {
			return f.res, err
		}
		rounds.Add(1)
	}
	want := cfg.Events / cfg.Topics
	f.res.Verified = f.res.All.Events >= cfg.Events && f.res.Type.Events == want && f.res.Tag.Events == want && f.res.Topic.Events == want
	return f.res, nil
}

// filterRun holds the state of a filtered read benchmark.
type filterRun struct {
	cfg    FilterConfig
	client *client.Client
	res    FilterResult
}

// topic returns the name of a topic. It includes the run's parameters, so runs with different parameters do not share
// data.
func (f *filterRun) topic(i int) string {
	return fmt.Sprintf("bench-filter-%d-%d-%04d", f.cfg.Events, f.cfg.Size, i%f.cfg.Topics)
}

// filteredReadRepeats is how often each filtered read is repeated per round, because a single one is too quick to time
// reliably.
const filteredReadRepeats = 5

func (f *filterRun) round(ctx context.Context) error {
	shard, r := client.ShardScope(1), &f.res
	all, err := f.read(ctx, &r.All, 1, shard, client.ReadOptions{})
	if err != nil {
		return err
	}
	byType, err := f.read(ctx, &r.Type, filteredReadRepeats, shard, client.ReadOptions{Types: []string{f.name(filterType)}})
	if err != nil {
		return err
	}
	byTag, err := f.read(ctx, &r.Tag, filteredReadRepeats, shard, client.ReadOptions{Tags: []string{f.name(filterTag)}})
	if err != nil {
		return err
	}
	topic, err := f.read(ctx, &r.Topic, filteredReadRepeats, client.TopicScope(f.topic(f.cfg.Topics/2)), client.ReadOptions{})
	if err != nil {
		return err
	}
	r.ByType, r.ByTag = append(r.ByType, all/byType), append(r.ByTag, all/byTag)
	r.PerByte = append(r.PerByte, (topic/float64(r.Topic.Bytes))/(all/float64(r.All.Bytes)))
	return nil
}

// name qualifies an event type or tag with the run's parameters.
func (f *filterRun) name(s string) string {
	return fmt.Sprintf("%s-%d-%d", s, f.cfg.Events, f.cfg.Topics)
}

// read performs a read several times and returns the median duration in seconds.
func (f *filterRun) read(ctx context.Context, p *ReadMeasurement, times int, scope client.Scope, o client.ReadOptions) (float64, error) {
	var elapsed []float64
	for range times {
		began := time.Now()
		events, bytes, err := f.count(ctx, scope, o)
		if err != nil {
			return 0, err
		}
		if events == 0 {
			return 0, invalid("a read returned none of the written events")
		}
		elapsed = append(elapsed, time.Since(began).Seconds())
		p.Events, p.Bytes = events, bytes
	}
	slices.Sort(elapsed)
	middle := elapsed[len(elapsed)/2]
	p.Seconds = append(p.Seconds, middle)
	return middle, nil
}

func (f *filterRun) count(ctx context.Context, scope client.Scope, o client.ReadOptions) (events, bytes int, err error) {
	rd := f.client.Read(ctx, scope, o)
	defer rd.Close()
	for {
		e, err := rd.Next()
		if err == io.EOF {
			return events, bytes, nil
		}
		if err != nil {
			return events, bytes, err
		}
		events++
		bytes += len(e.Data)
	}
}

// write distributes the events over the topics round-robin. Event IDs are deterministic, so a later run can complete an
// interrupted setup. The last topic's event count shows whether the setup is complete.
func (f *filterRun) write(ctx context.Context) error {
	c := f.cfg
	if t, err := f.client.Topic(ctx, f.topic(c.Topics-1)); err == nil && t.Events == uint64(c.Events/c.Topics) {
		return nil
	} else if err != nil && client.CodeOf(err) != client.CodeNotFound {
		return err
	}
	var done atomic.Uint64
	defer c.watch(Filling, uint64(c.Events), done.Load)()
	ring := make([]*client.Pending, fillInFlight)
	for n, from := 0, 0; from < c.Events; n, from = n+1, from+commitStreams {
		p := &ring[n%len(ring)]
		if err := awaitCommit(ctx, *p); err != nil {
			return err
		}
		to := min(from+commitStreams, c.Events)
		*p = f.client.Start(ctx, f.commit(from, to))
		done.Add(uint64(to - from))
	}
	for _, p := range ring {
		if err := awaitCommit(ctx, p); err != nil {
			return err
		}
	}
	f.res.Filled = c.Events
	return nil
}

func (f *filterRun) commit(from, to int) []client.Append {
	var streams []client.Append
	at := map[string]int{}
	for i := from; i < to; i++ {
		topic := f.topic(i)
		j, ok := at[topic]
		if !ok {
			j = len(streams)
			at[topic] = j
			streams = append(streams, client.Append{Topic: topic, Key: fmt.Sprintf("stream-%d", i/f.cfg.Topics%10)})
		}
		streams[j].Events = append(streams[j].Events, f.event(i))
	}
	return streams
}

// event returns the i-th event. One in every Topics events gets the filtered type, and one the filtered tag. These are
// spread across all topics.
func (f *filterRun) event(i int) client.Event {
	e := client.Event{ID: fmt.Sprintf("event-%09d", i), Type: "Usual", Data: make([]byte, f.cfg.Size)}
	for at := range e.Data {
		e.Data[at] = byte(rand.Uint32())
	}
	group, index := i/f.cfg.Topics, i%f.cfg.Topics
	if index == group*7%f.cfg.Topics && group < f.cfg.Events/f.cfg.Topics {
		e.Type = f.name(filterType)
	}
	if index == group*11%f.cfg.Topics && group < f.cfg.Events/f.cfg.Topics {
		e.Tags = []string{"usual", f.name(filterTag)}
	}
	return e
}
