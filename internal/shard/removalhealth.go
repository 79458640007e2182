package shard

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/health"
)

// maxRemovalAge is how long a trim or an erasure may wait for the files to be rewritten. Rewrites are batched, so a
// shorter wait is normal.
const maxRemovalAge = 24 * time.Hour

// removalHealth tracks whether the maintainer gets deleted events out of this replica's files.
type removalHealth struct {
	progress *health.Progress
	failing  atomic.Bool   // the previous pass failed
	oldest   atomic.Int64  // RemovalStatus.Oldest after the previous pass, in Unix nanoseconds, or 0
	seen     atomic.Uint64 // entry index of the newest removal when the last pass began
}

// advance records progress within a pass. It does not count after a failure, because each retry repeats the same work.
func (h *removalHealth) advance() {
	if !h.failing.Load() {
		h.progress.Advance()
	}
}

// finish records the result of a pass.
func (h *removalHealth) finish(err error, oldest time.Time) {
	if h.failing.Store(err != nil); err != nil {
		h.progress.Fail(err)
	} else {
		h.progress.Idle()
	}
	if oldest.IsZero() {
		h.oldest.Store(0)
	} else {
		h.oldest.Store(oldest.UnixNano())
	}
}

// removalProblems is the maintainer's health check.
func (k *maintainer) removalProblems() []health.Problem {
	code, subject := health.RetentionStalled, strconv.Itoa(int(k.s.o.Number))
	removed := k.s.removed.load()
	if len(removed.erasing) > 0 {
		code = health.ErasureStalled
	}
	if problems := k.removals.progress.Problems(code, subject); problems != nil {
		return problems
	}
	awaitsPass := len(removed.erasing) > 0 || removed.at != k.removals.seen.Load()
	for _, blocking := range []*health.Progress{k.packs.progress, k.mergeProgress} { // these run between two passes
		if problems := blocking.Problems(code, subject); problems != nil && awaitsPass {
			return problems
		}
	}
	if oldest := k.removals.oldest.Load(); oldest != 0 && k.s.o.Clock.Now().Sub(time.Unix(0, oldest)) > maxRemovalAge {
		cause := fmt.Sprintf("events that were deleted at %s are still in the files", time.Unix(0, oldest).UTC().Format(time.RFC3339))
		return []health.Problem{{Code: code, Subject: subject, Cause: cause, Remedy: "check the disk and the node's log", Transient: true}}
	}
	return nil
}
