package exprcheck

import (
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// mentionedEvents returns the event types that the resource names, each with a field that does.
func (a *analysis) mentionedEvents() map[string]string {
	mentions := map[string]string{}
	add := func(field string, names []string) {
		for _, name := range names {
			mentions[name] = field
		}
	}
	for _, s := range a.sites {
		s.addComparedEvents(mentions)
	}
	switch body := a.resource.Body.(type) {
	case *resource.View:
		add("types", body.Types)
		for i, r := range body.Rules {
			add(fmt.Sprintf("rules[%d].types", i), r.Types)
		}
	case *resource.Source:
		add("events.types", body.Events.Types)
	case *resource.Subscription:
		if table := body.To.TableMapping(); table != nil {
			add("to."+body.To.Kind()+".statements", slices.Collect(maps.Keys(table.Statements)))
			delete(mentions, anyType)
		}
		add("types", body.Types)
	}
	return mentions
}

// addComparedEvents adds the strings that the expression compares with the event's type to mentions.
func (s *site) addComparedEvents(mentions map[string]string) {
	if s.syntax.Contains(func(n *filter.Syntax) bool { return n.Form == filter.FormLoop && n.Name == "type" }) {
		return
	}
	for n := range s.syntax.All {
		if !isEquality(n) || !slices.ContainsFunc(n.Args, isVariable("type")) {
			continue
		}
		for _, literal := range slices.Concat(literalsOf(n.Args[0]), literalsOf(n.Args[1])) {
			if literal.Kind == filter.Text && literal.Text != "" {
				mentions[literal.Text] = s.field
			}
		}
	}
}

// checkEventNames reports the mentioned event types that none of the topics can have.
func (a *analysis) checkEventNames(topics []*topic, mentions map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(mentions)) {
		mayHave := func(t *topic) bool { return t.unlisted != nil || t.lists(name) }
		if isSystemEvent(name) || slices.ContainsFunc(topics, mayHave) {
			continue
		}
		for _, t := range topics {
			var known []string
			for _, in := range t.events {
				known = append(known, in.name)
			}
			a.report(mentions[name], t.name, Finding{
				Type: UnknownEvent, Fails: true,
				Cause:  fmt.Sprintf("names the event type %.100s, which topic %s does not declare", name, t.name),
				Remedy: "correct the name, or declare the event" + alternatives(name, known),
			})
		}
	}
}

// checkNewEvents reports the event types that a started candidate introduces, and in which an ownership's entry finds no
// owner. That is correct only if another event of each stream names the owner.
func (a *analysis) checkNewEvents(s *site) {
	if s == nil {
		return
	}
	isDeployed := func(e *evaluation) bool { return e.event.origin == fromRunning || e.event.origin == fromRecord }
	if !slices.ContainsFunc(s.evaluations, isDeployed) {
		return
	}
	isCovered := map[string]bool{}
	for _, e := range s.evaluations {
		isCovered[e.event.name] = isCovered[e.event.name] || isDeployed(e) || len(e.result.elements()) > 0
	}
	for _, e := range s.evaluations {
		if e.event.origin == fromCandidate && e.candidate().Started && !isCovered[e.event.name] {
			a.report(s.field, e.declaringTopic(), Finding{
				Type: Ignored, IsAmbiguous: true, Cause: "finds no owner in the new event " + e.event.name,
				Remedy: "if it can be the only event of a stream that names its owner, add that field to the owners",
			})
		}
	}
}

// Ignores reports whether a resource that reads a topic skips all events of one type, because it selects others.
func Ignores(d *resource.Declaration, topicName, eventType string) bool {
	t := &topic{name: topicName}
	probe := &delivery{analysis: newAnalysis(nil, d), topic: t, event: &input{name: eventType}, item: unknown}
	passes := func(types []string, where string) bool {
		return t.selects(types, eventType) && probe.mayPass(where)
	}
	switch body := d.Body.(type) {
	case *resource.View:
		for i, r := range body.Rules {
			if passes(r.Types, fmt.Sprintf("rules[%d].where", i)) {
				return false
			}
		}
		return len(body.Rules) > 0 || !passes(body.Types, "where")
	case *resource.Source:
		return !passes(body.Events.Types, "events.where")
	case *resource.Subscription:
		table := body.To.TableMapping()
		isCustom := table != nil && len(table.Statements) > 0
		lacksStatement := isCustom && table.Statements[eventType] == nil && table.Statements[anyType] == nil
		return lacksStatement || !passes(body.Types, "where")
	}
	return false
}
