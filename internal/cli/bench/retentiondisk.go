package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta/client"
)

// RetentionDiskConfig configures the segment rewrite and compaction benchmark. Zero values select the defaults shown in
// brackets.
type RetentionDiskConfig struct {
	Open     OpenNode      // required
	Progress Progress      // may be nil
	Dir      string        // a directory on the disk to measure [the working directory]
	MiB      int           // size of the log that is rewritten [1024]
	Duration time.Duration // length of each append measurement [3s]
	Updates  uint64        // updates to the compacted topic, in commits of 100 [10,000,000]
	Size     int           // payload bytes per update [100]
	MinMiB   int           // smallest accepted MiB; smaller logs have too few segments of the default size [256]
	Keys     int           // number of keys that are updated [10,000]
	Rounds   int           // [5]
	Timeout  time.Duration // maximum wait for compaction, which spares the last minute of writes [5 minutes]
}

// RetentionDiskResult holds the cost of segment rewrites and the size of the log after compaction.
type RetentionDiskResult struct {
	Rounds []RewriteRound `json:"rounds"`
	// Segments is the number of segments in the log when a stream stored in one segment was erased. Touched is the
	// number that were rewritten for that erasure.
	Segments int `json:"segments"`
	Touched  int `json:"segments_rewritten_for_one"`
	// Updates is the number of acknowledged updates to Keys keys, and Events is the number left after compaction.
	// NewestBytes is the total size of each key's latest event, RemainingBytes is the size of the log, and OpenMs is
	// the time to reopen it.
	Updates          uint64  `json:"updates"`
	UpdatesPerSecond float64 `json:"updates_per_second"`
	Keys             int     `json:"keys"`
	Events           int     `json:"left_events"`
	NewestBytes      uint64  `json:"newest_bytes"`
	RemainingBytes   uint64  `json:"left_bytes"`
	OpenMs           float64 `json:"open_ms"`
	// Verified is true if the rewrites lasted as long as the concurrent appends, no append failed, the final erasure
	// rewrote exactly one segment, and each key has exactly one event left.
	Verified bool `json:"verified"`
}

// RewriteRound holds the measurements of one round, which are taken back to back.
type RewriteRound struct {
	Copy              float64 `json:"copy_mib_per_second"` // copying and syncing the log's files
	Rewrite           float64 `json:"rewrite_mib_per_second"`
	Segments          int     `json:"segments_rewritten"`
	Appends           float64 `json:"appends_per_second"` // with 64 writers
	AppendsP99        float64 `json:"appends_p99_ms"`
	ConcurrentAppends float64 `json:"beside_per_second"` // appends while segments are being rewritten
	ConcurrentP99     float64 `json:"beside_p99_ms"`
}

// RetentionDisk benchmarks segment rewrites and compaction on an embedded node in a temporary directory.
func RetentionDisk(ctx context.Context, cfg RetentionDiskConfig) (res RetentionDiskResult, err error) {
	cfg.Dir, cfg.MiB, cfg.Duration = orDefault(cfg.Dir, "."), orDefault(cfg.MiB, 1024), orDefault(cfg.Duration, 3*time.Second)
	cfg.Updates, cfg.Size, cfg.Keys = orDefault(cfg.Updates, 10_000_000), orDefault(cfg.Size, 100), orDefault(cfg.Keys, 10_000)
	cfg.MinMiB, cfg.Rounds, cfg.Timeout = orDefault(cfg.MinMiB, 256), orDefault(cfg.Rounds, 5), orDefault(cfg.Timeout, 5*time.Minute)
	if cfg.MiB < cfg.MinMiB {
		return res, invalid("a log of %d MiB has too few segments to measure; use at least %d MiB", cfg.MiB, cfg.MinMiB)
	}
	if cfg.Dir, err = os.MkdirTemp(cfg.Dir, ".gesta-bench-keep-"); err != nil {
		return res, invalid("cannot create the benchmark directory: %v", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(cfg.Dir)) }()
	rewritten, err := measureRewrites(ctx, &cfg, &res)
	if err = errors.Join(err, os.RemoveAll(filepath.Join(cfg.Dir, rewrittenDir))); err != nil {
		return res, err
	}
	kept, err := measureCompaction(ctx, &cfg, &res)
	res.Verified = rewritten && kept
	return res, err
}

// embeddedNode is a client's view of the benchmark's embedded node.
type embeddedNode struct {
	Target
	client   *client.Client
	segments string // directory of the segment files
}

// withNode runs work against an embedded node whose data is in the named subdirectory.
func (c *RetentionDiskConfig) withNode(ctx context.Context, name string, work func(*embeddedNode) error) (err error) {
	data := filepath.Join(c.Dir, name)
	n, err := c.Open(ctx, data)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, n.Close(context.Background())) }()
	o := &embeddedNode{Target: Target{Client: client.Options{Addrs: []string{n.Addr()}}, Progress: c.Progress}, segments: filepath.Join(data, "shards", "0001")}
	if o.client, err = o.open(); err != nil {
		return err
	}
	defer o.client.Close()
	return work(o)
}

// fill appends the given number of events in commits of 100, and returns the completed run.
func (o *embeddedNode) fill(ctx context.Context, topic string, events uint64, size, streams int) (*growRun, error) {
	load := AppendConfig{Target: o.Target, Topic: topic, Size: size, Batch: 100, Streams: streams, NoVerify: true}
	if err := load.setDefaults(); err != nil {
		return nil, err
	}
	g := &growRun{appendRun: newAppendRun(load, o.client), cfg: GrowConfig{Target: o.Target, Events: events}}
	if err := g.drive(ctx, g.until); err != nil {
		return nil, err
	}
	if first := g.firstErr.Load(); first != nil {
		return nil, fmt.Errorf("%d appends failed; first error: %w", g.failed.Load(), *first)
	}
	return g, nil
}
