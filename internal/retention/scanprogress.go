package retention

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/event"
)

// scanCheckpoint is a topic's stored scan progress with the policy used, so that the next leader need not rescan the
// log.
type scanCheckpoint struct {
	Segment uint64        `json:"segment"`
	Newest  bool          `json:"newest,omitempty"`
	State   State         `json:"state,omitzero"`
	Spares  int           `json:"spares,omitempty"`
	After   time.Duration `json:"after,omitempty"`
	// Released is the offset that releaseTombstones has reached. It is valid under any policy and after a restore,
	// because the cancellations precede the checkpoint in the log.
	Released uint64 `json:"released,omitempty"`
}

// maxScanCheckpoints limits the number of topics in the checkpoint, which is written every few minutes.
const maxScanCheckpoints = 1000

// restoreProgress loads the previous leader's scan progress for the policies that have not changed.
func (c *compactor) restoreProgress(ctx context.Context, policies map[string]*Policy) error {
	if !c.tracker.known {
		if err := c.tracker.read(ctx, c.Worker); err != nil {
			return err
		}
	}
	c.restored = len(policies) > len(event.SystemTopics)
	for topic, s := range c.tracker.Scans {
		c.markReleased(topic, s.Released)
		by := Policy{Newest: s.Newest, State: s.State, Spares: s.Spares, After: s.After}
		if r := policies[topic]; r != nil && r.sameCompaction(&by) && c.scanned[topic].segment < s.Segment {
			c.scanned[topic] = scanState{segment: s.Segment, policy: by, mode: r.mode()}
		}
	}
	return nil
}

// saveProgress adds the scan progress to the next checkpoint, provided that all selected events have been removed.
func (c *compactor) saveProgress() {
	if c.selected.Len() > 0 {
		return
	}
	c.tracker.Scans = map[string]scanCheckpoint{}
	for topic, at := range c.scanned {
		if len(c.tracker.Scans) == maxScanCheckpoints {
			return
		}
		c.tracker.Scans[topic] = scanCheckpoint{
			Segment: at.segment, Released: c.releasedUpTo[topic],
			Newest: at.policy.Newest, State: at.policy.State, Spares: at.policy.Spares, After: at.policy.After,
		}
	}
}
