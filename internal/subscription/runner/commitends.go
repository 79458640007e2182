package runner

import (
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// markCommits sets Commit and EndsCommit in the events of a webhook, which are whole commits of a batch. Without strict
// order, it marks the end of each stream, because a receiver cannot tell from one whether it has received the others.
func markCommits(b *event.Batch, events []subscription.Event, mode lane.Mode) {
	for i := range events {
		e := &events[i]
		e.Commit = commitOf(b.Commits, &e.View)
		e.Joined = mode.Is(lane.Commits) && i > 0 && e.Commit == events[i-1].Commit
	}
	last := map[subscription.HoldKey]*subscription.Event{}
	for i := range events {
		e, stream := &events[i], subscription.HoldKey{}
		if !mode.IsStrict() {
			stream = subscription.HoldKey{Topic: string(e.View.Topic), Key: string(e.View.Key)}
		}
		if previous := last[stream]; previous != nil && previous.Commit == e.Commit {
			previous.EndsCommit = false
		}
		e.EndsCommit, last[stream] = true, e
	}
}

// commitOf returns the value of Event.Commit for an event of a batch whose commits begin at the given offsets.
func commitOf(commitStarts []uint64, v *eventwire.View) uint64 {
	n, _ := slices.BinarySearch(commitStarts, v.Offset+1)
	return commitStarts[n-1]
}
