package entity

import (
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/schema/declared"
)

// Builds returns the distinct declarations of a kind's handlers in the whole cluster.
func (d *Dispatcher) Builds(kind string) []declared.Build {
	return d.core.directory.fleet(kind).declaredBuilds()
}

// AttachedKinds returns the sorted names of the kinds that have a handler on any node.
func (d *Dispatcher) AttachedKinds() []string {
	return slices.Sorted(maps.Keys(d.core.directory.current.Load().byKind))
}

// declaredBuilds returns a build for each profile, in the order of f.profiles.
func (f *fleet) declaredBuilds() (builds []declared.Build) {
	for _, p := range f.profiles {
		build := declared.Build{Kind: p.declaredKind(), Name: f.describe(p.ID), Started: p.Started}
		for _, proc := range f.processes {
			if proc.Profile == p.ID && proc.Service != "" {
				build.Service = proc.Service
			}
		}
		builds = append(builds, build)
	}
	return builds
}

// declaredKind returns the build's types or, if it has none, only the names of its commands and events.
func (p *profile) declaredKind() *declared.Kind {
	if p.Types != nil {
		return p.Types
	}
	k := &declared.Kind{Name: p.Kind, StateVersion: p.Version, Ignored: slices.Sorted(maps.Keys(p.Ignored))}
	if p.Commands != nil {
		k.Commands = map[string]*declared.Type{}
	}
	for name := range p.Commands {
		k.Commands[name] = nil
	}
	if p.Events != nil {
		k.Events = map[string]map[uint32]*declared.Type{}
	}
	for name, e := range p.Events {
		k.Events[name] = map[uint32]*declared.Type{}
		for _, version := range e.Versions {
			k.Events[name][version] = nil
		}
	}
	return k
}

// isMisread reports whether a difference in an event keeps another build from reading it correctly. For a started build,
// that includes a new member of a union, which the reader would mistake for a member that it knows.
func (p *profile) isMisread(d declared.Difference) bool {
	return d.Unreadable() || (p.Started && d.Reason == declared.UnknownField && !d.Optional)
}

// unreadableValues describes the values that writer may store and reader cannot read, in the versions of the events and
// of the state that both declare. That includes the fields that reader would drop from a snapshot.
func unreadableValues(reader, writer *profile) (values []string) {
	if reader.Types == nil || writer.Types == nil || reader.StoredTypes == writer.StoredTypes {
		return nil
	}
	for name, versions := range writer.Types.Events {
		for version, written := range versions {
			for _, d := range declared.Unaccepted(written, reader.Types.Events[name][version]) {
				if writer.isMisread(d) {
					values = append(values, fmt.Sprintf("%s in %s version %d", d, name, version))
				}
			}
		}
	}
	if reader.Version == writer.Version {
		for _, d := range declared.Unaccepted(writer.Types.State, reader.Types.State) {
			if d.Unreadable() || d.Reason == declared.UnknownField {
				values = append(values, fmt.Sprintf("%s in state version %d", d, writer.Version))
			}
		}
	}
	slices.Sort(values)
	return values
}

// valueLimits describes the values that one attached build may write and another cannot read. They are computed once,
// because the node's health is polled.
func (f *fleet) valueLimits() []string {
	f.compareOnce.Do(func() {
		for _, reader := range f.profiles {
			for _, writer := range f.profiles {
				if values := unreadableValues(reader, writer); values != nil {
					f.compared = append(f.compared, f.describeLimit(reader, writer, joinTruncated(values)))
				}
			}
		}
	})
	return f.compared
}
