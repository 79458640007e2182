package apply

import (
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
)

// lossNotes describes what each reader of a topic loses under a retention policy. Readers with the same loss share a
// note.
func (tc *topicChecker) lossNotes(readers []topicReader, k *resource.RetentionPolicy) (notes []string) {
	var losses []string
	affected := map[string][]topicReader{}
	for _, r := range readers {
		if r.kind == resource.ReaderEntity && k.EndangersEntities() {
			notes = append(notes, tc.entityExpiryNote(r.name, r.evidence))
			continue
		}
		for _, loss := range r.losses(k) {
			if affected[loss] == nil {
				losses = append(losses, loss)
			}
			affected[loss] = append(affected[loss], r)
		}
	}
	for _, loss := range losses {
		notes = append(notes, joinReaders(affected[loss])+": "+loss)
	}
	return notes
}

// losses describes what a reader loses through the limits and the compaction of a policy.
func (u *usage) losses(k *resource.RetentionPolicy) (all []string) {
	if k.Limited() {
		all = append(all, u.expiryLoss)
	}
	compacts := k.Newest || k.State != ""
	if compacts && u.compactionLoss != nil {
		all = append(all, u.compactionLoss(k))
	}
	return slices.DeleteFunc(all, func(loss string) bool { return loss == "" })
}

// handlerLoss describes what compaction by key does to entities and their timers.
const handlerLoss = "no handler can attach to a topic that is compacted by key, and states are lost; " +
	"use keep.state instead"

// entityUsage returns the usage of a topic's entities.
func entityUsage(found evidence) usage {
	return usage{
		readsData:  found.certain,
		passesData: true,
		expiryLoss: "states expire with their events, which keep.expire_entities accepts",
		compactionLoss: func(k *resource.RetentionPolicy) string {
			if k.Newest {
				return handlerLoss
			}
			return "current states are kept, but those before the snapshot are lost, and every build must read " + k.State
		},
	}
}

// timerUsage is the usage of the timers and actions of a topic's entities.
var timerUsage = usage{
	expiryLoss: "pending timers and actions do not expire, so they can reach an entity that has lost its state",
	compactionLoss: func(k *resource.RetentionPolicy) string {
		if k.Newest {
			return handlerLoss
		}
		return ""
	},
}

// unreadEventsLoss is the compactionLoss of a reader that has a retention hold.
func unreadEventsLoss(*resource.RetentionPolicy) string {
	return "compacted events are skipped if they are unread after the retention hold, and cannot be read again"
}

// ruleLoss describes what the removal of events means for a view with rules.
const ruleLoss = "which changes counters and sums, and deletes each row whose creating event is gone"
