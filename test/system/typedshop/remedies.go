package typedshop

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Finding is a finding in the JSON report of a rehearsal.
type Finding struct {
	Kind, Type, Subject, Remedy, Waiver string
	Fails                               bool
}

// advice is what a developer reads in a finding.
type advice struct {
	candidate, running *Build
	// words has the groups of the remedy's pattern.
	words []string
	// The things that the finding names. Each may be nil.
	kind, runningKind *Kind
	resource          *Resource
	column            *Column
}

func (a *advice) number(group int) int {
	n, _ := strconv.Atoi(a.words[group]) // the pattern has matched digits
	return n
}

// remedy is the edit that follows from the wording of a finding. It never depends on the changes that the seed has made.
type remedy struct {
	pattern string
	follow  func(*advice)
}

var kindRemedies = []remedy{
	{`set the state version to (\d+)`, func(a *advice) { a.kind.StateVersion = uint32(a.number(1)) }},
	{`increase the state version`, func(a *advice) {
		a.kind.StateVersion = max(a.kind.StateVersion, a.runningKind.StateVersion+1)
	}},
	{`restore version (\d+), and declare the new type as version (\d+) of (\w+)`, func(a *advice) {
		restored, name := a.number(1), a.words[3]
		e := a.kind.Events[name]
		e.Versions = append(e.Versions, e.Versions[restored])
		e.Versions[restored] = clone(a.runningKind.Events[name].Versions[restored])
		e.Emitted = a.number(2)
	}},
	{`cannot read (\w+) version \d+, .*; keep declaring it`, func(a *advice) {
		a.kind.Events[a.words[1]] = clone(a.runningKind.Events[a.words[1]])
	}},
}

var resourceRemedies = []remedy{
	{`remove state_version`, func(a *advice) { delete(a.resource.Options, "state_version") }},
	{`correct the name`, func(a *advice) { a.resource.readFieldsOf(a.candidate) }},
	{`read both names`, func(a *advice) {
		if a.resource.Kind == View {
			a.resource.readFieldsOf(a.candidate)
		} else {
			a.resource.readFieldsOf(a.running, a.candidate)
		}
	}},
}

var columnRemedies = []remedy{
	{`test the version, as in (schema_version == (\d+) \? null : )`, func(a *advice) {
		version := a.kind.Events[a.resource.Event].Versions[a.number(2)]
		if version.Field(a.column.Operands[0].Fact) == nil {
			a.column.Guard = a.words[1]
		}
	}},
	{`write (double|timestamp)\(|correct the value`, func(a *advice) { a.column.Naive = false }},
	{`change the column's type|needs a type`, func(a *advice) { a.column.Type = Text }},
	{`convert it to one type with .*string\(\)`, func(a *advice) { a.column.Formula = "as-text" }},
}

var (
	resourcePattern = regexp.MustCompile(`\b(?:view|subscription|unique|ownership) ([\w-]+)`)
	columnPattern   = regexp.MustCompile(`columns\.(\w+)`)
)

// Follow makes the edits that the findings of the build's rehearsal ask for.
func (b *Build) Follow(findings []Finding, running *Build) {
	for _, f := range findings {
		for line := range strings.Lines(f.Subject + "; " + f.Remedy) { // a refusal has a line for each problem
			a := &advice{candidate: b, running: running, kind: b.Kinds[f.Kind], runningKind: running.Kinds[f.Kind]}
			a.read(line)
		}
	}
}

func (a *advice) read(text string) {
	if a.kind != nil {
		a.follow(kindRemedies, text)
	}
	a.resource = a.candidate.resource(firstGroup(resourcePattern, text))
	if a.resource == nil {
		return
	}
	a.follow(resourceRemedies, text)
	a.column = a.resource.column(firstGroup(columnPattern, text))
	if a.column != nil {
		a.follow(columnRemedies, text)
	}
}

func (a *advice) follow(remedies []remedy, text string) {
	for _, r := range remedies {
		a.words = regexp.MustCompile(r.pattern).FindStringSubmatch(text)
		if a.words != nil {
			r.follow(a)
		}
	}
}

func firstGroup(pattern *regexp.Regexp, text string) string {
	if match := pattern.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}

// column returns the named column or the value of a constraint. It returns nil if there is none.
func (r *Resource) column(name string) *Column {
	for _, c := range r.Columns {
		if c.Name == name || r.Kind == Unique {
			return c
		}
	}
	return nil
}

// readFieldsOf makes the resource read each fact under the names that it has in some builds. It removes the columns whose
// facts are gone.
func (r *Resource) readFieldsOf(builds ...*Build) {
	for _, c := range r.Columns {
		for _, o := range c.Operands {
			o.Names = nil
			for _, b := range builds {
				for _, f := range b.inputs(r, o.Fact) {
					o.Names = append(o.Names, f.Name)
				}
			}
			slices.Sort(o.Names)
			o.Names = slices.Compact(o.Names)
		}
	}
	r.Columns = slices.DeleteFunc(r.Columns, func(c *Column) bool { return c.Operands[0].Names == nil })
}
