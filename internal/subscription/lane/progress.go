package lane

import (
	"github.com/gesta-db/gesta/internal/subscription"
)

// progress owns the checkpoint, including changes that have not been stored yet, and advances it over the window.
type progress struct {
	*shared
	window *window
	writes *writeScheduler

	subscription.Checkpoint
	epoch uint64 // incremented to invalidate earlier reads and deliveries
}

// streamOf returns the stream state for a new item. A mirror delivers in log order, so its items need not share the
// state of a stream without a hold.
func (pr *progress) streamOf(key subscription.HoldKey) *stream {
	if pr.mode.Is(Mirror) && pr.window.streams[key] == nil {
		return &stream{key: key}
	}
	return pr.window.stream(key)
}

// advancePosition moves the checkpoint position to the edge and drops the window items before it.
func (pr *progress) advancePosition() {
	n, offset := pr.window.edge(pr.Position.Offset, false)
	for _, it := range pr.window.items[:n] {
		if it.stream.held {
			pr.passHeld(it)
		}
	}
	pr.window.drop(n)
	pr.Position.Offset = offset
}

// checkpointAfter returns the encoded checkpoint that results if d succeeds.
func (pr *progress) checkpointAfter(d *Delivery) []byte {
	next := pr.Checkpoint
	n, offset := pr.window.edge(pr.Position.Offset, true)
	next.Position.Offset = offset
	next.Ahead = pr.window.ahead(n, pr.Ahead)
	next.Reached = reachedAfter(&pr.Checkpoint, d)
	next.Applied = pr.appliedAfter(d)
	if d.replay != nil {
		next = next.Clone()
		advanceHold(&next, d.replay.key, d.items[len(d.items)-1])
	}
	if pr.affectsRefusals(d) {
		next = next.Clone()
		updateRefusals(&next, d.items, pr.mode.Is(Mirror))
	}
	return next.Encode()
}

// reachedAfter returns the offset of the newest delivered event, assuming that d succeeds.
func reachedAfter(c *subscription.Checkpoint, d *Delivery) uint64 {
	newest := c.Reached
	for _, it := range d.items {
		newest = max(newest, it.offset())
	}
	return newest
}
