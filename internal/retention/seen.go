package retention

import "time"

// scanCheckpoint is a topic's stored scan progress with the policy used, so that the next leader need not rescan the
// log.
type seen struct {
	Segment uint64        `json:"segment"`
	Newest  bool          `json:"newest,omitempty"`
	State   State         `json:"state,omitzero"`
	Spares  int           `json:"spares,omitempty"`
	After   time.Duration `json:"after,omitempty"`
}

// maxScanCheckpoints limits the number of topics in the checkpoint, which is written every few minutes.
const mostSeen = 1000

// restoreProgress loads the previous leader's scan progress for the policies that have not changed. The clock tracker
// must have read the checkpoint already.
func (c *replaced) recall(rules map[string]*Rule) {
	c.recalled = true
	for topic, s := range c.keeper.Looked {
		by := Rule{Newest: s.Newest, State: s.State, Spares: s.Spares, After: s.After}
		if r := rules[topic]; r != nil && r.like(&by) && c.looked[topic].segment < s.Segment {
			c.looked[topic] = looked{s.Segment, by, r.how()}
		}
	}
}

// saveProgress adds the scan progress to the next checkpoint, provided that all selected events have been removed.
func (c *replaced) note() {
	if !c.recalled || c.found.Len() > 0 {
		return
	}
	c.keeper.Looked = map[string]seen{}
	for topic, at := range c.looked {
		if len(c.keeper.Looked) == mostSeen {
			return
		}
		c.keeper.Looked[topic] = seen{at.segment, at.by.Newest, at.by.State, at.by.Spares, at.by.After}
	}
}
