package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/peer"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// bench is the state of a benchmark run.
type bench struct {
	config
	results report.Results
	data    string // data directory, removed at the end
	round   int
	kinds   []peer.Kind
	version string
	failed  error // Gesta's failures; the other results are still written

	busyCores float64 // CPU usage of the machine before the current part
}

// parts returns the parts that can be run independently, in execution order.
func parts() []part {
	return []part{
		{single, (*bench).single}, {report.Releases, (*bench).releases}, {report.Cluster, (*bench).cluster},
		{report.Partitions, (*bench).partitions},
		{report.ScaleOut, (*bench).scaleOut}, {report.Entities, (*bench).entityCommands},
		{report.Transactions, (*bench).transactions}, {report.Applications, (*bench).applications}, {report.Java, (*bench).java},
		{report.Production, (*bench).production}, {report.Sustained, (*bench).sustained},
		{report.LeaderChanges, (*bench).leaderChanges}, {report.Floor, (*bench).floor},
		{report.Delivery, (*bench).delivery}, {report.Capture, (*bench).capture}, {report.CaptureMySQL, (*bench).captureMySQL},
		{report.Mirror, (*bench).mirror}, {report.CaptureKafka, (*bench).captureKafka},
		{report.ChiefOfState, (*bench).chiefOfState},
		{report.Filters, (*bench).filters}, {report.Views, (*bench).views}, {report.Pagila, (*bench).reports},
		{report.States, (*bench).states},
		{report.History, (*bench).history}, {report.Library, (*bench).library}, {report.Conditions, (*bench).conditions},
		{report.Compression, (*bench).compression},
		{report.Schemas, (*bench).schemas}, {report.Keep, (*bench).keep}, {report.Growth, (*bench).growth}, {report.Restart, (*bench).restarts},
	}
}

// single is the part that compares one Gesta node with its peers.
const single = "single"

type part struct {
	name string
	run  func(*bench, context.Context) error
}

func partNames() []string {
	var all []string
	for _, p := range parts() {
		all = append(all, p.name)
	}
	return all
}

func execute(ctx context.Context, c config) error {
	b := &bench{config: c}
	if err := b.prepare(ctx); err != nil {
		return err
	}
	defer os.RemoveAll(b.data)
	for _, p := range parts() {
		if c.only != "" && !slices.Contains(strings.Split(c.only, ","), p.name) {
			continue
		}
		if !c.quick {
			if err := b.awaitIdle(ctx); err != nil {
				return err
			}
		}
		err := p.run(b, ctx)
		if err = errors.Join(err, b.write()); ctx.Err() != nil {
			return err
		}
		b.failed = errors.Join(b.failed, err)
	}
	fmt.Print(b.results.Targets())
	return b.failed
}

func (b *bench) prepare(ctx context.Context) (err error) {
	if b.data, err = os.MkdirTemp(b.dir, "data-"); err != nil {
		return err
	}
	if err := os.Chmod(b.data, 0o755); err != nil { // PostgreSQL runs as another user
		return err
	}
	raw, err := os.ReadFile(filepath.Join(b.out, "benchmarks.json"))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	old, err := report.Read(raw)
	if err != nil {
		return fmt.Errorf("%s: %w; this file stores the results of parts that are not rerun; remove it to start over", filepath.Join(b.out, "benchmarks.json"), err)
	}
	b.results = *old
	b.version, err = gesta.Version(ctx, b.binary)
	return err
}

// single measures a single node over several rounds.
func (b *bench) single(ctx context.Context) error {
	old := b.results
	b.results = report.Results{Sections: old.Sections}
	if b.peers {
		b.kinds = peer.Kinds()
		b.installPostgres(ctx)
	}
	b.describe(ctx)
	began := time.Now()
	err := b.allRounds(ctx)
	b.results.Seconds = time.Since(began).Seconds()
	if len(b.results.Samples) == 0 {
		b.results = old
	} else if err != nil {
		b.results.Skipped = append(b.results.Skipped, fmt.Sprintf("stopped in round %d: %v", min(b.round, b.rounds), err))
	}
	return err
}

func (b *bench) allRounds(ctx context.Context) error {
	for b.round = 1; b.round <= b.rounds; b.round++ {
		if err := b.runRound(ctx); err != nil {
			return err
		}
	}
	return b.step(ctx, "stream loads", b.loads)
}

// runRound runs one round. Comparable workloads run back to back, with disk probes between them.
func (b *bench) runRound(ctx context.Context) error {
	for _, s := range []struct {
		name string
		work func(context.Context) error
	}{
		{"disk", b.probeDisk}, {"appends with 1 and 64 callers, and over HTTP", b.fewCallers}, {"peers", b.measurePeers(64, report.Append64)},
		{"disk", b.probeDisk}, {"appends with 256 or more callers", b.manyCallers}, {"peers", b.measurePeers(256, report.Append256)},
		{"disk", b.probeDisk}, {"batched appends and a full scan", b.bulk}, {"disk", b.probeDisk},
	} {
		if err := b.step(ctx, s.name, s.work); err != nil {
			return err
		}
	}
	return nil
}

// step runs one measurement. A failure is noted on the page and fails the run at the end. Only cancellation stops the
// run immediately.
func (b *bench) step(ctx context.Context, name string, work func(context.Context) error) error {
	err := work(ctx)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		err = fmt.Errorf("round %d: %w", min(b.round, b.rounds), err)
		b.failed = errors.Join(b.failed, fmt.Errorf("%s: %w", name, err))
		b.skip(name, err)
	}
	return nil
}

func (b *bench) probeDisk(ctx context.Context) error {
	raw, err := gesta.Disk(ctx, b.binary, b.data, b.probe)
	if err != nil {
		return err
	}
	d := report.Disk{Round: b.round, Raw: raw}
	if err := json.Unmarshal(raw, &d); err != nil {
		return err
	}
	b.results.Disk = append(b.results.Disk, d)
	b.progress("disk", "probe", fmt.Sprintf("%.0f fdatasync/s, %.0f MiB/s", d.Syncs, d.Fill))
	return nil
}

func (b *bench) add(s report.Sample) {
	s.Round = b.round
	b.results.Samples = append(b.results.Samples, s)
	text := fmt.Sprintf("%.0f/s, p50 %.2f ms, p99 %.2f ms", s.Rate, s.P50, s.P99)
	if !s.Verified {
		text += fmt.Sprintf("; NOT VERIFIED: acknowledged %d, stored %d", s.Acknowledged, s.Stored)
	}
	b.progress(s.System, s.Workload, text)
}

func (b *bench) progress(system, work, text string) {
	fmt.Fprintf(os.Stderr, "round %d/%d  %-17s %-18s %s\n", min(b.round, b.rounds), b.rounds, system, work, text)
}

// skip records, once, that a measurement is not possible on this machine.
func (b *bench) skip(label string, err error) {
	note := label + ": " + err.Error()
	for _, known := range b.results.Skipped {
		if known == note {
			return
		}
	}
	b.results.Skipped = append(b.results.Skipped, note)
	b.progress(label, "skipped", err.Error())
}

// tempDir creates an empty directory for one server. Calling done removes it.
func (b *bench) tempDir() (dir string, done func(), err error) {
	if dir, err = os.MkdirTemp(b.data, "server-"); err != nil {
		return "", nil, err
	}
	return dir, func() { os.RemoveAll(dir) }, os.Chmod(dir, 0o755)
}

func (b *bench) write() error {
	if err := os.MkdirAll(b.out, 0o755); err != nil {
		return err
	}
	name := filepath.Join(b.out, "benchmarks")
	old, err := os.ReadFile(name + ".md")
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if old == nil {
		old = []byte("# Benchmarks\n")
	}
	raw, err := b.results.Encode()
	if err != nil {
		return err
	}
	for suffix, text := range map[string]string{
		".md": b.results.Page(string(old)), ".json": string(raw), ".svg": b.results.Chart(), "-ratios.svg": b.results.RatioChart(),
	} {
		if err := os.WriteFile(name+suffix, []byte(text), 0o644); err != nil {
			return err
		}
	}
	fmt.Fprintln(os.Stderr, "wrote", name+".md, .json and the charts")
	return nil
}
