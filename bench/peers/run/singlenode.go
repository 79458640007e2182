package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/load"
	"github.com/gesta-db/gesta/bench/peers/internal/process"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// withServer runs work against a server with a new data directory.
func (b *bench) withServer(ctx context.Context, work func(context.Context, *gesta.Server) error, flags ...string) error {
	return b.withBinary(ctx, b.binary, work, flags...)
}

// withBinary is like withServer for any gesta binary.
func (b *bench) withBinary(ctx context.Context, binary string, work func(context.Context, *gesta.Server) error, flags ...string) error {
	dir, done, err := b.tempDir()
	if err != nil {
		return err
	}
	defer done()
	s, err := gesta.Start(ctx, binary, dir, flags...)
	if err != nil {
		return err
	}
	defer s.Stop()
	return work(ctx, s)
}

// fewCallers measures appends with 1 and 64 callers, and the server's memory before and after.
func (b *bench) fewCallers(ctx context.Context) error {
	return b.withServer(ctx, func(ctx context.Context, s *gesta.Server) error {
		m := report.Memory{Round: b.round}
		if err := sleep(ctx, b.idle); err != nil { // let the server preallocate its log
			return err
		}
		if err := b.append(ctx, s, report.Append1, 1); err != nil {
			return err
		}
		if err := b.append(ctx, s, report.Append64, 64); err != nil {
			return err
		}
		m.After = process.RSS(s.Pid())
		b.results.Memory = append(b.results.Memory, m)
		return b.http(ctx, s)
	})
}

func (b *bench) manyCallers(ctx context.Context) error {
	return b.withServer(ctx, func(ctx context.Context, s *gesta.Server) error {
		// The first workload runs on a log without sealed segments, so the two alternate their order.
		plain := func() error { return b.append(ctx, s, report.Append256, 256) }
		expecting := func() error { return b.append(ctx, s, report.AppendExpect, 256, "--expect") }
		first, second := plain, expecting
		if b.round%2 == 0 {
			first, second = second, first
		}
		err := first()
		if err == nil {
			err = second()
		}
		if err == nil {
			err = b.append(ctx, s, report.Append1024, 1024)
		}
		return err
	})
}

// bulk measures batched appends, and then one reader that reads them all.
func (b *bench) bulk(ctx context.Context) error {
	return b.withServer(ctx, func(ctx context.Context, s *gesta.Server) error {
		if err := b.append(ctx, s, report.AppendBatch, 1, "--batch", "1000", "--in-flight", "8"); err != nil {
			return err
		}
		return b.read(ctx, s)
	})
}

func (b *bench) append(ctx context.Context, s *gesta.Server, work string, callers int, extra ...string) error {
	args := append([]string{"append", "--concurrency", strconv.Itoa(callers), "--size", "256", "--warmup", b.warmup.String(), "--duration", b.measure.String()}, extra...)
	return b.work(ctx, s, work, callers, args, b.warmup)
}

// work runs a gesta bench command and samples resource usage during its measured interval.
func (b *bench) work(ctx context.Context, s *gesta.Server, work string, callers int, args []string, warmup time.Duration) error {
	c, err := s.Bench(ctx, args...)
	if err != nil {
		return err
	}
	w := b.watch(ctx, warmup, meter{servers: []int{s.Pid()}, client: c.Pid(), writes: s.Writes})
	raw, err := c.Wait()
	if err != nil {
		return errors.Join(err, exitError(s))
	}
	use := <-w
	sample, err := parseSample(work, callers, raw)
	sample.Usage = use
	b.add(sample)
	return err
}

// exitError returns an error if the server has exited unexpectedly.
func exitError(s *gesta.Server) error {
	select {
	case <-s.Exited():
		return s.Failure()
	default:
		return nil
	}
}

// parseSample converts the output of gesta bench to a sample.
func parseSample(work string, callers int, raw json.RawMessage) (report.Sample, error) {
	var r struct {
		EventsPerSecond  float64 `json:"events_per_second"`
		StreamsPerSecond float64 `json:"streams_per_second"`
		P50              float64 `json:"p50_ms"`
		P99              float64 `json:"p99_ms"`
		Acknowledged     uint64  `json:"acknowledged"`
		Found            uint64  `json:"found"`
		Failed           uint64  `json:"failed"`
		Verified         bool    `json:"verified"`
		FirstError       string  `json:"first_error"`
	}
	err := json.Unmarshal(raw, &r)
	if err == nil && r.Failed > 0 {
		err = fmt.Errorf("%s: %d appends failed; first error: %s", work, r.Failed, r.FirstError)
	}
	s := report.Sample{System: report.Gesta, Workload: work, Callers: callers, Rate: r.EventsPerSecond, P50: r.P50, P99: r.P99, Raw: raw}
	if r.StreamsPerSecond > 0 {
		s.Rate = r.StreamsPerSecond
	}
	s.Acknowledged, s.Stored, s.Verified = r.Acknowledged, r.Found, r.Verified
	return s, err
}

// read measures one reader that decodes the whole log. It has no warm-up, so resource usage covers the entire run.
func (b *bench) read(ctx context.Context, s *gesta.Server) error {
	before := process.CPU(s.Pid())
	c, err := s.Bench(ctx, "read")
	if err != nil {
		return err
	}
	raw, err := c.Wait()
	if err != nil {
		return err
	}
	sample, err := parseSample(report.ReadShard, 1, raw)
	if err != nil {
		return err
	}
	var took struct{ Seconds float64 }
	if err := json.Unmarshal(raw, &took); err != nil {
		return err
	}
	sample.Usage.ServerCores = (process.CPU(s.Pid()) - before).Seconds() / took.Seconds
	sample.Usage.ClientCores = c.CPU().Seconds() / took.Seconds
	b.add(sample)
	return nil
}

// http measures appends over HTTP, if the server supports them.
func (b *bench) http(ctx context.Context, s *gesta.Server) error {
	callers, done, err := s.HTTPCallers(ctx, 64)
	if errors.Is(err, gesta.ErrNoRoute) {
		b.skip("appends over HTTP", err)
		return nil
	}
	if err != nil {
		return err
	}
	defer done()
	before, err := s.Events(ctx, gesta.HTTPTopic)
	if err != nil {
		return err
	}
	sample, err := b.drive(ctx, callers, meter{servers: []int{s.Pid()}, writes: s.Writes})
	if err != nil {
		return errors.Join(err, exitError(s))
	}
	after, err := s.Events(ctx, gesta.HTTPTopic)
	sample.System, sample.Workload, sample.Stored = report.Gesta, report.AppendHTTP, after-before
	sample.Verified = sample.Stored == sample.Acknowledged
	b.add(sample)
	return err
}

// drive runs in-process callers and samples resource usage.
func (b *bench) drive(ctx context.Context, callers []load.Caller, m meter) (report.Sample, error) {
	w := b.watch(ctx, b.warmup, m)
	r, err := load.Run(ctx, callers, load.Time{Warmup: b.warmup, Duration: b.measure})
	if err != nil {
		return report.Sample{}, err
	}
	return report.Sample{Callers: len(callers), Rate: r.Rate, P50: r.P50, P99: r.P99, Acknowledged: r.Acknowledged, Usage: <-w}, nil
}

// loads measures the time to load one stream among many. The first run writes the streams and warms the page cache.
func (b *bench) loads(ctx context.Context) error {
	return b.withServer(ctx, func(ctx context.Context, s *gesta.Server) error {
		streams := strconv.Itoa(b.streams)
		c, err := s.Bench(ctx, "load", "--streams", streams, "--duration", b.warmup.String())
		if err != nil {
			return err
		}
		if _, err := c.Wait(); err != nil {
			return err
		}
		for b.round = 1; b.round <= b.rounds; b.round++ {
			if err := b.work(ctx, s, report.LoadStreams, 1, []string{"load", "--streams", streams, "--duration", b.measure.String()}, 0); err != nil {
				return err
			}
		}
		return b.reads(ctx, s)
	})
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
