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
	smallPart = 8
	fewSmall  = 16
	// minErasePause is the minimum wait of an erasure whose rewrite is blocked by a later deletion. maxErasePause is
	// the longest pause between two batches of erasures.
	leastPause   = time.Minute
	longestPause = time.Hour
	// maxDeletionDelay is the age at which the open segment is sealed for deletions that did not seal it themselves.
	longestOpen = 24 * time.Hour
)

// fragmentation returns the number of small segments as a multiple of smallSegmentAllowance.
func (w *Worker) crowd(portions []shard.Portion) int {
	small, most := 0, w.Shard.Settings().SegmentBytes/smallPart
	for i := range portions {
		if portions[i].Sealed && portions[i].Bytes < most {
			small++
		}
	}
	return small / fewSmall
}

// erasePause returns the pause between two batches of erasures.
func pause(crowd int) time.Duration { return min(time.Duration(crowd)*time.Minute, longestPause) }

// removalThreshold returns the number of bytes that justifies a removal or a new segment.
func (w *Worker) enough(portions []shard.Portion) int64 {
	sum := int64(0)
	for i := range portions {
		sum += portions[i].Bytes
	}
	crowd := int64(w.crowd(portions))
	crowded := min(leastFound*crowd*crowd, w.Shard.Settings().SegmentBytes)
	return min(max(sum/replacedPart, leastFound, crowded), mostFound)
}

// emptyRemoval builds a removal that removes nothing and only seals the open segment.
func nothing(*event.Removal) error { return nil }
