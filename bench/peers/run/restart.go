package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/process"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

const (
	restartEvents = 7_000_000   // in 600 segments of 4 MiB
	largeEvents   = 100_000_000 // in 500 segments of the default size
	eventsEach    = 10          // events per stream
	newStreams    = 1_000_000   // streams appended to, so that almost every append starts a stream
)

// smallSegments are settings under which a 2.4 GiB log has as many segments, relative to its caches, as a log a hundred
// times larger.
var smallSegments = []string{
	"--limits-segment-bytes", "4MiB", "--limits-heads-cache-bytes", "1MiB",
	// A segment must have room for four of the largest entries.
	"--limits-commit-bytes", "512KiB", "--limits-commit-events", "256", "--limits-entry-bytes", "512KiB",
	"--limits-event-bytes", "64KiB", "--limits-state-bytes", "64KiB", "--limits-reply-bytes", "64KiB",
}

// restarts measures a log with many segments after kill -9. Performance must not depend on state built up since the
// process started.
func (b *bench) restarts(ctx context.Context) error {
	r := &restartBench{events: restartEvents, flags: smallSegments}
	kind := "of 4 MiB, heads cache of 1 MiB"
	switch {
	case b.large:
		r.events, r.flags, kind = largeEvents, nil, "of 64 MiB"
	case b.quick:
		r.events = 300_000
	}
	settings := fmt.Sprintf("%d events, %d in each stream, segments %s; 256 callers", r.events, eventsEach, kind)
	return b.section(ctx, report.Restart, settings, func(ctx context.Context, s *section) error {
		dir, done, err := b.tempDir()
		if err != nil {
			return err
		}
		defer done()
		r.section, r.dir = s, dir
		return r.measure(ctx)
	})
}

// restartBench is the state of the restart benchmark.
type restartBench struct {
	*section
	dir    string
	events int
	flags  []string
}

func (r *restartBench) measure(ctx context.Context) error {
	s, err := gesta.Start(ctx, r.binary, r.dir, r.flags...)
	if err != nil {
		return err
	}
	err = r.load(ctx, s, "")
	s.Kill()
	if err != nil {
		return err
	}
	if s, err = gesta.Start(ctx, r.binary, r.dir, r.flags...); err != nil {
		return err
	}
	defer s.Stop()
	r.record(1, "ready", s.StartupTime.Seconds())
	if err := r.compareWithSmallLog(ctx, s); err != nil {
		return err
	}
	r.record(1, "anon", float64(process.AnonRSS(s.Pid()))/mib)
	return r.load(ctx, s, "load p50")
}

// compareWithSmallLog measures appends to the restarted server and then to a small one with the same
// settings, in each round.
func (r *restartBench) compareWithSmallLog(ctx context.Context, s *gesta.Server) error {
	dir, done, err := r.tempDir()
	if err != nil {
		return err
	}
	defer done()
	small, err := gesta.Start(ctx, r.binary, dir, r.flags...)
	if err != nil {
		return err
	}
	defer small.Stop()
	for round := range r.rounds {
		for _, item := range []struct {
			label  string
			server *gesta.Server
		}{{"restarted", s}, {"small", small}} {
			var f struct {
				Rate float64 `json:"events_per_second"`
			}
			err := r.runBench(ctx, item.server.GRPC, &f, "append", "--streams", strconv.Itoa(newStreams),
				"--warmup", r.warmup.String(), "--duration", r.bench.measure.String(), "--no-verify")
			if err != nil {
				return err
			}
			r.record(round+1, item.label, f.Rate)
		}
	}
	return nil
}

// load writes the streams if they do not exist, and measures loading some of them.
func (r *restartBench) load(ctx context.Context, s *gesta.Server, label string) error {
	var f struct {
		P50 float64 `json:"p50_ms"`
	}
	err := r.runBench(ctx, s.GRPC, &f, "load", "--streams", strconv.Itoa(r.events/eventsEach),
		"--events", strconv.Itoa(eventsEach), "--duration", time.Second.String())
	if err == nil && label != "" {
		r.record(1, label, f.P50)
	}
	return err
}
