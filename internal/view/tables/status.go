package tables

import (
	"fmt"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/resource"
)

// Cause returns why the table cannot advance, or nil.
func (t *Table) Cause() error {
	for _, shard := range t.Def.Topic.Shards {
		if err := t.Lanes[shard].cause; err != nil {
			return err
		}
	}
	return nil
}

// MayLackRows reports whether a removal may have deleted rows that the table has yet to replace, either by recomputing
// their streams or from newer events that it cannot apply.
//
// For example, compaction removes the event that a row came from while no handler is attached. The row is deleted, and
// the newer event cannot be applied, so a stale query would silently omit the entity.
func (t *Table) MayLackRows() bool {
	for shard, l := range t.Lanes {
		if c := t.progress.Cursors[shard]; c.Dirty || c.Removal > 0 && l.cause != nil {
			return true
		}
	}
	return false
}

// Fraction returns how much of the build is complete.
func (t *Table) Fraction() float64 {
	var done, total uint64
	for shard, l := range t.Lanes {
		offset := t.progress.Cursors[shard].Offset
		done, total = done+offset, total+max(l.end, offset)
	}
	return float64(done) / float64(max(total, 1))
}

// Reason describes why the table is behind.
func (t *Table) Reason() string {
	if err := t.Cause(); err != nil {
		return err.Error()
	}
	if !t.IsBuilt() {
		return fmt.Sprintf("building, %d%%", int(100*t.Fraction()))
	}
	for _, c := range t.progress.Cursors {
		if c.Dirty {
			return "recomputing the streams of deleted events"
		}
	}
	if t.Plan.WithState {
		return "it is behind the log, or waiting for a handler to compute states"
	}
	return "it is behind the log"
}

// Warnings describes the problems with the table's data. They quote none of it.
func (t *Table) Warnings() (all []notice.Notice) {
	name, p := t.Def.PlainName(), &t.progress
	if p.Errors > 0 {
		count := fmt.Sprint(p.Errors) // clients recognize a repeated warning if only its numbers change
		if p.Errors == maxCountedErrors {
			count = "at least " + count
		}
		var ofStates string
		if t.Plan.WithState {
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
	// The start has checked its fields. An optional one, such as state.coupon, may never have been set, and is not
	// misspelled.
	if resource.IsStartedView(t.Def.Name) {
		return all
	}
	if t.IsBuilt() {
		for _, x := range t.Plan.MissingFields(&p.Observations) {
			all = append(all, notice.New(notice.MissingField,
				"view %s: %s reads a field that no retained event or state has (%.100s); check its spelling", name, x.Field(), x))
		}
	}
	return all
}

// updateBuildProgress copies the progress of the table's build to t.building. The caller holds the write lock.
func (t *Table) updateBuildProgress() {
	if t.IsBuilt() {
		t.building.Store(nil)
		return
	}
	fraction := t.Fraction()
	t.building.Store(&fraction)
}

// ReplacementReason describes why no table with the new definition has replaced t. The caller holds the read lock.
func (s *Set) ReplacementReason(t *Table) string {
	if err := s.Outcome.ErrorOf(t.Def.Name); err != nil {
		return err.Error()
	}
	for _, next := range s.all {
		if next.Def.Resource == t.Def.Resource && !next.Def.Serving && !next.Def.Successor {
			return next.Reason()
		}
	}
	return "the build has not started"
}

// IsOutdated reports whether the table is about to be replaced although its resource is unchanged.
func (t *Table) IsOutdated() bool {
	return !t.Def.Layout.Equal(t.Capture.NewestLayout.Load())
}

// BuildProgress returns the Fraction of the last commit, and reports false once the table is built. It needs no lock.
func (t *Table) BuildProgress() (fraction float64, isBuilding bool) {
	if last := t.building.Load(); last != nil {
		return *last, true
	}
	return 0, false
}
