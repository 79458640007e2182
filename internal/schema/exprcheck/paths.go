package exprcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// lookup combines the reads of one node in all inputs.
type lookup struct {
	// exists is set if some input has the field, and hasAlternative if one has an alternative to it.
	exists, hasAlternative bool
	// mayExist is set if some input can have fields that its type does not declare.
	mayExist bool
	// missed is a read that found nothing, in topics. parents has the types in which it looked.
	missed    read
	topics    []string
	parents   []*declared.Type
	isMessage bool
}

func (l *lookup) add(e *evaluation, r read) {
	in := e.input(r.variable)
	switch {
	case in.typ == nil:
		l.mayExist = l.mayExist || !isSystemEvent(in.name)
	case r.exists():
		l.exists = true
	case r.hasAlternative:
		l.hasAlternative = true
	default:
		isInherited := in.lineage.topic != "" // an earlier definition of the source may have written the field
		l.mayExist = l.mayExist || in.isAssumed || isInherited || r.presence == declared.Unlisted
		l.missed = r
		l.topics = append(l.topics, e.topic.name)
		l.parents = append(l.parents, r.parent.typ)
		l.isMessage = l.isMessage || in.isMessage
	}
}

// checkPaths reports the members that an expression finds in none of its inputs.
func (a *analysis) checkPaths(s *site) {
	lookups := map[*filter.Syntax]*lookup{}
	for _, e := range s.evaluations {
		for _, r := range e.reads {
			if lookups[r.node] == nil {
				lookups[r.node] = &lookup{}
			}
			lookups[r.node].add(e, r)
		}
	}
	for n := range s.syntax.All {
		l := lookups[n]
		if l == nil || l.exists || l.hasAlternative && !l.looksMisspelled() {
			continue
		}
		for _, name := range slices.Compact(l.topics) {
			a.report(s.field, name, l.finding(name))
		}
	}
}

// looksMisspelled reports whether an input that has neither the field nor an alternative has a similar name. Given
// Sold{customer} and Resold{buyer}, has(data.byer) ? data.byer : data.customer is valid, but finds nothing in Resold.
func (l *lookup) looksMisspelled() bool {
	return len(l.parents) > 0 && suggest.DidYouMean(l.missed.name, applicationFields(declared.Union(l.parents...))) != ""
}

func (l *lookup) finding(topicName string) Finding {
	f := Finding{Type: UnknownField, Fails: !l.mayExist && !l.hasAlternative, Remedy: "correct the name, or declare the field"}
	f.Cause = fmt.Sprintf("reads %s, which is not declared in any event that it receives from %s", l.missed.path, topicName)
	if l.missed.variable == "state" {
		f.Cause = fmt.Sprintf("reads %s, which is not declared in the state of %s", l.missed.path, topicName)
	}
	if l.isMessage {
		f.Remedy = "correct the name, or register the current Protobuf messages in a descriptors resource named " + topicName
	}
	f.Remedy += alternatives(l.missed.name, applicationFields(declared.Union(l.parents...)))
	return f
}

// applicationFields returns the names of a type's fields, without those that an SDK adds for itself.
func applicationFields(t *declared.Type) []string {
	return slices.DeleteFunc(t.FieldNames(), func(name string) bool { return strings.HasPrefix(name, "_gesta_") })
}

// maxAlternatives limits the names that a remedy lists.
const maxAlternatives = 12

// alternatives returns the end of a remedy, which suggests the nearest of the known names or lists them.
func alternatives(name string, known []string) string {
	known = slices.Compact(slices.Sorted(slices.Values(known)))
	if nearest := suggest.DidYouMean(name, known); nearest != "" || len(known) == 0 {
		return nearest
	}
	if len(known) > maxAlternatives {
		known = append(known[:maxAlternatives], "…")
	}
	return fmt.Sprintf(" (declared: %.500s)", strings.Join(known, ", "))
}
