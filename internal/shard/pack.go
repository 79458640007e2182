package shard

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/seglog"
)

// Packing replaces a sealed segment's file with a compressed one that reads as the same bytes. Each replica does so
// independently, and neither readers nor the index take part.

const (
	// DefaultCompressAfter is the default age at which a segment is packed. Younger events are read more often, and each
	// scattered record of a packed segment costs the decoding of a frame.
	DefaultCompressAfter = 7 * 24 * time.Hour
	// unreadableRetryInterval is how long an unreadable segment is left to the scrubber.
	unreadableRetryInterval = time.Hour
	// enableTimeout limits Compression.Enable, for which the shard's removals wait.
	enableTimeout = 5 * time.Second
)

// Compression is the policy for packing, which the shards of a node share. With a nil policy, nothing is packed.
type Compression struct {
	// Cutoff returns the recorded time up to which events are packed, or the zero time if none are.
	Cutoff func() time.Time
	// Enabled reports whether the cluster has recorded that it packs files, which tells a restore to pack them too. Enable
	// records that, and is called only when the first one is ready.
	Enabled func() bool
	Enable  func(context.Context) error

	busy atomic.Bool // a shard is packing; a node spends at most one core on it
}

// packsOnArrival reports whether to pack a fetched segment whose newest event has the given recorded time.
func (c *Compression) packsOnArrival(recorded int64) bool {
	return c != nil && c.Enabled() && !time.Unix(0, recorded).After(c.Cutoff())
}

// errErasureDue aborts the packing of a segment.
var errErasureDue = errors.New("an erasure is due")

// packState is the maintainer's record of its attempts. Only the merge goroutine changes it.
type packState struct {
	incompressible map[uint64]uint64    // the generation that was tried, by segment
	unreadable     map[uint64]time.Time // when it was tried, by segment
	failedAt       time.Time
	failure        atomic.Pointer[error] // of the last attempt
	progress       *health.Progress      // of the current attempt
}

// packRound packs at most one segment, so that merges and removals do not wait for a backlog.
func (k *maintainer) packRound() {
	c, state := k.s.o.Compression, &k.packs
	if c == nil || time.Since(state.failedAt) < mergeRetryInterval {
		return
	}
	k.compactMu.Lock()
	defer k.compactMu.Unlock()
	s, due := k.nextToPack(c.Cutoff())
	if !due {
		if state.failure.Load() != nil && k.clearCompactDir() == nil {
			state.failure.Store(nil)
		}
		return
	}
	wasBusy := c.busy.Swap(true)
	if wasBusy {
		k.delayed.Store(true)
		return
	}
	defer c.busy.Store(false)
	switch err := k.pack(s); {
	case err == nil || errors.Is(err, errErasureDue) || k.stopped():
	case errors.Is(err, seglog.ErrIncompressible):
		state.incompressible[s.First] = s.Generation
	default:
		if errs.CodeOf(err) == errs.Corrupt || errors.Is(err, syscall.EIO) {
			state.unreadable[s.First] = time.Now()
		}
		state.failedAt = time.Now()
		state.failure.Store(&err)
		k.s.o.Logger.Warn("failed to compress segment; retrying", "segment", s.Name, "error", k.s.reportCorruption(err))
		return
	}
	state.failure.Store(nil)
	wake(k.merging)
}

// nextToPack returns the oldest segment to pack, or false if there is none.
func (k *maintainer) nextToPack(cutoff time.Time) (seglog.Segment, bool) {
	state, removed := &k.packs, k.s.removed.load()
	maps.DeleteFunc(state.incompressible, func(segment, _ uint64) bool { return segment < removed.Entry })
	maps.DeleteFunc(state.unreadable, func(_ uint64, at time.Time) bool { return time.Since(at) > unreadableRetryInterval })
	summaries := k.s.ix.Ingested()
	for i := range summaries {
		_, newest := summaries[i].End()
		if time.Unix(0, newest).After(cutoff) {
			break
		}
		if newest == 0 && !k.s.o.Compression.Enabled() {
			continue // it has no events and thus no age, so it must not start the compression of a young cluster
		}
		s, sealed := k.s.disk.Log.Segment(summaries[i].Segment)
		if !sealed || s.Packed || s.First < removed.Entry || removed.awaitsErasure(s.First) {
			continue
		}
		if generation, tried := state.incompressible[s.First]; tried && generation == s.Generation {
			continue
		}
		if _, unreadable := state.unreadable[s.First]; !unreadable {
			return s, true
		}
	}
	return seglog.Segment{}, false
}

// pack packs a segment. The caller must be the merge goroutine and hold compactMu, so that the segment is neither
// deleted nor rewritten while the copy exists.
func (k *maintainer) pack(s seglog.Segment) (err error) {
	o := &k.s.o
	k.packs.progress.Working("compressing segment " + s.Name)
	defer k.packs.progress.Idle()
	if err := k.clearCompactDir(); err != nil {
		return err
	}
	if free, err := o.FS.Free(o.Dir); err == nil && free < uint64(s.Bytes) {
		return errs.New(errs.NoSpace, "no space for a copy of segment %s; free %d bytes on the volume", s.Name, s.Bytes)
	}
	k.s.packing.Store(true)
	defer func() {
		err = cmp.Or(k.clearCompactDir(), err)
		k.s.packing.Store(false)
	}()
	in := filepath.Join(o.Dir, compactDir)
	if err := o.FS.MkdirAll(in); err != nil {
		return err
	}
	files := logOptions(o.Config, o.FS, o.Dir, nil)
	if err := seglog.Pack(files, s.First, s.Name, filepath.Join(in, s.Name), k.packThrottle()); err != nil {
		return err
	}
	if err := k.enableCompression(); err != nil {
		return err
	}
	if err := k.s.disk.Log.Replace(s.First, in); err != nil {
		return err
	}
	o.Logger.Debug("compressed segment", "segment", s.Name)
	k.wake() // the next segment may have lacked the space
	return nil
}

func (k *maintainer) clearCompactDir() error {
	return k.s.o.FS.RemoveAll(filepath.Join(k.s.o.Dir, compactDir))
}

// packThrottle returns a throttle that also fails when an erasure becomes due. One that is due already waits for
// something else, possibly for the space that packing frees.
func (k *maintainer) packThrottle() func(bytes int) error {
	wasDue := k.isErasureDue()
	k.resumedAt = time.Now()
	return func(bytes int) error {
		if k.bytesSincePause == 0 && !wasDue && k.isErasureDue() {
			return errErasureDue
		}
		k.packs.progress.Advance()
		return k.throttle(bytes)
	}
}

// isErasureDue reports whether a segment can be rewritten for an erasure.
func (k *maintainer) isErasureDue() bool {
	removed := k.s.removed.load()
	if len(removed.erasing) == 0 {
		return false
	}
	_, due := nextCompaction(k.s.disk.Log, k.s.ix, removed, func(s seglog.Segment, _ *event.RemovalList) bool {
		return removed.awaitsErasure(s.First)
	})
	return due
}

// enableCompression returns nil once the cluster has recorded that it packs files.
func (k *maintainer) enableCompression() error {
	if k.s.o.Compression.Enabled() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), enableTimeout)
	defer cancel()
	return k.s.o.Compression.Enable(ctx)
}

// packProblems is the health check of packing.
func (k *maintainer) packProblems() []health.Problem {
	subject := strconv.Itoa(int(k.s.o.Number))
	failure := k.packs.failure.Load()
	if failure == nil {
		return k.packs.progress.Problems(health.CompressionStalled, subject)
	}
	return []health.Problem{{
		Code: health.CompressionStalled, Subject: subject, Transient: true,
		Cause: fmt.Sprintf("cannot compress a segment: %v", *failure),
	}}
}
