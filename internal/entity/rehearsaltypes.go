package entity

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// This file compares the declared types of a rehearsed build with those of the attached builds. A difference fails the
// rehearsal of a started candidate. For any other, it is a note, except in compareStates.

// typeComparison collects the findings for a candidate.
type typeComparison struct {
	candidate  *profile
	migrations func() Migrations
	refold     bool
	// stored lists the event versions that handlers have written. It is set only for a started candidate.
	stored   []eventVersion
	findings []*gestav1.BuildFinding
}

// compareWith compares the candidate with all attached builds.
func (c *typeComparison) compareWith(f *fleet) {
	gaps := typeGaps(c.candidate.Types)
	for _, gap := range gaps {
		c.addUnchecked(gap)
	}
	for _, p := range f.profiles {
		name := "the running " + f.describe(p.ID)
		c.compareStates(p, name)
		c.compareEvents(p, name)
		c.compareCommands(p, name)
		for _, gap := range typeGaps(p.Types) {
			if _, isShared := slices.BinarySearch(gaps, gap); !isShared {
				c.addUnchecked("in " + name + ", " + gap)
			}
		}
	}
}

// sortedFindings returns the distinct findings.
func (c *typeComparison) sortedFindings() []*gestav1.BuildFinding {
	compare := func(a, b *gestav1.BuildFinding) int {
		return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Subject, b.Subject))
	}
	sorted := slices.SortedFunc(slices.Values(c.findings), compare)
	return slices.CompactFunc(sorted, func(a, b *gestav1.BuildFinding) bool { return compare(a, b) == 0 })
}

func (c *typeComparison) add(typ, subject, remedy string) *gestav1.BuildFinding {
	f := &gestav1.BuildFinding{Type: typ, Kind: c.candidate.Kind, Subject: subject, Remedy: remedy}
	c.findings = append(c.findings, f)
	return f
}

func (c *typeComparison) addUnchecked(subject string) { c.add(evolution.FindingUnchecked, subject, "") }

// addWaivable adds a finding about the named event or command, which --allow-change waives once the remedy is followed.
func (c *typeComparison) addWaivable(typ, name, subject, remedy string) {
	f := c.add(typ, subject, remedy)
	if c.candidate.Started {
		f.Fails = true
		f.Waiver = c.candidate.Kind + "." + name
	}
}

// certain returns the established differences, and reports an abandoned comparison as unchecked.
func (c *typeComparison) certain(what string, all []declared.Difference) []declared.Difference {
	certain := evolution.Select(all, evolution.IsCertain)
	if len(certain) < len(all) {
		c.addUnchecked(what + " is too complex to compare")
	}
	return certain
}

// sharesSnapshots reports whether the candidate and a running build load each other's snapshots unconverted.
func (c *typeComparison) sharesSnapshots(running *profile) bool {
	return running.Version == c.candidate.Version && !c.refold
}

// compareStates reports a state that changes without a new version. It fails if fields change, because one build would
// lose them in the snapshots of the other.
func (c *typeComparison) compareStates(running *profile, name string) {
	if !c.sharesSnapshots(running) {
		return
	}
	changes := c.certain("the state", declared.Changes(running.declaredKind().State, c.candidate.declaredKind().State))
	if changes == nil || c.candidate.Started { // evolution.Admit reports it, with a version that is free
		return
	}
	subject := fmt.Sprintf("%s has state version %d too, but the candidate's state %s",
		name, running.Version, evolution.Summarize(changes, declared.Difference.Change))
	f := c.add(evolution.FindingStateType, subject, "increase the state version")
	f.Fails = changesFields(changes)
}

// changesFields reports whether a field is added, removed, renamed or retyped, and not merely widened or narrowed.
// A new name for a Protobuf number does not count, because it changes no snapshot.
func changesFields(changes []declared.Difference) bool {
	return slices.ContainsFunc(changes, func(d declared.Difference) bool {
		isReverse := func(o declared.Difference) bool {
			return o.Path == d.Path && o.Reason == d.Reason && o.Added != d.Added
		}
		return d.Reason == declared.UnknownField || d.Reason == declared.OtherType && slices.ContainsFunc(changes, isReverse)
	})
}

// compareEvents reports what either build may write and the other cannot read.
func (c *typeComparison) compareEvents(running *profile, name string) {
	for event, what := range c.unreadableEvents(c.candidate, running, "the candidate") {
		subject := fmt.Sprintf("the candidate cannot read %s, which %s may write", what, name)
		c.addWaivable(evolution.FindingOldEvent, event.typ, subject, "keep declaring it, or check that it is not emitted")
	}
	if !c.candidate.Started {
		return // the rollback limits and the ignored fields describe the rest
	}
	for event, what := range c.unreadableEvents(running, c.candidate, name) {
		remedy := "postpone emitting it to the next deployment"
		if slices.Contains(running.unreadable(c.stored, c.migrations), event) {
			remedy = "it is already stored, so accept that a rollback is limited"
		}
		c.addWaivable(evolution.FindingNewEvent, event.typ, name+" cannot read "+what, remedy)
	}
	if c.sharesSnapshots(running) {
		c.checkIgnored(c.candidate, running, "the candidate")
		c.checkIgnored(running, c.candidate, name)
	}
}

// unreadableEvents yields each event version that writer may write and reader cannot read, with a description.
func (c *typeComparison) unreadableEvents(reader, writer *profile, readerName string) iter.Seq2[eventVersion, string] {
	conf := KindConfig{Name: reader.Kind, Events: reader.Events, Ignored: reader.Ignored, migrations: c.migrations}
	return func(yield func(eventVersion, string) bool) {
		for _, v := range writer.eventVersions() {
			what := formatVersions([]eventVersion{v})
			switch {
			case !conf.canLoad([]byte(v.typ), v.version):
			case !conf.accepts([]byte(v.typ), v.version):
				c.addUnchecked(readerName + " reads " + what + " through a migration")
				continue
			default:
				all := declared.Unaccepted(writer.declaredKind().Events[v.typ][v.version], reader.declaredKind().Events[v.typ][v.version])
				values := evolution.Select(c.certain(what, all), c.candidate.isMisread)
				if values == nil {
					continue
				}
				what = evolution.Summarize(values, declared.Difference.String) + " in " + what
			}
			if !yield(v, what) {
				return
			}
		}
	}
}

// checkIgnored reports the events and fields that writer may fold into a shared snapshot, and that reader skips.
func (c *typeComparison) checkIgnored(reader, writer *profile, readerName string) {
	var ignored []string
	if !reader.Types.IsTyped() || !writer.Types.IsTyped() { // otherwise evolution.Admit compares the fields
		ignored = ignoredEventFields(reader, writer)
	}
	conf := KindConfig{Events: reader.Events, Ignored: reader.Ignored}
	for _, v := range writer.eventVersions() {
		if conf.ignores([]byte(v.typ), v.version) {
			ignored = append(ignored, formatVersions([]eventVersion{v}))
		}
	}
	for _, what := range ignored {
		subject := fmt.Sprintf("only %s ignores %s, but both builds have state version %d", readerName, what, reader.Version)
		f := c.add(evolution.FindingStateType, subject, "increase the state version")
		f.Fails = true
	}
}

// compareCommands reports what a running build accepts and the candidate does not. Unless the candidate is started,
// removed commands and fields are left to the CLI and to CheckBuildResponse.RemovedFields.
func (c *typeComparison) compareCommands(running *profile, name string) {
	for command := range running.Commands {
		if lost := c.narrowing(running, command); lost != "" {
			subject := fmt.Sprintf("%s, which %s accepts", lost, name)
			c.addWaivable(evolution.FindingRemoved, command, subject, "keep accepting it, or check that no caller still sends it")
		}
	}
}

// narrowing describes what the candidate does not accept of a running build's command, or returns "".
func (c *typeComparison) narrowing(running *profile, command string) string {
	what := "command " + command
	before, after := running.declaredKind().Commands[command], c.candidate.declaredKind().Commands[command]
	lost := c.certain(what, declared.Unaccepted(before, after))
	if !c.candidate.Started {
		lost = evolution.Select(lost, declared.Difference.Unreadable)
	}
	fieldsBefore, fieldsAfter := running.Commands[command], c.candidate.Commands[command]
	switch {
	case lost != nil:
		return evolution.Summarize(lost, declared.Difference.String) + " in " + what
	case !c.candidate.Started:
	case !c.candidate.supports(command):
		return what
	case before == nil && fieldsBefore != nil && fieldsAfter != nil: // an SDK of release 0.5 declares only the names
		if paths := fieldsAfter.Lacks(fieldsBefore); paths != nil {
			return "the field " + joinTruncated(paths) + " in " + what
		}
	}
	return ""
}

// checkResources adds the findings about the stored resources. For a started candidate, Builds.CheckStart checks their
// expressions, so it only lists those that ignore a new event.
func (c *typeComparison) checkResources(f *fleet, resources ResourceChecker) {
	if resources == nil {
		return
	}
	if !c.candidate.Started {
		c.findings = append(c.findings, resources.CheckExpressions(c.candidate.Types)...)
		return
	}
	for event := range c.candidate.Events {
		lacksEvent := func(p *profile) bool { return p.Events != nil && p.Events[event].Versions == nil }
		if !slices.ContainsFunc(f.profiles, lacksEvent) {
			continue
		}
		for _, name := range resources.ResourcesIgnoring(c.candidate.Kind, event) {
			subject := fmt.Sprintf("%s, as it is deployed, ignores the new event %s", name, event)
			c.add(evolution.FindingIgnored, subject, "if it needs the event, update it before the event is emitted")
		}
	}
}

// addPending reports that pending timers or actions send something that the candidate does not accept.
func (c *typeComparison) addPending(command, what string) {
	const remedy = "keep accepting it until they have ended, or accept that they are parked"
	c.addWaivable(evolution.FindingPending, command, "timers or actions send "+what, remedy)
}

// typeGaps returns sorted descriptions of the parts of a build's types that cannot be compared.
func typeGaps(k *declared.Kind) (gaps []string) {
	if !k.IsTyped() {
		return []string{"no types are declared"}
	}
	if k.Commands == nil {
		gaps = append(gaps, "no commands are declared")
	}
	if k.Events == nil {
		gaps = append(gaps, "no events are declared")
	}
	gaps = append(gaps, describeGaps("the state", k.State)...)
	for name, t := range k.Commands {
		gaps = append(gaps, describeGaps("command "+name, t)...)
	}
	for name, versions := range k.Events {
		for version, t := range versions {
			gaps = append(gaps, describeGaps(formatVersions([]eventVersion{{name, version}}), t)...)
		}
	}
	slices.Sort(gaps)
	return gaps
}

// describeGaps describes the opaque and the refined parts of a type.
func describeGaps(what string, t *declared.Type) (gaps []string) {
	paths := map[string][]string{}
	for _, u := range t.Unchecked() {
		problem := " has an opaque type"
		if u.Refined {
			problem = " has custom validation"
		}
		if u.Path == "" {
			gaps = append(gaps, what+problem)
		} else {
			paths[problem] = append(paths[problem], u.Path)
		}
	}
	for _, problem := range slices.Sorted(maps.Keys(paths)) {
		gaps = append(gaps, what+problem+" in "+joinTruncated(paths[problem]))
	}
	return gaps
}
