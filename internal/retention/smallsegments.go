package retention

import (
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/shard"
)

// A removal that requires a prompt file rewrite seals a segment, and segments are never merged. So the more small
// segments there are, the more work is batched into each removal.

const (
	// A segment is small if it is below 1/smallSegmentDivisor of the full size. Fewer than smallSegmentAllowance of
	// them have no effect.
	smallSegmentDivisor   = 8
	smallSegmentAllowance = 16
	// maxRollPause limits the backoff of an erasure whose rewrite is blocked by later deletions. maxErasePause is the
	// longest pause between two batches of erasures.
	maxRollPause  = time.Minute
	maxErasePause = time.Hour
	// maxDeletionDelay is the age at which the open segment is sealed for deletions that did not seal it themselves.
	maxDeletionDelay = 24 * time.Hour
)

// fragmentation returns the number of small segments as a multiple of smallSegmentAllowance.
func (w *Worker) fragmentation(stats []shard.SegmentStats) int {
	small, limit := 0, w.Shard.Settings().SegmentBytes/smallSegmentDivisor
	for i := range stats {
		if stats[i].Sealed && stats[i].Bytes < limit {
			small++
		}
	}
	return small / smallSegmentAllowance
}

// erasePause returns the pause between two batches of erasures.
func erasePause(fragmentation int) time.Duration {
	return min(time.Duration(fragmentation)*time.Minute, maxErasePause)
}

// removalThreshold returns the number of bytes that justifies a removal or a new segment.
func (w *Worker) removalThreshold(stats []shard.SegmentStats) int64 {
	sum := int64(0)
	for i := range stats {
		sum += stats[i].Bytes
	}
	fragmentation := int64(w.fragmentation(stats))
	fragmented := min(minCompactBytes*fragmentation*fragmentation, w.Shard.Settings().SegmentBytes)
	return min(max(sum/compactDivisor, minCompactBytes, fragmented), maxCompactBytes)
}

// emptyRemoval builds a removal that removes nothing and only seals the open segment.
func emptyRemoval(*event.Removal) error { return nil }
