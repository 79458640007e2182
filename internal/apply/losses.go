package apply

import "github.com/gesta-db/gesta/internal/resource"

// lossNotes describes what each reader of a topic loses under a retention policy. Readers with the same loss share a
// note.
func (s *Server) lossNotes(readers []topicReader, k *resource.RetentionPolicy) (notes []string) {
	var losses []string
	affected := map[string][]topicReader{}
	for _, r := range readers {
		if r.kind == resource.ReaderEntity && k.EndangersEntities() {
			notes = append(notes, s.entityExpiryNote(r.name, r.evidence))
			continue
		}
		for _, loss := range []string{expiryLoss(r, k), compactionLoss(r, k)} {
			if loss == "" {
				continue
			}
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

// expiryLoss describes what a reader loses through the limits of a policy. It returns "" if there are none.
func expiryLoss(r topicReader, k *resource.RetentionPolicy) string {
	if !k.Limited() {
		return ""
	}
	switch r.kind {
	case resource.ReaderEntity:
		return "states expire with their events, which keep.expire_entities accepts"
	case resource.ReaderTimers:
		return "pending timers and actions do not expire, so they can reach an entity that has lost its state"
	case resource.KindView:
		if hasRules(r) {
			return "rows are recomputed without the expired events, " + ruleLoss
		}
		return "the rows and values that come from expired events are deleted"
	case resource.KindSource:
		return "the derived topic stops if events expire unread after its retention hold, and a resync omits expired events"
	default:
		return "delivery stops if events expire undelivered after the retention hold, " +
			"and a restart or rebuild omits expired events"
	}
}

// compactionLoss describes what a reader loses through the compaction of a policy. It returns "" if it loses nothing.
func compactionLoss(r topicReader, k *resource.RetentionPolicy) string {
	if !k.Newest && k.State == "" {
		return ""
	}
	switch body := r.body().(type) {
	case *resource.View:
		switch {
		case body.WithState && !k.Newest:
			return "the rows of compacted entities are recomputed, " +
				"and can be missing while the view is stalled for lack of a handler or disk space"
		case hasRules(r):
			return "rows are recomputed without the compacted events, " + ruleLoss
		case body.PerEvent:
			return "the rows of compacted events are deleted"
		}
		return "rows are recomputed from the retained events, so values that only compacted events provide are lost; " +
			"while disk space is low, those rows are missing and only stale queries succeed"
	case *resource.Subscription, *resource.Source:
		return "compacted events are skipped if they are unread after the retention hold, and cannot be read again"
	}
	switch {
	case k.Newest:
		return "no handler can attach to a topic that is compacted by key, and states are lost; use keep.state instead"
	case r.kind == resource.ReaderEntity:
		return "current states are kept, but those before the snapshot are lost, and every build must read " + k.State
	}
	return ""
}

// ruleLoss describes what the removal of events means for a view with rules.
const ruleLoss = "which changes counters and sums, and deletes each row whose creating event is gone"

// hasRules reports whether a reader is a view with rules.
func hasRules(r topicReader) bool {
	v, isView := r.body().(*resource.View)
	return isView && len(v.Rules) > 0
}
