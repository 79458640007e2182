package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/process"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// commandStarts is the number of runs of a command from which a round takes the median.
const commandStarts = 21

// releases compares this build with earlier releases, whose binaries bench/run builds.
func (b *bench) releases(ctx context.Context) error {
	settings := fmt.Sprintf("%d rounds of %v after a %v warm-up", b.rounds, b.measure, b.warmup)
	return b.section(ctx, report.Releases, settings, func(ctx context.Context, s *section) error {
		for _, c := range []struct {
			release string
			measure func(ctx context.Context, binary string, record func(string, float64)) error
		}{{report.LastRelease, s.bulkRates}, {report.FirstRelease, s.footprint}} {
			old := filepath.Join(b.tools, "gesta-"+c.release)
			if _, err := os.Stat(old); err != nil {
				s.skip("the comparison with " + c.release + " needs a clone with full history")
				continue
			}
			for round := range b.rounds {
				run := func(binary, suffix string) func() error {
					return func() error {
						return c.measure(ctx, binary, func(key string, v float64) { s.record(round+1, key+suffix, v) })
					}
				}
				if err := alternate(round, []func() error{run(b.binary, ""), run(old, " before")}); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// bulkRates measures batched appends and then one reader, with the client and the server of one binary.
func (s *section) bulkRates(ctx context.Context, binary string, record func(string, float64)) error {
	return s.withBinary(ctx, binary, func(ctx context.Context, server *gesta.Server) error {
		for _, w := range []struct {
			key  string
			args []string
		}{
			{"batches", []string{"append", "--batch", "1000", "--in-flight", "8", "--warmup", s.warmup.String(), "--duration", s.bench.measure.String()}},
			{"reader", []string{"read"}},
			{"reuse", []string{"read", "--reuse"}},
		} {
			c, err := server.Bench(ctx, w.args...)
			if err != nil {
				return err
			}
			var result struct {
				Rate float64 `json:"events_per_second"`
			}
			if err := s.decodeOutput(c, &result); err != nil {
				return err
			}
			record(w.key, result.Rate)
		}
		return nil
	})
}

// footprint measures a binary's size, the memory of its idle server, and the time that it takes to run a trivial command.
func (s *section) footprint(ctx context.Context, binary string, record func(string, float64)) error {
	info, err := os.Stat(binary)
	if err == nil {
		err = uncache(binary)
	}
	if err != nil {
		return err
	}
	record("size", float64(info.Size())/mib)
	err = s.withBinary(ctx, binary, func(ctx context.Context, server *gesta.Server) error {
		err := sleep(ctx, s.idle)
		record("memory", float64(process.RSS(server.Pid()))/mib)
		record("anon", float64(process.AnonRSS(server.Pid()))/mib)
		return err
	})
	if err != nil {
		return err
	}
	took := make([]float64, commandStarts)
	for i := range took {
		began := time.Now()
		if err := exec.CommandContext(ctx, binary, "version").Run(); err != nil {
			return err
		}
		took[i] = time.Since(began).Seconds() * 1000
	}
	slices.Sort(took)
	record("start", took[len(took)/2])
	return nil
}
