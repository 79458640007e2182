package bench

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	rewrittenDir   = "rewritten"
	rewrittenTopic = "bench-keep-rewritten"
	rewrittenSize  = 256
	// rewriteStreams is the number of streams that share the events. Each has events in every segment, about 3% of the
	// total.
	rewriteStreams = 30
	onceKey        = "once"
)

// measureRewrites measures segment rewrites, which it triggers by erasing streams, with and without concurrent appends.
func measureRewrites(ctx context.Context, cfg *RetentionDiskConfig, res *RetentionDiskResult) (verified bool, err error) {
	err = cfg.withNode(ctx, rewrittenDir, func(o *embeddedNode) error {
		one := client.Append{Topic: rewrittenTopic, Key: onceKey, Events: []client.Event{{ID: onceKey, Type: "Benched"}}}
		if _, err := o.client.Append(ctx, one); err != nil {
			return err
		}
		g, err := o.fill(ctx, rewrittenTopic, uint64(cfg.MiB)<<20/(rewrittenSize+eventOverheadBytes/2), rewrittenSize, rewriteStreams)
		if err != nil {
			return err
		}
		verified = true
		for i := range cfg.Rounds {
			r, valid, err := o.round(ctx, cfg, g.keys[2*i], g.keys[2*i+1])
			if err != nil {
				return err
			}
			res.Rounds, verified = append(res.Rounds, r), verified && valid
		}
		all, err := o.files()
		if err != nil {
			return err
		}
		w, err := o.erase(ctx, onceKey)
		res.Segments, res.Touched = len(all), w.files
		return err
	})
	return verified && res.Touched == 1, err
}

// round measures a copy of the log's files, appends without and with a concurrent rewrite, and a rewrite by itself.
// valid reports whether the concurrent rewrite outlasted the appends and no append failed.
func (o *embeddedNode) round(ctx context.Context, cfg *RetentionDiskConfig, concurrentKey, isolatedKey string) (r RewriteRound, valid bool, err error) {
	if r.Copy, err = o.copy(ctx, filepath.Join(cfg.Dir, "copy")); err != nil {
		return r, false, err
	}
	load := AppendConfig{Target: o.Target, Concurrency: 64, Duration: cfg.Duration, Warmup: cfg.Duration / 5, NoVerify: true}
	a, err := Append(ctx, load)
	if err != nil {
		return r, false, err
	}
	erased := make(chan error, 1)
	go func() {
		_, err := o.erase(ctx, concurrentKey)
		erased <- err
	}()
	b, err := Append(ctx, load)
	valid = len(erased) == 0 && a.Failed+b.Failed == 0
	if err = errors.Join(err, <-erased); err != nil {
		return r, false, err
	}
	r.Appends, r.AppendsP99, r.ConcurrentAppends, r.ConcurrentP99 = a.EventsPerSecond, a.P99, b.EventsPerSecond, b.P99
	w, err := o.erase(ctx, isolatedKey)
	r.Segments, r.Rewrite = w.files, w.mibPerSecond()
	return r, valid, err
}

// files returns the log's segment files, keyed by path.
func (o *embeddedNode) files() (map[string]os.FileInfo, error) {
	names, err := filepath.Glob(filepath.Join(o.segments, "*.seg"))
	all := map[string]os.FileInfo{}
	for _, name := range names {
		if info, err := os.Stat(name); err == nil { // the file may have been deleted
			all[name] = info
		}
	}
	return all, err
}

// copy measures the throughput of copying the segment files, in MiB/s. It is the baseline for the disk and page cache.
func (o *embeddedNode) copy(ctx context.Context, to string) (float64, error) {
	all, err := o.files()
	if err != nil {
		return 0, err
	}
	began, bytes := time.Now(), int64(0)
	for name := range all {
		n, err := copyFile(name, to)
		if err = errors.Join(err, os.Remove(to), ctx.Err()); err != nil {
			return 0, err
		}
		bytes += n
	}
	return float64(bytes) / mib / time.Since(began).Seconds(), nil
}

func copyFile(from, to string) (n int64, err error) {
	in, err := os.Open(from)
	if err != nil {
		return 0, err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	// Hide ReadFrom and WriteTo, so that the kernel cannot clone the file instead of copying its data.
	if n, err = io.CopyBuffer(struct{ io.Writer }{out}, struct{ io.Reader }{in}, make([]byte, chunk)); err != nil {
		return n, err
	}
	return n, out.Sync()
}

// rewriteStats records the segment files that were replaced during an erasure.
type rewriteStats struct {
	files       int
	bytes       int64 // size of all files but the first
	first, last time.Time
}

func (w *rewriteStats) mibPerSecond() float64 {
	if w.files < 2 {
		return 0
	}
	return float64(w.bytes) / mib / w.last.Sub(w.first).Seconds()
}

// erase erases a stream and waits until its events are gone from all files, recording when each segment is replaced.
func (o *embeddedNode) erase(ctx context.Context, key string) (w rewriteStats, err error) {
	defer o.watch(Rewriting, 0, func() uint64 { return 0 })()
	before, err := o.files()
	if err != nil {
		return w, err
	}
	if _, err := o.client.Erase(ctx, rewrittenTopic, []string{key}, client.EraseOptions{Now: true}); err != nil {
		return w, err
	}
	for done := false; !done; {
		for e, err := range o.client.Erasures(ctx, rewrittenTopic, key) {
			if err != nil {
				return w, err
			}
			done = e.State == "erased"
		}
		for start := time.Now(); time.Since(start) < 50*time.Millisecond; {
			if err := w.poll(o, before); err != nil {
				return w, err
			}
			if err := retry.Sleep(ctx, 10*time.Millisecond); err != nil {
				return w, err
			}
		}
	}
	return w, nil
}

// poll records the files that have been replaced since the last call, and removes them from before.
func (w *rewriteStats) poll(o *embeddedNode, before map[string]os.FileInfo) error {
	now, err := o.files()
	if err != nil {
		return err
	}
	for name, old := range before {
		if info := now[name]; info == nil || os.SameFile(old, info) {
			continue
		}
		delete(before, name)
		if w.last = time.Now(); w.files == 0 {
			w.first = w.last
		} else {
			w.bytes += old.Size()
		}
		w.files++
	}
	return nil
}
