package lane

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/subscription"
)

// An individually parked event is replayed after newer events of its stream, and an upsert would overwrite their
// values. Dropping the event would lose the columns and rows that only it sets. The lane therefore applies the newer
// events again, in the same transaction, which has the same result as a delivery in order.

// errTooManyNewer is the failure of a replay whose newer events do not fit in one read.
var errTooManyNewer = &subscription.Failure{
	Reason: "not replayed, because it could overwrite newer rows and its stream has too many newer events to apply again; rebuild the table, set a version column, or skip it",
}

// reappliesNewer reports whether the replay of a hold includes the newer events of its stream.
func (q *retries) reappliesNewer(p subscription.HoldKey) bool {
	return q.mode.Is(Upserts) && p.EventRevision != 0
}

// splitOffNewer leaves only the parked event in the queue of a replay that has just been read, and keeps those of the
// others that the sink has applied.
func (dl *deadLetters) splitOffNewer(r *replay) {
	if len(r.queue) == 0 || r.queue[0].key() != r.key { // the event has been deleted
		r.queue = nil
		return
	}
	if r.more {
		dl.parkFailedReplay(&Delivery{items: r.queue, replay: r}, errTooManyNewer)
		return
	}
	for _, it := range r.queue[1:] {
		if dl.progress.isApplied(it, dl.progress.Holds[r.key].Skipped) {
			r.newer[it.event.View.Revision] = it.event
		}
	}
	r.queue = r.queue[:1]
}

// isApplied reports whether the sink has applied an event. skipped is a value of Hold.Skipped.
func (pr *progress) isApplied(it *item, skipped string) bool {
	at, key := &pr.Checkpoint, it.key()
	if _, parked := at.Holds[key]; parked || strings.Contains(","+skipped, fmt.Sprint(",", key.EventRevision, ",")) {
		return false
	}
	if h, held := at.Holds[key.Stream()]; held && h.Revision <= key.EventRevision {
		return false
	}
	return it.offset() <= at.Position.Offset || slices.Contains(at.Ahead, it.offset()) ||
		slices.ContainsFunc(pr.window.items, func(other *item) bool { return other.state == itemDone && other.key() == key })
}

// collectNewer adds events that have just been applied to the replays of earlier events that are in progress.
func (q *retries) collectNewer(applied []*item) {
	for _, r := range q.replays {
		for i := 0; r.newer != nil && i < len(applied); i++ {
			if key := applied[i].key(); key.Stream() == r.key.Stream() && key.EventRevision > r.key.EventRevision {
				r.newer[key.EventRevision] = applied[i].event
			}
		}
	}
}

// newerEvents returns the events to apply again after the parked one, in order.
func (r *replay) newerEvents() (events []subscription.Event) {
	for _, revision := range slices.Sorted(maps.Keys(r.newer)) {
		events = append(events, *r.newer[revision])
	}
	return events
}
