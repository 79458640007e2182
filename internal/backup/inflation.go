package backup

import (
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/limits"
)

const (
	// A backup is inflated if the segments that erasures have replaced take more than maxReplacedRatio times the space
	// of the current ones, and at least minReplacedBytes.
	maxReplacedRatio = 2
	minReplacedBytes = 4 * limits.MiB
	// advisedErasePeriod is the value of erase_every from which an operator has followed the advice.
	advisedErasePeriod = 24 * time.Hour
)

// describeInflation returns the cause of health.BackupInflated, or "" if the advice does not apply.
func describeInflation(catalog *repository.Catalog, eraseEvery time.Duration) string {
	if eraseEvery >= advisedErasePeriod {
		return ""
	}
	current, replaced := catalog.SegmentBytes()
	if replaced < minReplacedBytes || replaced <= maxReplacedRatio*current {
		return ""
	}
	return fmt.Sprintf("the backup holds %.1f MiB of segments that erasures have replaced, and %.1f MiB of current ones",
		float64(replaced)/limits.MiB, float64(current)/limits.MiB)
}
