package runner

import (
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

// markCommits sets Commit and EndsCommit in the events of a webhook, which are whole commits of a batch.
func markCommits(b *event.Batch, events []subscription.Event, set *lane.Settings) {
	for i := range events {
		e := &events[i]
		e.Commit = commitOf(b.Commits, &e.View)
		e.Joined = set.Mode.Is(lane.Commits) && i > 0 && e.Commit == events[i-1].Commit
	}
	for len(events) > 0 {
		commit := lane.LeadingCommit(events)
		events = events[len(commit):]
		if commit[len(commit)-1].EndsCommit = true; !set.Mode.IsStrict() && len(commit) > 1 {
			markStreamEnds(commit)
		}
	}
}

// markStreamEnds marks the last event of each stream in a commit. Without strict order, a receiver cannot tell from the
// end of one stream whether it has received the events of the others.
func markStreamEnds(commit []subscription.Event) {
	last := map[subscription.HoldKey]*subscription.Event{}
	for i := range commit {
		e := &commit[i]
		last[subscription.HoldKey{Topic: string(e.View.Topic), Key: string(e.View.Key)}] = e
	}
	for _, e := range last {
		e.EndsCommit = true
	}
}

// markReplayed is markCommits for the first events of a batch from one stream, which can end inside a commit.
func markReplayed(b *event.Batch, events []subscription.Event, set *lane.Settings) error {
	if len(events) == 0 {
		return nil
	}
	markCommits(b, events, set)
	rest, _, err := restOfCommit(b, b.Events, len(events))
	events[len(events)-1].EndsCommit = rest == 0
	return err
}

// commitOf returns the value of Event.Commit for an event of a batch whose commits begin at the given offsets. If the
// batch does not list them, all events with the same recorded time count as one commit. That may merge consecutive
// commits, but never splits one.
func commitOf(commitStarts []uint64, v *eventwire.View) uint64 {
	if n, _ := slices.BinarySearch(commitStarts, v.Offset+1); n > 0 {
		return commitStarts[n-1]
	}
	return uint64(v.Recorded)
}
