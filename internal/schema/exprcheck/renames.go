package exprcheck

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// Counting misses a rename if the same version adds another field that the expression reads: the counts are then equal, or
// a test of schema_version excuses them. This file therefore looks for the replacement of each field that a version loses.

// checkRenames reports the first field that an expression loses from one version to the next, in each family.
func (a *analysis) checkRenames(s *site) {
	for _, f := range s.familiesBy(func(*evaluation) string { return "" }) {
		var worst Finding
		for m, earlier := range f.pairs {
			if !f.follows(m, earlier) {
				continue
			}
			for missed, found := range m.missing(earlier) {
				finding := lostField{s, m, earlier, missed, found}.check()
				finding.IsLoss = finding.Fails && a.isProtected() && f.isLoss(m, earlier)
				if worst.Type == "" || finding.severity() > worst.severity() {
					worst = finding
				}
			}
		}
		isReported := slices.ContainsFunc(a.findings, func(other Finding) bool {
			isSame := other.Type == VersionNotCovered && other.Field == s.field && other.Topic == f[0].declaringTopic()
			return isSame && other.severity() >= worst.severity()
		})
		if worst.Type != "" && !isReported {
			a.report(s.field, f[0].declaringTopic(), worst)
		}
	}
}

// follows reports whether m has the next version after earlier, or is the candidate's type of the same version.
func (f family) follows(m, earlier *member) bool {
	if m.in.version == earlier.in.version {
		return m.in.origin == fromCandidate && len(declared.Unaccepted(m.in.typ, earlier.in.typ)) > 0
	}
	isBetween := func(x *member) bool {
		isAbandoned := x.variable == "state" && x.isSuperseded() && !earlier.isSuperseded()
		return earlier.in.version < x.in.version && x.in.version < m.in.version && !isAbandoned
	}
	return earlier.in.version < m.in.version && !slices.ContainsFunc(f, isBetween)
}

// lostField is a field that an expression has found in one version, and missed in the next.
type lostField struct {
	*site
	later, earlier *member
	missed, found  read
}

// check returns the zero Finding if the expression reads the field's replacement, or if there can be none.
func (l lostField) check() Finding {
	unread := l.unreadFields()
	hasResult := len(l.later.result) > 0
	if l.syntax.Contains(l.handlesAbsence) || l.followsMigration() || hasResult && len(unread) == 0 {
		return Finding{}
	}
	f := notCovered(l.site, l.later, l.earlier, l.missed, l.found)
	substitute := l.substitute()
	if substitute == "" || !hasResult || l.use.role == asClaim {
		return f
	}
	at := slices.IndexFunc(unread, l.resembles)
	if at < 0 {
		return Finding{}
	}
	other := l.siblingPath(unread[at])
	return Finding{
		Type: Unchecked, IsAmbiguous: true,
		Cause:  fmt.Sprintf("%s, and its replacement may be %s instead of %s", f.Cause, other, substitute),
		Remedy: fmt.Sprintf("read both names in one expression, as in 'has(%s) ? %[1]s : NEW_NAME'", l.missed.path),
	}
}

// unreadFields returns the fields that the later version adds next to the lost one, and that the expression ignores.
func (l lostField) unreadFields() []string {
	unread := slices.DeleteFunc(addedFields(l.missed, l.found), func(name string) bool {
		return l.later.finds(l.siblingPath(name))
	})
	for _, name := range l.unlistedNames() {
		if !slices.ContainsFunc(l.later.reads, func(r read) bool { return r.path == l.siblingPath(name) }) {
			unread = append(unread, name)
		}
	}
	return unread
}

func (l lostField) siblingPath(name string) string {
	return string(resource.Expression(l.missed.parent.path).Member(name))
}

// unlistedNames returns the new names that a migration gives the lost field, and that an open schema does not list.
func (l lostField) unlistedNames() (names []string) {
	for _, m := range l.migrations() {
		for _, key := range slices.Sorted(maps.Keys(m.Set)) {
			name, isSibling := strings.CutPrefix("data."+key, l.missed.parent.path+".")
			_, presence := l.missed.parent.typ.Field(name)
			isUnlisted := presence == declared.Unlisted || presence == declared.Dynamic
			if isSibling && isUnlisted && !strings.Contains(name, ".") && l.isRenamedTo("data."+key, m) {
				names = append(names, name)
			}
		}
	}
	return names
}

// migrations returns the steps that convert the earlier version, if the resource no longer receives that unchanged.
func (l lostField) migrations() []*resource.Migration {
	s := l.later.topic.schemas[l.later.in.name]
	if s == nil || !l.earlier.in.isSuperseded || l.missed.variable != "data" {
		return nil
	}
	steps, _ := s.migrationsFrom(l.earlier.in.version)
	return steps
}

// substitute returns a field that the expression reads in both versions, and finds only in the later one, or "".
func (l lostField) substitute() string {
	for _, added := range l.earlier.missing(l.later) {
		return added.path
	}
	return ""
}

// resembles reports whether an added field is declared like the lost one. If there is a migration, it must set the field.
func (l lostField) resembles(name string) bool {
	if slices.Contains(l.unlistedNames(), name) {
		return true
	}
	if s := l.later.topic.schemas[l.later.in.name]; s != nil && l.missed.parent.path == "data" {
		steps, _ := s.migrationsFrom(l.earlier.in.version)
		if len(steps) > 0 && !maySet(steps[0], name) {
			return false
		}
	}
	before, after := l.found.parent.typ.NonNull(), l.missed.parent.typ.NonNull()
	added, _ := after.Field(name)
	isLoosened := isRequired(before, l.found.name) && !isRequired(after, name)
	return term{typ: added}.columnType() == l.found.columnType() && !isLoosened
}

// handlesAbsence reports whether a node chooses between the lost field and a new one, or reads it only in some versions.
func (l lostField) handlesAbsence(n *filter.Syntax) bool {
	if !isCall("?:", "||", "&&")(n) || !l.missed.isWithin(n) {
		return false
	}
	if n.Name == "&&" {
		return n.Contains(isVariable("schema_version"))
	}
	findsNew := slices.ContainsFunc(l.later.reads, func(r read) bool {
		return r.presence >= declared.Dynamic && r.isWithin(n) && !l.earlier.finds(r.path)
	})
	testsPresence := slices.ContainsFunc(slices.Concat(l.later.reads, l.earlier.reads), func(r read) bool {
		return r.presence < declared.Dynamic && r.isWithin(n.Args[0])
	})
	return findsNew && (n.Name == "||" || testsPresence)
}

// followsMigration reports whether a migration renames the lost field, and the expression then reads the new name instead.
// The earlier version may already declare that name.
func (l lostField) followsMigration() bool {
	steps := l.migrations()
	for _, r := range l.later.reads {
		renames := func(m *resource.Migration) bool { return l.isRenamedTo(r.path, m) }
		choosesIt := func(n *filter.Syntax) bool { return l.choosesInstead(r, n) }
		if r.presence != declared.Absent && slices.ContainsFunc(steps, renames) && l.syntax.Contains(choosesIt) {
			return true
		}
	}
	return false
}

// isRenamedTo reports whether a migration computes a field from the lost one, which it drops.
func (l lostField) isRenamedTo(path string, m *resource.Migration) bool {
	value, isSet := m.Set[strings.TrimPrefix(path, "data.")]
	if !isSet || !slices.Contains(m.Drop, strings.TrimPrefix(l.missed.path, "data.")) {
		return false
	}
	syntax, err := filter.ParseSyntax(string(value))
	return err == nil && l.earlier.try(syntax).finds(l.missed.path)
}

// choosesInstead reports whether a node has the form has(LOST) ? … : r, or has(r) ? r : LOST.
func (l lostField) choosesInstead(r read, n *filter.Syntax) bool {
	if !isCall("?:")(n) || n.Args[0].Form != filter.FormHas {
		return false
	}
	if l.missed.node == n.Args[0] {
		return r.isWithin(n.Args[2])
	}
	testsIt := slices.ContainsFunc(l.later.reads, func(test read) bool { return test.node == n.Args[0] && test.path == r.path })
	return testsIt && r.isWithin(n.Args[1]) && l.missed.isWithin(n.Args[2])
}

func (r read) isWithin(n *filter.Syntax) bool {
	return n.Contains(func(inner *filter.Syntax) bool { return inner == r.node })
}

// finds reports whether the evaluation has read a path that exists.
func (e *evaluation) finds(path string) bool {
	return slices.ContainsFunc(e.reads, func(r read) bool { return r.path == path && r.presence >= declared.Dynamic })
}
