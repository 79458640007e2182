package lane

import (
	"strings"

	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	// MaxHolds and maxHoldBytes limit the holds of a checkpoint. Beyond them, the sink is considered to be failing,
	// rather than individual events.
	MaxHolds     = 1000
	maxHoldBytes = 256 << 10
	// maxReasonBytes is the maximum length of a stored failure reason, in bytes.
	maxReasonBytes = 200
)

// holdSize estimates the number of bytes that a hold adds to the encoded checkpoint.
func holdSize(p subscription.HoldKey, h subscription.Hold) int {
	return len(p.Topic) + len(p.Key) + len(h.Reason) + len(h.EncryptedReason) + len(h.Source) + len(h.Skipped) + 100
}

// failingHolds returns the holds whose event has failed. It omits deferred streams, and streams that are catching up
// after their failed event was skipped or delivered.
func failingHolds(c *subscription.Checkpoint) (failing []subscription.HoldKey) {
	for p, h := range c.Holds {
		if !h.Deferred() && (h.Parked() || h.Attempts > 0 || h.Reason != "") {
			failing = append(failing, p)
		}
	}
	return failing
}

// countHolds returns the number of holds that match.
func countHolds(c *subscription.Checkpoint, matches func(subscription.Hold) bool) (n int) {
	for _, h := range c.Holds {
		if matches(h) {
			n++
		}
	}
	return n
}

// isRetrying reports whether the event of a hold has failed and will be retried.
func isRetrying(h subscription.Hold) bool { return h.Attempts > 0 && !h.Parked() }

// canHold reports whether the checkpoint has room for another hold.
func canHold(c *subscription.Checkpoint, p subscription.HoldKey) bool {
	bytes := holdSize(p, subscription.Hold{}) + maxReasonBytes
	for q, h := range c.Holds {
		bytes += holdSize(q, h)
	}
	return len(c.Holds) < MaxHolds && bytes <= maxHoldBytes
}

// TruncateReason limits a failure reason to maxReasonBytes bytes.
func TruncateReason(reason string) string {
	return strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], "")
}
