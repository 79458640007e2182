package exprcheck

import (
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// maxInherited limits the inputs of a derived topic, which could otherwise multiply with each level of sources.
const maxInherited = 1000

// lineage describes how an event reaches a derived topic. It is zero for other inputs.
type lineage struct {
	// topic and event identify the declared event, and via lists the sources that it has passed.
	topic, event, via string
	// isReshaped is set if a source has replaced the payload, which resets schema_version to 0.
	isReshaped bool
}

// declaringTopic returns the topic that declares the types of the delivery.
func (d *delivery) declaringTopic() string {
	if d.event != nil && d.event.lineage.topic != "" {
		return d.event.lineage.topic
	}
	return d.topic.name
}

// candidate returns the build that declares an input whose origin is fromCandidate.
func (d *delivery) candidate() *declared.Build {
	return d.catalog.sources[d.declaringTopic()].Candidate
}

// inherit adds the events that sources copy to a topic, unless the topic declares them itself. It remains open to unlisted
// events, which earlier definitions of the sources may have written.
func (c *Catalog) inherit(t *topic) {
	if t.unlisted == nil || t.messages != nil {
		return
	}
	for _, source := range t.Derivations {
		spec := source.Body.(*resource.Source).Events
		for _, from := range c.topicsOf(source, spec.Patterns()) {
			t.uncheckedFrom = append(t.uncheckedFrom, from.uncheckedFrom...)
		}
		for _, out := range newAnalysis(c, source).readDerivedTopic(spec) {
			switch {
			case t.schemas[out.name] != nil:
			case out.name != "" && !out.typ.IsOpaque() && len(t.events) < maxInherited:
				t.events = append(t.events, out)
			case out.origin == fromCandidate && c.sources[out.lineage.topic].Candidate.Started:
				t.uncheckedFrom = append(t.uncheckedFrom, out.lineage.topic)
			}
		}
	}
	slices.Sort(t.uncheckedFrom)
	t.uncheckedFrom = slices.Compact(t.uncheckedFrom)
}

// derivedEvent returns the event that a source writes. It has no name or no type if an expression computes that.
func (d *delivery) derivedEvent(s *resource.EventsSource) *input {
	out := *d.event
	if out.lineage.topic == "" {
		out.lineage = lineage{topic: d.topic.name, event: d.topic.canonical(out.name)}
	}
	out.lineage.via += "/" + d.resource.Name
	if _, isComputed := d.evaluate("events.type", use{}); isComputed {
		out.name = ""
	} else if s.Type != "" {
		out.name = s.Type
	}
	payload, hasData := d.evaluate("events.data", use{})
	if !hasData {
		payload = d.item
	}
	isComputed := len(payload) == 0 || slices.ContainsFunc(payload, func(t term) bool { return t.path == "" })
	switch {
	case !hasData && s.Split == "":
		if out.typ.IsMessage() || out.isMessage { // expressions need the derived topic's own descriptors
			out.typ = nil
		}
	case isComputed || out.typ.IsMessage():
		out.typ = nil
	default:
		out.typ, out.unset, out.dropped = payload.typ(), nil, nil
		out.lineage.isReshaped = true
	}
	return &out
}

// checkComputedEvents reports an expression that reads what a source computes from the events of a started candidate.
func (a *analysis) checkComputedEvents(s *site) {
	for _, e := range s.evaluations {
		if e.event == nil || e.event.typ != nil || len(e.reads) == 0 {
			continue
		}
		for _, name := range e.topic.uncheckedFrom {
			a.report("data", name, Finding{
				Type: Unchecked, Cause: "comes from topic " + e.topic.name + ", whose events a source computes",
				Remedy: "to check it, declare schemas for that topic, and select their events with types",
			})
		}
	}
}

// CheckAgainst returns the findings of a resource that concern one topic, which it may read through derived topics.
func (c *Catalog) CheckAgainst(d *resource.Declaration, topic string) []Finding {
	mayReceive := Reads(d, topic)
	for name, s := range c.sources {
		mayReceive = mayReceive || len(s.Derivations) > 0 && Reads(d, name)
	}
	if !mayReceive {
		return nil
	}
	return slices.DeleteFunc(c.Check(d), func(f Finding) bool { return f.Topic != topic })
}
