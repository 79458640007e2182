package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

const mib = 1 << 20

// section is a results section that is being measured.
type section struct {
	*bench
	*report.Section
	failed error
	rawMu  sync.Mutex // guards Raw, because commands may run concurrently
}

// section runs work to fill a section, and stores its results even if they are incomplete.
func (b *bench) section(ctx context.Context, name, settings string, work func(context.Context, *section) error) error {
	s := &section{bench: b, Section: &report.Section{
		Name: name, Started: time.Now().UTC().Truncate(time.Second), BusyCores: b.busyCores, Version: strings.TrimPrefix(b.version, "gesta "),
		Command: b.command(), Settings: settings, Quick: b.quick, Release: report.LastRelease,
	}}
	began := time.Now()
	s.recordFailure(ctx, "", work(ctx, s))
	s.Seconds = time.Since(began).Seconds()
	b.results.Put(s.Section)
	return s.failed
}

// try runs one measurement. A failure is recorded and the section continues. Only cancellation stops it.
func (s *section) try(ctx context.Context, label string, work func(context.Context) error) error {
	s.recordFailure(ctx, label+": ", work(ctx))
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

func (s *section) recordFailure(ctx context.Context, label string, err error) {
	if err == nil {
		return
	}
	if ctx.Err() != nil {
		s.Skipped = append(s.Skipped, "interrupted")
		s.failed = context.Cause(ctx)
		return
	}
	s.skip(label + err.Error())
	s.failed = errors.Join(s.failed, fmt.Errorf("%s: %s%w", s.Name, label, err))
}

// skip records a skipped measurement.
func (s *section) skip(why string) {
	s.Skipped = append(s.Skipped, why)
	s.printProgress("skipped", why)
}

// record records and prints a result.
func (s *section) record(round int, label string, v float64) {
	s.Add(round, label, v)
	s.printProgress(label, fmt.Sprintf("%.4g", v))
}

func (s *section) printProgress(label, text string) {
	fmt.Fprintf(os.Stderr, "%-9s %-20s %s\n", s.Name, label, text)
}

// decodeOutput waits for a gesta bench command, stores its output, and decodes it into result.
func (s *section) decodeOutput(c *gesta.Client, result any) error {
	raw, err := c.Wait()
	if err != nil {
		return err
	}
	s.rawMu.Lock()
	s.Raw = append(s.Raw, raw)
	s.rawMu.Unlock()
	return json.Unmarshal(raw, result)
}

// runBench runs a gesta bench command against the given addresses.
func (s *section) runBench(ctx context.Context, addrs string, result any, args ...string) error {
	c, err := gesta.Bench(ctx, s.binary, addrs, args...)
	if err != nil {
		return err
	}
	return s.decodeOutput(c, result)
}
