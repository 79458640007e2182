package view

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/resource"
)

// cause returns why the table cannot advance, or nil. Like the following methods, it requires the read lock.
func (t *table) cause() error {
	for _, shard := range t.def.Topic.Shards {
		if err := t.lanes[shard].cause; err != nil {
			return err
		}
	}
	return nil
}

// mayLackRows reports whether a removal may have deleted rows that the table has yet to replace, either by recomputing
// their streams or from newer events that it cannot apply.
func (t *table) mayLackRows() bool {
	for shard, l := range t.lanes {
		if c := t.progress.Cursors[shard]; c.Dirty || c.Removal > 0 && l.cause != nil {
			return true
		}
	}
	return false
}

// fraction returns how much of the build is complete.
func (t *table) fraction() float64 {
	var done, total uint64
	for shard, l := range t.lanes {
		offset := t.progress.Cursors[shard].Offset
		done, total = done+offset, total+max(l.end, offset)
	}
	return float64(done) / float64(max(total, 1))
}

// reason describes why the table is behind.
func (t *table) reason() string {
	if err := t.cause(); err != nil {
		return err.Error()
	}
	if !t.built() {
		return fmt.Sprintf("building, %d%%", int(100*t.fraction()))
	}
	for _, c := range t.progress.Cursors {
		if c.Dirty {
			return "recomputing the streams of deleted events"
		}
	}
	if t.plan.WithState {
		return "it is behind the log, or waiting for a handler to compute states"
	}
	return "it is behind the log"
}

// warnings describes the problems with the table's data. They quote none of it.
func (t *table) warnings() (all []notice.Notice) {
	name, p := t.def.plainName(), &t.progress
	if p.Errors > 0 {
		count := fmt.Sprint(p.Errors) // clients recognize a repeated warning if only its numbers change
		if p.Errors == maxCountedErrors {
			count = "at least " + count
		}
		var ofStates string
		if t.plan.WithState {
			ofStates = "; all values of an entity are NULL if it has an event that the view's build cannot read"
		}
		all = append(all, notice.New(notice.RowErrors,
			"view %s: in %s of the rows, a value could not be computed or does not fit its type, so queries that filter or "+
				"join on it may omit those rows; see the column _error%s%s", name, count, ofStates, unfitAdvice(p.UnfitColumns)))
	}
	if p.Unmatched > 0 {
		all = append(all, notice.New(notice.SkippedEvents,
			"view %s: where failed for %d of the events, which were skipped; correct the definition, or delete those events "+
				"and run \"gesta views rebuild %[1]s\" to count again", name, p.Unmatched))
	}
	if p.HasUnknownVersion {
		all = append(all, notice.New(notice.UnmigratedEvents,
			"view %s has read a version of an event that its build does not declare, so rows may lack values; "+
				"deploy a build that declares it", name))
	}
	if resource.IsStartedView(t.def.Name) { // the start has checked its fields, and an optional one may never have been set
		return all
	}
	for _, x := range t.plan.MissingFields(&p.Observations) {
		if t.built() {
			all = append(all, notice.New(notice.MissingField,
				"view %s: %s reads a field that no retained event or state has (%.100s); check its spelling", name, x.Field(), x))
		}
	}
	return all
}

// updateBuildProgress copies the progress of the table's build to t.building. The caller holds the write lock.
func (t *table) updateBuildProgress() {
	if t.built() {
		t.building.Store(nil)
		return
	}
	fraction := t.fraction()
	t.building.Store(&fraction)
}

// replacementReason describes why no table with the new definition has replaced t. The caller holds the read lock.
func (s *tableSet) replacementReason(t *table) string {
	if err := s.outcome.errorOf(t.def.Name); err != nil {
		return err.Error()
	}
	for _, next := range s.all {
		if next.def.Resource == t.def.Resource && !next.def.Serving && !next.def.Successor {
			return next.reason()
		}
	}
	return "the build has not started"
}

// isOutdated reports whether the table is about to be replaced although its resource is unchanged.
func (t *table) isOutdated() bool {
	l := t.capture.newestLayout.Load()
	hasOldLayout := !t.def.Layout.Equal(l) || l.LacksSourceTypes()
	return hasOldLayout || t.hasLegacyRows() || t.needsRepair()
}

// buildProgress returns the Fraction of the last commit, and reports false once the table is built. It needs no lock.
func (t *table) buildProgress() (fraction float64, isBuilding bool) {
	if last := t.building.Load(); last != nil {
		return *last, true
	}
	return 0, false
}
