package bench

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs"
)

// DiskConfig configures the disk benchmark. Zero values select the defaults shown in brackets.
type DiskConfig struct {
	Dir       string        // a directory on the disk to measure [the working directory]
	FileBytes int64         // size of the test file [64 MiB, the size of a segment]
	Duration  time.Duration // length of each of the two measurements [3s]
}

// DiskResult holds the raw performance of a disk, which bounds what a database can achieve on it.
type DiskResult struct {
	Seconds        float64 `json:"seconds"`
	SyncsPerSecond float64 `json:"syncs_per_second"` // fdatasync after overwriting 4 KiB of a zero-filled file
	Latency                // per overwrite and sync
	FillMiBPerSec  float64 `json:"fill_write_mib_per_second"` // includes zero-filling, overwriting and both syncs
	FileBytes      int64   `json:"file_bytes"`
	Verified       bool    `json:"verified"` // the last write was read back correctly
}

const (
	page  = 4 << 10
	chunk = 1 << 20
)

// Disk measures a disk's sync rate and write throughput, using a temporary file in cfg.Dir.
func Disk(ctx context.Context, cfg DiskConfig) (DiskResult, error) {
	cfg.Dir = orDefault(cfg.Dir, ".")
	cfg.FileBytes = orDefault(cfg.FileBytes, 64*mib)
	cfg.Duration = orDefault(cfg.Duration, 3*time.Second)
	if cfg.FileBytes < chunk || cfg.FileBytes%chunk != 0 {
		return DiskResult{}, invalid("the file size must be a multiple of 1 MiB, not %d bytes", cfg.FileBytes)
	}
	p := &probe{fs: vfs.OS(), name: filepath.Join(cfg.Dir, fmt.Sprintf(".gesta-bench-disk-%d", os.Getpid())), size: cfg.FileBytes}
	defer p.fs.Remove(p.name) // normally removed already
	res := DiskResult{FileBytes: cfg.FileBytes, Verified: true}
	if err := p.syncs(ctx, cfg.Duration, &res); err != nil {
		return res, fmt.Errorf("measuring syncs in %s: %w", cfg.Dir, err)
	}
	if err := p.fills(ctx, cfg.Duration, &res); err != nil {
		return res, fmt.Errorf("measuring writes in %s: %w", cfg.Dir, err)
	}
	return res, nil
}

type probe struct {
	fs   vfs.FS
	name string
	size int64
}

// withFile runs work on a new file that has been zero-filled and synced, and then removes the file.
func (p *probe) withFile(work func(vfs.File) error) (err error) {
	f, err := p.fs.Create(p.name)
	if err != nil {
		return err
	}
	defer func() {
		if e := f.Close(); err == nil {
			err = e
		}
		if e := p.fs.Remove(p.name); err == nil {
			err = e
		}
	}()
	if err := p.write(f, make([]byte, chunk)); err != nil {
		return err
	}
	return work(f)
}

// write fills the file with copies of b and syncs it.
func (p *probe) write(f vfs.File, b []byte) error {
	for at := int64(0); at < p.size; at += int64(len(b)) {
		if _, err := f.WriteAt(b, at); err != nil {
			return err
		}
	}
	return f.SyncData()
}

// syncs measures overwriting consecutive pages, with a sync after each.
func (p *probe) syncs(ctx context.Context, d time.Duration, res *DiskResult) error {
	return p.withFile(func(f vfs.File) error {
		var h histogram
		b, got := randomBytes(page), make([]byte, page)
		began := time.Now()
		n, last := uint64(0), began
		for ; last.Sub(began) < d; n++ {
			if err := ctx.Err(); err != nil {
				return err
			}
			at := int64(n) * page % p.size
			if _, err := f.WriteAt(b, at); err != nil {
				return err
			}
			if err := f.SyncData(); err != nil {
				return err
			}
			now := time.Now()
			h.record(now.Sub(last))
			last = now
		}
		if _, err := f.ReadAt(got, int64(n-1)*page%p.size); err != nil {
			return err
		}
		res.Verified = res.Verified && string(got) == string(b)
		res.Seconds, res.SyncsPerSecond, res.Latency = last.Sub(began).Seconds(), perSecond(n, last.Sub(began)), h.latency()
		return nil
	})
}

// fills measures creating and overwriting whole files, as the log does with its segments.
func (p *probe) fills(ctx context.Context, d time.Duration, res *DiskResult) error {
	b := randomBytes(chunk)
	began := time.Now()
	files := 0
	for ; files == 0 || time.Since(began) < d; files++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := p.withFile(func(f vfs.File) error { return p.write(f, b) }); err != nil {
			return err
		}
	}
	res.FillMiBPerSec = float64(files) * float64(p.size) / mib / time.Since(began).Seconds()
	return nil
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rand.Uint32())
	}
	return b
}
