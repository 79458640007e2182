package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta"
	"github.com/gesta-db/gesta/client"
)

// KeepDiskConfig says what a node in this process removes from its files. Zero values take the defaults in brackets.
type KeepDiskConfig struct {
	Progress Progress      // may be nil
	Dir      string        // the folder whose disk is meant [the working folder]
	MiB      int           // of the log that is rewritten [1024]
	Duration time.Duration // of each measurement of appends [3s]
	Updates  uint64        // of keys of which the newest event is kept, in commits of 100 [10,000,000]
	Size     int           // payload bytes of an update [100]

	settings map[string]string // of the node
	keys     int               // that are updated [10,000]
	rounds   int               // [5]
	patience time.Duration     // until the log is small [5 minutes]; nothing goes in its first minute
}

// KeepDiskResult is what removing costs, and what it leaves.
type KeepDiskResult struct {
	Rounds []KeepRound `json:"rounds"`
	// Segments is how many the log had when a stream was erased that is in one of them, and Touched how many were rewritten for it.
	Segments int `json:"segments"`
	Touched  int `json:"segments_rewritten_for_one"`
	// Updates were acknowledged, of so many keys, and Events are left of them. Newest is what the newest event of each key takes, Left what the log does, and Open
	// how long it took to open.
	Updates          uint64  `json:"updates"`
	UpdatesPerSecond float64 `json:"updates_per_second"`
	Keys             int     `json:"keys"`
	Events           int     `json:"left_events"`
	Newest           uint64  `json:"newest_bytes"`
	Left             uint64  `json:"left_bytes"`
	Open             float64 `json:"open_ms"`
	// Verified: segments were rewritten until the appends beside ended, none of those failed, one was for the last erasure, and each key has one event left.
	Verified bool `json:"verified"`
}

// KeepRound is what was measured soon after each other.
type KeepRound struct {
	Copy       float64 `json:"copy_mib_per_second"` // of the log's files, synced
	Rewrite    float64 `json:"rewrite_mib_per_second"`
	Segments   int     `json:"segments_rewritten"`
	Appends    float64 `json:"appends_per_second"` // by 64 callers
	AppendsP99 float64 `json:"appends_p99_ms"`
	Beside     float64 `json:"beside_per_second"` // while segments are rewritten
	BesideP99  float64 `json:"beside_p99_ms"`
}

// leastRewritten is how many MiB of log have some segments.
const leastRewritten = 256

// KeepDisk runs a node in a folder of its own, which it removes.
func KeepDisk(ctx context.Context, cfg KeepDiskConfig) (res KeepDiskResult, err error) {
	cfg.Dir, cfg.MiB, cfg.Duration = or(cfg.Dir, "."), or(cfg.MiB, 1024), or(cfg.Duration, 3*time.Second)
	cfg.Updates, cfg.Size, cfg.keys = or(cfg.Updates, 10_000_000), or(cfg.Size, 100), or(cfg.keys, 10_000)
	cfg.rounds, cfg.patience = or(cfg.rounds, 5), or(cfg.patience, 5*time.Minute)
	if cfg.MiB < leastRewritten && cfg.settings == nil {
		return res, invalid("a log of %d MiB has too few segments to measure; use at least %d MiB", cfg.MiB, leastRewritten)
	}
	if cfg.Dir, err = os.MkdirTemp(cfg.Dir, ".gesta-bench-keep-"); err != nil {
		return res, invalid("cannot create the benchmark directory: %v", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(cfg.Dir)) }()
	rewritten, err := rewriting(ctx, &cfg, &res)
	if err = errors.Join(err, os.RemoveAll(filepath.Join(cfg.Dir, rewrittenDir))); err != nil {
		return res, err
	}
	kept, err := keepingNewest(ctx, &cfg, &res)
	res.Verified = rewritten && kept
	return res, err
}

// own is the bench's own node, as a client knows it.
type own struct {
	Target
	client   *client.Client
	segments string // the folder that has them
}

// with has a node on a folder of that name while work lasts.
func (c *KeepDiskConfig) with(ctx context.Context, name string, work func(*own) error) (err error) {
	data := filepath.Join(c.Dir, name)
	n, err := gesta.Open(ctx, gesta.Options{Data: data, Settings: c.settings})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close(context.Background())) }()
	o := &own{Target: Target{Client: client.Options{Addrs: []string{n.Addr()}}, Progress: c.Progress}, segments: filepath.Join(data, "shards", "0001")}
	if o.client, err = o.open(); err != nil {
		return err
	}
	defer o.client.Close()
	return work(o)
}

// fill appends so many events in commits of 100, and gives the run.
func (o *own) fill(ctx context.Context, topic string, events uint64, size, streams int) (*growing, error) {
	load := AppendConfig{Target: o.Target, Topic: topic, Size: size, Batch: 100, Streams: streams, NoVerify: true}
	if err := load.fill(); err != nil {
		return nil, err
	}
	g := &growing{appendRun: newAppendRun(load, o.client), cfg: GrowConfig{Target: o.Target, Events: events}}
	if err := g.drive(ctx, g.until); err != nil {
		return nil, err
	}
	if first := g.first.Load(); first != nil {
		return nil, fmt.Errorf("%d appends failed; first error: %w", g.failed.Load(), *first)
	}
	return g, nil
}
