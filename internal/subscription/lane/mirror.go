package lane

import (
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// A mirror's lane delivers whole units in log order. It never splits a unit and never parks a stream, because the
// target would then show a state that the source never had. A unit that fails blocks the lane.

// pickInOrder selects a mirror's next batch. A unit with a definition can follow only definitions of other tables.
func (w *window) pickInOrder(size, maxBytes int) (picked []*item) {
	var defined []*tabledef.Table
	bytes := 0
	conflicts := func(it *item) bool {
		return it.state == itemWaiting && it.event.IsDefinition() && (len(picked) > len(defined) ||
			slices.ContainsFunc(defined, func(t *tabledef.Table) bool { return isSameTable(t, it.event.Table) }))
	}
	for rest := w.items; len(rest) > 0 && len(picked) < size && bytes < maxBytes; {
		unit := leadingUnit(rest)
		if rest = rest[len(unit):]; slices.ContainsFunc(unit, conflicts) {
			break
		}
		for _, it := range unit {
			if it.state != itemWaiting {
				continue
			}
			if picked, bytes = append(picked, it), bytes+len(it.event.Recorded); it.event.IsDefinition() {
				defined = append(defined, it.event.Table)
			}
		}
	}
	return picked
}

// moveDefinitionsFirst moves the definitions between the parts of a split transaction to the start of a batch.
func moveDefinitionsFirst(events []subscription.Event) {
	n := 0
	for i := range events {
		if e := &events[i]; e.IsDefinition() {
			definition := *e
			copy(events[n+1:i+1], events[n:i])
			events[n], n = definition, n+1
		}
	}
}

// handleMirrorFailure handles a failed batch of a mirror. It returns false if the failure is to be handled as for any
// sink.
func (fh *failureHandler) handleMirrorFailure(d *Delivery, f *subscription.Failure) bool {
	h, multipleUnits := fh.health, d.lastUnitStart() > 0
	if multipleUnits {
		h.lastFailed.EventRevision = 0 // the failing unit is unknown, so there is nothing to skip yet
	}
	if f.Fault == subscription.FaultTransient || f.Fault == subscription.FaultSink || f.Fault == subscription.FaultSize && multipleUnits || f.Fault == subscription.FaultStop && !multipleUnits {
		return false
	}
	if h.batchSize = 1; !multipleUnits {
		fh.handleStrictFailure(d, f)
	}
	return true
}

// mirrorRemedy returns the end of a blocked mirror's status reason, which describes how to get past the failing unit.
func (fh *failureHandler) mirrorRemedy() string {
	unit := fh.failingItems()
	if len(unit) == 0 || fh.health.lastFailure.Fault == subscription.FaultSink || fh.health.lastFailure.Fault == subscription.FaultTransient {
		return ""
	}
	first, skip := unit[0].event, fmt.Sprintf("`gesta subscriptions skip %s --lane %d`", fh.settings.Name, fh.settings.Lane)
	if len(unit) == 1 && first.IsDefinition() {
		return fmt.Sprintf("; the definition of table %s cannot be applied and blocks all later changes; fix the cause in the "+
			"target database, because the table's later rows need it", first.Table.QualifiedName())
	}
	return fmt.Sprintf("; the source transaction that starts at revision %d of %s (events: %d) cannot be applied and blocks all later "+
		"changes; fix the cause in the target database, skip one of its events by stream and revision, or skip all of it with %s",
		first.View.Revision, unit[0].stream.key, len(unit), skip)
}

// Reread makes the lane read its buffered events again, because their tables have received definitions since.
func (c *Core) Reread(epoch uint64) {
	c.window.outdated = c.window.outdated || epoch == c.progress.epoch
}

// isPreparing reports whether a mirror has yet to receive its initial definitions.
func (pr *progress) isPreparing() bool {
	w := pr.window
	return pr.mode.Is(Mirror) && (!w.started || len(w.items) > 0 && w.items[0].event.Initial)
}

// MirrorRepairHint describes the alternative to rewinding or rebuilding a mirror.
func MirrorRepairHint(source string) string {
	return "to repair the copy, take a new snapshot with " + resyncCommand(source) + ", or mirror to an empty database with a new subscription"
}
