package sqlsink

import (
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription"
)

// If an event has a StateCopy, a column that lacks a value because the state lacks a field is cleared: it gets what a new
// row would. Merging does not clear anything, so a Change still has the last value of a column that cannot be cleared.

// splitColumn stands for the rows of a list in a report.
const splitColumn = "split"

// clearing finds the cleared columns of a batch's changes.
type clearing struct {
	plan   *Plan
	events []subscription.Event
	// copies has the distinct values of Event.StateCopy.
	copies []subscription.StateCopy
	// kept has the reason why each column was not cleared.
	kept map[string]string

	scope   filter.Scope
	inScope *subscription.Event
	// decided caches the results of clears, since all rows of a list have the same event.
	decided map[eventColumn]bool
}

type eventColumn struct {
	event  int
	column string
}

func newClearing(p *Plan, events []subscription.Event) clearing {
	c := clearing{plan: p, events: events, kept: map[string]string{}, decided: map[eventColumn]bool{}}
	for i := range events {
		if of := events[i].StateCopy; of != nil && !slices.Contains(c.copies, of) {
			c.copies = append(c.copies, of)
		}
	}
	return c
}

// hasStateMembers reports whether the columns are the members of an object that depends on the state.
func (p *Plan) hasStateMembers() bool { return p.fieldsAbsence != nil && p.split == nil }

// ClearsMembers reports whether the batch can clear columns that are not among its Columns.
func (b *Batch) ClearsMembers() bool {
	return len(b.clearing.copies) > 0 && b.clearing.plan.hasStateMembers()
}

// Cleared returns those of some columns that a change clears, regardless of its Values.
func (b *Batch) Cleared(c *Change, columns []string) (cleared []string) {
	if len(b.clearing.copies) == 0 {
		return nil
	}
	if b.positions == nil {
		b.positions = make(map[string]int, len(b.Columns))
		for i, name := range b.Columns {
			b.positions[name] = i
		}
	}
	pending := slices.Clone(columns)
	for t := c.last; t != nil && len(pending) > 0; t = t.previous {
		undecided := pending[:0]
		for _, name := range pending {
			at, isListed := b.positions[name]
			switch {
			case isListed && t.hasValue(at):
			case b.clearing.clears(t.Event, name, at):
				cleared = append(cleared, name)
			default:
				undecided = append(undecided, name)
			}
		}
		pending = undecided
	}
	return cleared
}

func (t *Touch) hasValue(column int) bool {
	return column < len(t.Values) && t.Values[column].Kind != filter.None
}

// clears reports whether an event clears a column for which it has no value. at is the index of a configured column.
func (c *clearing) clears(event int, column string, at int) bool {
	e := &c.events[event]
	switch {
	case e.StateCopy == nil:
		return false
	case c.plan.hasStateMembers():
		fields, isOfState := c.plan.fieldsAbsence.OfMember(c.scopeOf(e), column)
		return isOfState && !c.isUnchanged(e, column) && c.permits(e, column, fields)
	case c.plan.DynamicColumns, c.plan.Columns[at].absence == nil:
		return false
	}
	clears, isDecided := c.decided[eventColumn{event, column}]
	if !isDecided {
		of := &c.plan.Columns[at]
		clears = !c.isUnchanged(e, column, of.last()) && c.clearsValue(e, column, of.absence)
		c.decided[eventColumn{event, column}] = clears
	}
	return clears
}

// clearsValue reports whether an expression that has no value for an event counts as cleared.
func (c *clearing) clearsValue(e *subscription.Event, column string, absence *filter.Absence) bool {
	if e.StateCopy == nil || absence == nil {
		return false
	}
	fields, isOfState := absence.OfValue(c.scopeOf(e))
	return isOfState && c.permits(e, column, fields)
}

// isUnchanged reports whether an event lists one of some names in data.unchanged.
func (c *clearing) isUnchanged(e *subscription.Event, names ...string) bool {
	listed, _ := c.plan.unchangedNames(c.scopeOf(e)) // an error has failed the mapping
	for _, name := range listed.Members() {
		if slices.Contains(names, name.Text) {
			return true
		}
	}
	return false
}

// permits reports whether missing fields clear a column, and otherwise records the reason.
func (c *clearing) permits(e *subscription.Event, column string, fields [][]string) bool {
	reason := e.StateCopy.WhyKeep(fields)
	if reason != "" {
		c.kept[column] = reason
	}
	return reason == ""
}

func (c *clearing) scopeOf(e *subscription.Event) *filter.Scope {
	if c.inScope != e {
		c.scope.Set(&e.View, e.StateData())
		c.inScope = e
	}
	return &c.scope
}

// declaredMembers returns the columns that the types of the batch's states declare, if ClearsMembers is true.
func (c *clearing) declaredMembers() (names []string) {
	for _, of := range c.copies {
		names = append(names, c.plan.fieldsAbsence.Members(of.FieldsAt)...)
	}
	return names
}

// Keep records why a column cannot be cleared.
func (b *Batch) Keep(column, reason string) { b.clearing.kept[column] = reason }

// ReportKept reports the columns that were not cleared. The batch must have been committed.
func (b *Batch) ReportKept() {
	for column, reason := range b.clearing.kept {
		b.clearing.copies[0].ReportKept(column, reason)
	}
}
