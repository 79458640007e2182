package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	decltypes "github.com/gesta-db/gesta/internal/schema/declared"
)

// noteKeptValues explains how a sink that keeps the values of cleared state fields can clear them.
func (*subscriptionChecker) noteKeptValues(_ context.Context, p *plan) {
	for c, spec := range declared[*resource.Subscription](p) {
		table := spec.StateTable()
		if table == nil || p.started || c.New.Started || filter.TestsNullState(string(table.Delete)) {
			continue
		}
		if note := keptValuesNote(table); note != "" {
			c.note(note)
		}
	}
}

// keptValuesNote returns "" if nothing in the table depends on a field that can be missing from the state.
func keptValuesNote(table *resource.Table) string {
	remedy := "add `delete: state == null`"
	if table.Delete != "" {
		remedy = "add `|| state == null` to delete"
	}
	for _, name := range slices.Sorted(maps.Keys(table.Columns.Each)) {
		if readsUntestedField(table.Columns.Each[name].Value) {
			return fmt.Sprintf("a column such as %s keeps its value when its field is missing from the state; to clear it, %s, "+
				"or write its value as `has(state.FIELD) ? state.FIELD : null`", name, remedy)
		}
	}
	if readsUntestedField(table.Split) || len(filter.ReferencesIn(string(table.Columns.Members), "state")) > 0 {
		return "the sink keeps a value when its field is missing from the state; to clear it, " + remedy
	}
	return ""
}

// readsUntestedField reports whether an expression reads a field of the state, and tests none with has.
func readsUntestedField(x resource.Expression) bool {
	references := filter.ReferencesIn(string(x), "state")
	return slices.ContainsFunc(references, func(r filter.Reference) bool { return len(r.Members) > 0 }) &&
		!slices.ContainsFunc(references, func(r filter.Reference) bool { return r.IsTest })
}

// adoptedSinks returns the tables of the build's own states that were applied without start, and that the build declares
// unchanged. Storing them again only sets Resource.Started, so it needs no check.
func (p *buildPlan) adoptedSinks() (adopted []*resource.Declaration) {
	for _, d := range p.resources {
		if !slices.Contains(p.changed, d) && p.adopts(d) {
			adopted = append(adopted, d)
		}
	}
	return adopted
}

// adopts reports whether a stored definition belongs in adoptedSinks.
func (p *buildPlan) adopts(d *resource.Declaration) bool {
	spec, isSubscription := d.Body.(*resource.Subscription)
	if !isSubscription || spec.StateTable() == nil {
		return false
	}
	r, _ := p.server.store.Resource(d.Kind, d.Name)
	return !r.Started && slices.ContainsFunc(p.kinds(), func(k *decltypes.Kind) bool { return spec.Reads(k.Name) })
}
