package subscription

import "github.com/gesta-db/gesta/internal/event"

// markCommits sets Commit and EndsCommit in the events of a webhook, which are whole commits of a batch.
func markCommits(b *event.Batch, events []Event, set *Settings) {
	for i := range events {
		e := &events[i]
		e.Commit = commitOf(b.Commits, &e.View)
		e.joined = set.PerCommit && i > 0 && e.Commit == events[i-1].Commit
	}
	for len(events) > 0 {
		commit := leadingCommit(events)
		events = events[len(commit):]
		if commit[len(commit)-1].EndsCommit = true; !set.Strict && len(commit) > 1 {
			markStreamEnds(commit)
		}
	}
}

// markStreamEnds marks the last event of each stream in a commit. Without strict order, a receiver cannot tell from the
// end of one stream whether it has received the events of the others.
func markStreamEnds(commit []Event) {
	last := map[HoldKey]*Event{}
	for i := range commit {
		e := &commit[i]
		last[HoldKey{Topic: string(e.View.Topic), Key: string(e.View.Key)}] = e
	}
	for _, e := range last {
		e.EndsCommit = true
	}
}

// markReplayed is markCommits for the first events of a batch from one stream, which can end inside a commit.
func markReplayed(b *event.Batch, events []Event, set *Settings) error {
	if len(events) == 0 {
		return nil
	}
	markCommits(b, events, set)
	rest, _, err := restOfCommit(b, b.Events, len(events))
	events[len(events)-1].EndsCommit = rest == 0
	return err
}
