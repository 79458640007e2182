package entity

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Two builds that declare the same event version with different fields both accept each other's events, so neither
// routing nor the check of a new handler separates them. The one without a field ignores it. That is harmless if fold does
// not use the field, which the server cannot know, so it is only reported. Started builds are exempt, because they
// must then have different state versions.

// ignoredEventFields describes the fields of events that writer declares and reader does not.
func ignoredEventFields(reader, writer *profile) (ignored []string) {
	for _, name := range slices.Sorted(maps.Keys(writer.Events)) {
		written := writer.Events[name].Fields
		for _, version := range slices.Sorted(maps.Keys(written)) {
			read := reader.Events[name].Fields[version]
			if read == nil {
				continue
			}
			for _, path := range read.Lacks(written[version]) {
				ignored = append(ignored, fmt.Sprintf("%s of %s version %d", path, name, version))
			}
		}
	}
	return ignored
}

// eventFieldConflicts describes the fields of events that one attached build may write and another ignores.
func (f *fleet) eventFieldConflicts() (conflicts []string) {
	for _, reader := range f.profiles {
		for _, writer := range f.profiles {
			if reader == writer || (reader.Started && writer.Started) {
				continue
			}
			if ignored := ignoredEventFields(reader, writer); ignored != nil {
				conflicts = append(conflicts, fmt.Sprintf("%s ignores %s, which %s may write",
					f.describe(reader.ID), joinTruncated(ignored), f.describe(writer.ID)))
			}
		}
	}
	slices.Sort(conflicts)
	return slices.Compact(conflicts)
}

// warnEventFieldConflicts logs the fields of events that attached builds ignore, and sends a new handler the same warning.
func (p *handlerPool) warnEventFieldConflicts(b *binding) {
	const remedy = "if fold uses such a field, add a version of the event instead of changing it"
	conflicts := strings.Join(b.kind.fleet.eventFieldConflicts(), "; ")
	if conflicts == "" {
		return
	}
	a := b.attachment
	p.cfg.Logger.Warn("builds disagree about the fields of an event; "+remedy,
		"kind", b.kind.name, "conflicts", conflicts, "process", a.name)
	a.frame.Warnings = append(a.frame.Warnings,
		"the builds of entity kind "+b.kind.name+" disagree about the fields of an event: "+conflicts+"; "+remedy)
	p.out.markDirty(a)
}

// EventFieldConflicts describes the fields of events that attached builds ignore, for the kinds that have any.
func (d *Dispatcher) EventFieldConflicts() map[string][]string {
	return d.describeFleets((*fleet).eventFieldConflicts)
}
