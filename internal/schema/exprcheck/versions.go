package exprcheck

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// family lists evaluations that differ only in the version of one event, or of the state, and must therefore agree.
type family []*member

// member is an evaluation in a family.
type member struct {
	*evaluation
	// variable is data or state, and in is its input.
	variable string
	in       *input
	// found is the number of distinct fields that the expression finds in it.
	found int
}

// families groups the evaluations of an expression. The versions of an event are apart if the expression tells them apart.
func (s *site) families() []family {
	return s.familiesBy(func(e *evaluation) string { return e.versionTests(s.syntax) })
}

// familiesBy is like families, but separates the versions of an event for which tests returns different results.
func (s *site) familiesBy(tests func(*evaluation) string) (all []family) {
	type key struct {
		topic                  *topic
		variable, event, tests string
		other                  *input
		lineage                lineage
	}
	indexes := map[key]int{}
	add := func(k key, e *evaluation) {
		in := e.input(k.variable)
		if in.typ == nil || !in.hasVersion {
			return
		}
		if _, exists := indexes[k]; !exists {
			indexes[k] = len(all)
			all = append(all, nil)
		}
		all[indexes[k]] = append(all[indexes[k]], &member{evaluation: e, variable: k.variable, in: in})
	}
	for _, e := range s.evaluations {
		if e.event != nil {
			add(key{e.topic, "data", e.topic.canonical(e.event.name), tests(e), e.state, e.event.lineage}, e)
		}
		if e.state != nil {
			add(key{topic: e.topic, variable: "state", other: e.event}, e)
		}
	}
	return slices.DeleteFunc(all, func(f family) bool { return len(f) == 1 })
}

// versionTests returns the outcomes of an expression's tests of schema_version.
func (e *evaluation) versionTests(root *filter.Syntax) (outcomes string) {
	for n := range root.All {
		if n.Form != filter.FormCall || !slices.ContainsFunc(n.Args, isVariable("schema_version")) {
			continue
		}
		outcome := e.try(n).result.literal()
		if outcome.Kind != filter.Bool { // any two versions may differ
			return fmt.Sprint(e.event.version)
		}
		outcomes += outcome.Text
	}
	return outcomes
}

// pairs yields each member that the resource must work with, together with each other member.
func (f family) pairs(yield func(m, other *member) bool) {
	for _, m := range f {
		for _, other := range f {
			if m != other && !m.isSuperseded() && !yield(m, other) {
				return
			}
		}
	}
}

// countFields sets member.found. A field does not count if the expression only needs it to reach one of its members.
func (f family) countFields() {
	isParent := map[string]bool{}
	isOperand := map[*filter.Syntax]bool{}
	for _, m := range f {
		for _, r := range m.reads {
			isParent[strings.ReplaceAll(r.parent.path, "[]", "")] = true
			isOperand[r.node.Args[0]] = true
		}
	}
	for _, m := range f {
		found := map[string]bool{}
		for _, r := range m.reads {
			isScalar := !r.mayBe(declared.Object) && !r.mayBe(declared.Array)
			usesValue := isScalar && r.node.Form == filter.FormMember && !isOperand[r.node]
			leadsOn := isParent[strings.ReplaceAll(r.path, "[]", "")] && !usesValue
			if r.variable == m.variable && r.presence >= declared.Dynamic && !leadsOn {
				found[r.path] = true
			}
		}
		m.found = len(found)
	}
}

// missing yields the reads in m and in other of each field that only other declares.
func (m *member) missing(other *member) iter.Seq2[read, read] {
	return func(yield func(missed, found read) bool) {
		for _, r := range m.reads {
			if r.variable != m.variable || r.presence >= declared.Dynamic {
				continue
			}
			at := slices.IndexFunc(other.reads, func(o read) bool { return o.node == r.node && o.presence == declared.Listed })
			if at >= 0 && !yield(r, other.reads[at]) {
				return
			}
		}
	}
}

// isProtected reports whether the resource's findings can be losses.
func (a *analysis) isProtected() bool {
	return a.resource.Kind == resource.KindUnique || a.resource.Kind == resource.KindOwnership
}

// checkVersions reports the versions in which an expression finds fewer fields than in another.
func (a *analysis) checkVersions(s *site) {
	for _, f := range s.families() {
		f.countFields()
		var worst Finding
		for m, other := range f.pairs {
			if m.found >= other.found {
				continue
			}
			isLoss := a.isProtected() && f.isLoss(m, other)
			isWorse := !worst.Fails || isLoss && !worst.IsLoss
			if !isWorse || f.isWidened(m, other.found) {
				continue
			}
			for missed, found := range m.missing(other) {
				isAddition := m.in.version < other.in.version && len(addedFields(missed, found)) == 0
				if isAddition && m.in.lineage.isReshaped { // no test of the version could mark it as intended
					continue
				}
				if (lostField{s, m, other, missed, found}).followsMigration() {
					continue
				}
				worst = notCovered(s, m, other, missed, found)
				worst.IsLoss = isLoss
				break
			}
		}
		if worst.Fails {
			a.report(s.field, f[0].declaringTopic(), worst)
		}
	}
}

// isWidened reports whether m's event version also has a type with more optional fields, in which the expression finds
// enough. That does not excuse an old program's candidate, which may have removed the fields permanently.
func (f family) isWidened(m *member, enough int) bool {
	mayRemoveFields := m.in.origin == fromCandidate && !m.candidate().Started
	if m.variable != "data" || mayRemoveFields || len(m.in.unset) > 0 {
		return false
	}
	return slices.ContainsFunc(f, func(wider *member) bool {
		findsEnough := wider.found >= enough && m.lacksFieldOf(wider)
		return findsEnough && wider.in.isSameVersion(m.in) && len(declared.Unaccepted(m.in.typ, wider.in.typ)) == 0
	})
}

// lacksFieldOf reports whether m misses a field that other lists. An open object accepts any field, but lists none.
func (m *member) lacksFieldOf(other *member) bool {
	for range m.missing(other) {
		return true
	}
	return false
}

// isLoss reports whether m is the candidate's successor of a running build's type.
func (f family) isLoss(m, other *member) bool {
	if m.in.origin != fromCandidate || other.in.origin != fromRunning {
		return false
	}
	isBetween := func(x *member) bool {
		return x.in.origin == fromRunning && other.in.version < x.in.version && x.in.version <= m.in.version
	}
	return m.variable == "state" || other.in.version <= m.in.version && !slices.ContainsFunc(f, isBetween)
}

// notCovered returns the finding for a field that m lacks.
func notCovered(s *site, m, richer *member, missed, found read) Finding {
	return Finding{
		Type: VersionNotCovered, Fails: true, Remedy: coverageRemedy(s, m, richer, missed, found),
		Cause: fmt.Sprintf("reads %s, which %s has and %s lacks", found.path, richer.in.describe(m.in), m.in.describe(richer.in)),
	}
}

// addedFields returns the names that an object has only in the version in which a read has missed its field.
func addedFields(missed, found read) []string {
	return slices.DeleteFunc(applicationFields(missed.parent.typ), func(name string) bool {
		_, presence := found.parent.typ.Field(name)
		return presence == declared.Listed
	})
}

// coverageRemedy explains how an expression can cover the version in which it has missed a field.
func coverageRemedy(s *site, m, richer *member, missed, found read) string {
	if slices.Contains(m.in.unset, missed.name) {
		return "set " + missed.name + " in the schema's migration"
	}
	other := "OTHER_NAME"
	candidates := addedFields(missed, found)
	if len(candidates) == 1 {
		other = candidates[0]
	}
	both := fmt.Sprintf("'has(%s) ? %[1]s : %s'", missed.path, resource.Expression(missed.parent.path).Member(other))
	if s.use.role == asOwners && len(candidates) <= 1 { // otherwise a list is ambiguous
		both = fmt.Sprintf("[%s, %s]", missed.path, resource.Expression(missed.parent.path).Member(other))
	}
	remedy := "if the field was renamed, read both names, as in " + both
	if m.variable == "state" {
		return remedy + "; otherwise use two deployments: add a field before reading it, and stop reading it before removing it"
	}
	if m.in.isSameVersion(richer.in) || m.in.lineage.isReshaped { // no test can distinguish them
		return remedy + "; otherwise keep the field, or stop reading it"
	}
	return fmt.Sprintf("%s; if the difference is intended, test the version, as in schema_version == %d ? null : %s (quoted in YAML)",
		remedy, m.in.version, missed.path)
}

// checkPin reports a resource that is pinned to a state version which the candidate replaces.
func (a *analysis) checkPin(t *topic, pin *uint32) {
	isStartedView := a.resource.Kind == resource.KindView && resource.IsStartedView(a.resource.Name)
	if pin == nil || t.Candidate == nil || *pin == t.Candidate.Kind.StateVersion || isStartedView {
		return
	}
	isRunning := slices.ContainsFunc(t.Running, func(b declared.Build) bool { return b.Kind.StateVersion == *pin })
	if !isRunning && !t.Candidate.Started { // an old program applies the views of its next build in advance
		return
	}
	remedy := "remove state_version, and make the expressions read both versions"
	if a.resource.Kind == resource.KindView {
		remedy = "delete the view once no program queries it, or remove state_version"
	}
	a.report("state_version", t.name, Finding{
		Type: StateVersionReplaced, Fails: true, Remedy: remedy,
		Cause: fmt.Sprintf("is %d, but this build of %s has state version %d, so the %s stalls without another build",
			*pin, t.name, t.Candidate.Kind.StateVersion, a.resource.Kind),
	})
}
