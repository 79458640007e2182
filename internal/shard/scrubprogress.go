package shard

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/seglog"
)

// scrubSaveInterval limits the work that a scrubber repeats after a crash.
const scrubSaveInterval = time.Minute

// scrubProgress describes a scrubber's latest round. Without it, every start would read the log again, and a node that
// restarts often would never reach its newer segments.
type scrubProgress struct {
	// Verified has the modification time of each verified file in Unix nanoseconds, by its first entry index. A file
	// that is replaced or edited while the node is down is therefore verified at the next start.
	Verified map[uint64]int64 `json:"verified"`
	// Ended is zero until the round is complete.
	Ended time.Time `json:"ended,omitzero"`

	savedAt time.Time
}

func newScrubProgress() *scrubProgress {
	return &scrubProgress{Verified: map[uint64]int64{}, savedAt: time.Now()}
}

func (b *Scrubber) progressFile() string { return fmt.Sprintf("scrub-%04d", b.o.Number) }

// runRounds resumes the saved round, and starts further ones until ctx is done.
func (b *Scrubber) runRounds(ctx context.Context) {
	p := newScrubProgress()
	b.o.Cache.Load(b.progressFile(), p)
	for ctx.Err() == nil {
		isExpired := !p.Ended.IsZero() && time.Since(p.Ended).Abs() >= b.o.Interval
		if isExpired {
			p = newScrubProgress()
		}
		b.resumeRound(ctx, p)
		if p.Ended.IsZero() && ctx.Err() == nil {
			p.Ended = time.Now()
		}
		b.saveProgress(p)
		_ = retry.Sleep(ctx, time.Until(p.Ended.Add(b.o.Interval))) // the loop checks ctx
	}
}

// verifyOnce verifies a segment, unless the round has already verified its file.
func (b *Scrubber) verifyOnce(ctx context.Context, s seglog.Segment, p *scrubProgress) {
	modified, isKnown := b.modificationTime(s)
	if isKnown && p.Verified[s.First] == modified {
		return
	}
	isIntact := b.verify(ctx, s, b.o.Limiter)
	if isKnown && isIntact {
		p.Verified[s.First] = modified
	}
	if time.Since(p.savedAt) >= scrubSaveInterval {
		b.saveProgress(p)
	}
}

func (b *Scrubber) modificationTime(s seglog.Segment) (nanos int64, isKnown bool) {
	if b.o.Cache == nil {
		return 0, false
	}
	info, err := b.o.FS.Stat(filepath.Join(b.o.Dir, s.Name))
	if err != nil || info.ModTime().Unix() <= 0 {
		return 0, false
	}
	return info.ModTime().UnixNano(), true
}

// saveProgress saves nothing while a segment is known to be corrupt, so that a restart reports that again.
func (b *Scrubber) saveProgress(p *scrubProgress) {
	b.mu.Lock()
	defer b.mu.Unlock()
	p.savedAt = time.Now()
	if len(p.Verified) > 0 && len(b.corrupt) == 0 {
		b.o.Cache.Store(b.progressFile(), p)
	}
}

// DiscardProgress makes the next call of Run verify all segments.
func (b *Scrubber) DiscardProgress() { b.o.Cache.Remove(b.progressFile()) }
