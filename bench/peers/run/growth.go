package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/process"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

func (b *bench) growth(ctx context.Context) error {
	settings := fmt.Sprintf("%d events to %d streams, 256 callers, %d rounds", b.growEvents, b.growStreams, b.rounds)
	return b.section(ctx, report.Growth, settings, func(ctx context.Context, s *section) error {
		dir, done, err := b.tempDir()
		if err != nil {
			return err
		}
		defer done()
		g := &growthBench{section: s, dir: dir}
		if g.server, err = gesta.Start(ctx, b.binary, dir); err != nil {
			return err
		}
		defer func() { g.server.Stop() }()
		return g.measure(ctx)
	})
}

// growthBench is the state of the log growth benchmark.
type growthBench struct {
	*section
	dir    string
	server *gesta.Server
}

// measure runs the growth benchmarks. After a failure it continues only if the server is still running.
func (g *growthBench) measure(ctx context.Context) error {
	if err := g.grow(ctx); err != nil {
		return err
	}
	if err := g.try(ctx, "appends compared with a small log", g.compareWithSmallLog); err != nil {
		return err
	}
	for _, step := range []func(context.Context) error{g.restartClean, g.restartKilled, g.sizes, g.streamReads, g.withoutIndex} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// growOutput is the output of gesta bench grow.
type growOutput struct {
	Events uint64  `json:"events"`
	Rate   float64 `json:"events_per_second"`
	First  float64 `json:"first_per_second"`
	Last   float64 `json:"last_per_second"`
}

func (g *growthBench) append(ctx context.Context, s *gesta.Server, events uint64, maxDuration time.Duration) (f growOutput, err error) {
	return f, g.runBench(ctx, s.GRPC, &f, "grow", "--events", strconv.FormatUint(events, 10), "--streams", strconv.Itoa(g.growStreams), "--max-duration", maxDuration.String())
}

func (g *growthBench) grow(ctx context.Context) error {
	stop := g.watch(ctx)
	f, err := g.append(ctx, g.server, g.growEvents, g.growTime)
	highest := stop()
	if err != nil {
		return err
	}
	if f.Events < g.growEvents {
		return fmt.Errorf("the log had only %d of %d events after %v", f.Events, g.growEvents, g.growTime)
	}
	g.record(1, "rate", f.Rate)
	g.record(1, "first", f.First)
	g.record(1, "last", f.Last)
	g.record(1, "anon", float64(highest)/mib)
	return nil
}

// watch samples the server's memory every second and prints progress every ten. The returned function stops sampling
// and returns the peak.
func (g *growthBench) watch(ctx context.Context) (stop func() int64) {
	ctx, cancel := context.WithCancel(ctx)
	var highest atomic.Int64
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		for n := 1; sleep(ctx, time.Second) == nil; n++ {
			anon := process.AnonRSS(g.server.Pid())
			highest.Store(max(highest.Load(), anon))
			if n%10 != 0 {
				continue
			}
			m, _ := g.server.Metrics(ctx) // used only for progress output
			g.printProgress("growing", fmt.Sprintf("%.0f events, RssAnon %.0f MiB", m["gesta_shard_last_offset"], float64(anon)/mib))
		}
	}()
	return func() int64 { cancel(); <-ended; return max(highest.Load(), process.AnonRSS(g.server.Pid())) }
}

// turnEvents is the number of events that fill four segments, which the index then merges. The append rate varies by a
// factor of two during that cycle, so the result of a shorter turn depends on when it starts.
const turnEvents = 750_000

// compareWithSmallLog measures appends to the large server and to a new, small one, in turn.
func (g *growthBench) compareWithSmallLog(ctx context.Context) error {
	if err := awaitIndexing(ctx, g.server); err != nil {
		return err
	}
	for round := range g.rounds {
		small := func(ctx context.Context, server *gesta.Server) error {
			if _, err := g.append(ctx, server, min(100_000, g.growEvents), time.Minute); err != nil {
				return err
			}
			return g.measureTurn(ctx, server, round+1, "small")
		}
		err := alternate(round, []func() error{
			func() error { return g.withServer(ctx, small) },
			func() error { return g.measureTurn(ctx, g.server, round+1, "grown") },
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// measureTurn records a server's append rate, and its CPU time until it has indexed the events.
func (g *growthBench) measureTurn(ctx context.Context, server *gesta.Server, round int, label string) error {
	before := process.CPU(server.Pid())
	f, err := g.append(ctx, server, min(turnEvents, g.growEvents), time.Minute)
	if err != nil {
		return err
	}
	if err := awaitIndexing(ctx, server); err != nil {
		return err
	}
	used := process.CPU(server.Pid()) - before
	g.record(round, label, f.Rate)
	g.record(round, label+" cpu", 1e6*used.Seconds()/float64(f.Events))
	return nil
}

// restartClean measures startup after a clean shutdown.
func (g *growthBench) restartClean(ctx context.Context) error {
	for round := range g.rounds {
		g.server.Stop()
		if err := g.start(ctx, round+1, "ready clean"); err != nil {
			return err
		}
	}
	return nil
}

// restartKilled measures startup after a crash under append load.
func (g *growthBench) restartKilled(ctx context.Context) error {
	for round := range g.rounds {
		c, err := g.server.Bench(ctx, "grow", "--events", "1000000000", "--streams", strconv.Itoa(g.growStreams))
		if err != nil {
			return err
		}
		err = sleep(ctx, 1500*time.Millisecond)
		g.server.Kill()
		c.Stop()
		if err != nil {
			return err
		}
		if err := g.start(ctx, round+1, "ready killed"); err != nil {
			return err
		}
	}
	return nil
}

func (g *growthBench) start(ctx context.Context, round int, label string) error {
	s, err := gesta.Start(ctx, g.binary, g.dir)
	if err != nil {
		return fmt.Errorf("%s: %w", label, err)
	}
	g.server = s
	g.record(round, label, s.StartupTime.Seconds())
	return nil
}

// sizes compares the size of the index with the size of the log.
func (g *growthBench) sizes(ctx context.Context) error {
	m, err := g.server.Metrics(ctx)
	if err != nil {
		return err
	}
	g.record(1, "log", m["gesta_shard_log_bytes"]/mib)
	return g.recordIndexSize("index")
}

func (g *growthBench) recordIndexSize(label string) error {
	index, err := diskUsage(filepath.Join(g.dir, "gesta"), func(path string) bool {
		return strings.Contains(path, "/gesta/index/") || strings.HasSuffix(path, ".idx")
	})
	g.record(1, label, float64(index)/mib)
	return err
}

// streamReads compares stream reads with PostgreSQL.
func (g *growthBench) streamReads(ctx context.Context) error {
	return g.try(ctx, "stream reads", func(ctx context.Context) error {
		if err := g.compareReads(ctx, g.server, "bench-grow"); err != nil {
			return err
		}
		return g.recordIndexSize("index read")
	})
}

// diskUsage returns the total size of the selected files, counting hard links once.
func diskUsage(dir string, include func(string) bool) (total int64, err error) {
	seen := map[uint64]bool{}
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !include(path) {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		if st, ok := info.Sys().(*syscall.Stat_t); ok && seen[st.Ino] {
			return nil
		} else if ok {
			seen[st.Ino] = true
		}
		total += info.Size()
		return nil
	})
	return total, err
}

// withoutIndex measures startup after the index is deleted: first only the index directory, and then also the
// per-segment tables, which forces every segment to be read.
func (g *growthBench) withoutIndex(ctx context.Context) error {
	tables := func() error {
		all, err := filepath.Glob(filepath.Join(g.dir, "gesta", "shards", "*", "*.idx"))
		for _, path := range all {
			if err := os.Remove(path); err != nil {
				return err
			}
		}
		return err
	}
	for _, item := range []struct {
		label  string
		remove func() error
	}{{"ready no index", func() error { return nil }}, {"ready no tables", tables}} {
		g.server.Stop()
		if err := os.RemoveAll(filepath.Join(g.dir, "gesta", "index")); err != nil {
			return err
		}
		if err := item.remove(); err != nil {
			return err
		}
		if err := g.start(ctx, 1, item.label); err != nil {
			return err
		}
	}
	g.record(1, "progress lines", float64(g.server.ProgressLines))
	g.record(1, "anon ready", float64(process.AnonRSS(g.server.Pid()))/mib)
	return nil
}
