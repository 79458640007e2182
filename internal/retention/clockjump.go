package retention

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"math"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

const (
	// jumpThreshold is the largest deviation from the expected time that does not count as a clock jump.
	jumpThreshold = time.Minute
	// After a jump, the clock must stay stable for the size of the jump, but at most maxUntrustedPeriod, before it is
	// trusted again.
	maxUntrustedPeriod = 24 * time.Hour
	// checkpointInterval is how often the current time is written to the log while a policy depends on it. The next
	// leader uses it to detect that its own clock differs.
	checkpointInterval = 10 * time.Minute
	// maxJumps is the number of jumps tracked separately. Older ones are merged.
	maxJumps = 16
)

// checkpointKey is the key of the checkpoint stream in the cursors topic. It cannot collide with a cursor, whose key
// has a second part.
const checkpointKey = "retention"

// checkpoint is the retention state that is stored in the log.
type checkpoint struct {
	Time time.Time `json:"time"`
	// JumpedAt is when the clock last jumped, or zero if it is trusted. Jumps lists the jumps that are not trusted yet;
	// older versions do not write it.
	JumpedAt time.Time   `json:"doubt,omitzero"`
	Jumps    []clockJump `json:"doubts,omitempty"`
	// Trimmed is when expired events were last deleted.
	Trimmed time.Time `json:"trimmed,omitzero"`
	// Scans holds each topic's compaction scan progress. All superseded events found up to that point have been
	// removed.
	Scans map[string]scanCheckpoint `json:"looked,omitempty"`
}

// clockJump is a jump of the wall clock. A long downtime looks the same, because no process measured the elapsed time.
// Size is the size of the jump. Remaining is how long the clock must stay stable before the jump is trusted.
type clockJump struct {
	Size      time.Duration `json:"off"`
	Remaining time.Duration `json:"left"`
}

// clockTracker detects wall clock jumps, including those between one leader and the next.
type clockTracker struct {
	checkpoint
	known      bool      // the previous leader's checkpoint has been loaded
	observedAt time.Time // monotonic time of the last observation
	written    time.Time // Time of the last checkpoint in the log
}

// wall returns t in UTC without its monotonic reading.
func wall(t time.Time) time.Time { return t.Round(0).UTC() }

// observe compares the wall clock with the elapsed monotonic time and records any jump.
func (k *clockTracker) observe(now, monotonic time.Time) {
	now = wall(now)
	expected, slack := k.Time, checkpointInterval+jumpThreshold // Initially, compare with the previous leader's last checkpoint.
	if !k.observedAt.IsZero() {
		expected, slack = k.Time.Add(monotonic.Sub(k.observedAt)), jumpThreshold
	}
	if off := now.Sub(expected); !k.Time.IsZero() && (off < -jumpThreshold || off > slack) {
		k.recordJump(now, off.Abs())
	} else {
		k.recordStable(now.Sub(k.Time))
	}
	k.Time, k.observedAt = now, monotonic
}

// recordJump records that the clock jumped by off at the given time.
func (k *clockTracker) recordJump(now time.Time, off time.Duration) {
	if len(k.Jumps) == maxJumps {
		first, second := k.Jumps[0], k.Jumps[1]
		k.Jumps = append([]clockJump{{saturatingAdd(first.Size, second.Size), max(first.Remaining, second.Remaining)}}, k.Jumps[2:]...)
	}
	k.JumpedAt, k.Jumps = now, append(k.Jumps, clockJump{off, min(off, maxUntrustedPeriod)})
}

// recordStable credits a period of stable time to the outstanding jumps.
func (k *clockTracker) recordStable(passed time.Duration) {
	var left []clockJump
	for _, d := range k.Jumps {
		if d.Remaining -= max(passed, 0); d.Remaining > 0 {
			left = append(left, d)
		}
	}
	if k.Jumps = left; left == nil {
		k.JumpedAt = time.Time{}
	}
}

// saturatingAdd adds two non-negative durations without overflowing.
func saturatingAdd(a, b time.Duration) time.Duration { return a + min(b, math.MaxInt64-a) }

// maxAhead returns how far the clock may be ahead. Age-based deletion is delayed by this amount.
func (k *clockTracker) maxAhead() (all time.Duration) {
	for _, d := range k.Jumps {
		all = saturatingAdd(all, d.Size)
	}
	return all
}

// trustedAt returns when the clock will be trusted if it does not jump again.
func (k *clockTracker) trustedAt() time.Time {
	left := time.Duration(0)
	for _, d := range k.Jumps {
		left = max(left, d.Remaining)
	}
	return k.Time.Add(left)
}

// due reports whether a new checkpoint should be written, given the checkpoint before the latest observation.
func (k *clockTracker) due(was checkpoint) bool {
	return k.JumpedAt != was.JumpedAt || k.Trimmed != was.Trimmed || k.Time.Sub(k.written) >= checkpointInterval
}

// read loads the checkpoint that the previous leader wrote.
func (k *clockTracker) read(ctx context.Context, w *Worker) error {
	r, err := w.newest(ctx, event.Cursors, checkpointKey)
	if err == nil && r != nil {
		err = k.decode(r.Data)
	}
	k.known, k.written = err == nil, k.Time
	return err
}

// decode parses a checkpoint. One from an older version does not record the size of a jump, so the size is assumed to
// be unbounded.
func (k *clockTracker) decode(data []byte) error {
	err := json.Unmarshal(data, &k.checkpoint)
	if !k.JumpedAt.IsZero() && len(k.Jumps) == 0 {
		k.Jumps = []clockJump{{math.MaxInt64, maxUntrustedPeriod}}
		k.recordStable(k.Time.Sub(k.JumpedAt))
	}
	return err
}

// write appends the checkpoint to the log.
func (k *clockTracker) write(ctx context.Context, log Log) error {
	data, err := json.Marshal(k.checkpoint)
	if err != nil {
		return err
	}
	c := event.NewSystem(event.Cursors, checkpointKey, event.Expect{},
		&event.Event{ID: rand.Text(), Type: "retention", ContentType: "application/json", Data: data}, nil)
	c.FreesSpace = true
	if _, err = log.Append(ctx, c); err == nil {
		k.written = k.Time
	}
	return err
}
