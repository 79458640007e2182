package exprcheck

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// Limits on the parts of a sample from which a type is inferred.
const (
	maxSampleDepth   = 8
	maxSampleMembers = 500
)

// Sampler returns recent JSON documents of a topic: its states under the empty name, or else its events by type.
type Sampler func(topic string, ofStates bool) map[string][][]byte

// CheckSamples finds the strings that hold numbers or times in the data of some topics, and that a resource stores, adds
// or orders as text. It applies the ordinary rules to types that it infers. No finding fails.
func CheckSamples(d *resource.Declaration, topics func() []string, sample Sampler) (findings []Finding) {
	c := NewCatalog(map[string]*Sources{})
	untyped := c.analyze(d)
	needsEvents, needsStates := untyped.mayMisuseText("data"), untyped.mayMisuseText("state")
	if !needsEvents && !needsStates {
		return nil
	}
	for _, name := range topics() {
		c.sources[name] = &Sources{}
		t := c.topic(name)
		if needsEvents {
			t.events = inferInputs(sample(name, false))
			t.events = slices.DeleteFunc(t.events, func(in *input) bool { return isSystemEvent(in.name) })
		}
		if needsStates {
			t.states = inferInputs(sample(name, true))
		}
	}
	sampled := c.analyze(d)
	sampled.onlyMisusedText = true
	for _, f := range sampled.check() {
		f.Fails = false
		f.Cause += ", according to the latest data"
		findings = append(findings, f)
	}
	return findings
}

// mayMisuseText reports whether a field of a variable is an operand, or is copied to a column without a type.
func (a *analysis) mayMisuseText(variable string) bool {
	isField := func(t term) bool { return t.variable == variable && t.path != variable }
	for _, s := range a.sites {
		computes := s.syntax.Contains(isCall("+", "-", "*", "/", "<", "<=", ">", ">=", "sum"))
		for _, e := range s.evaluations {
			reads := slices.ContainsFunc(e.reads, func(r read) bool { return isField(r.term) }) || slices.ContainsFunc(e.item, isField)
			if computes && reads || s.use.isUntypedColumn() && slices.ContainsFunc(e.result, isField) {
				return true
			}
		}
	}
	return false
}

func inferInputs(documents map[string][][]byte) (inputs []*input) {
	for _, name := range slices.Sorted(maps.Keys(documents)) {
		var values []filter.Result
		for _, document := range documents[name] {
			values = append(values, filter.JSONResult(document))
		}
		inputs = append(inputs, &input{name: name, typ: infer(values, 0)})
	}
	return inputs
}

// infer returns the type of some values. Their strings have a format only if all that are not empty have the same.
func infer(values []filter.Result, depth int) *declared.Type {
	if depth == maxSampleDepth {
		return nil
	}
	types := []*declared.Type{{}}
	var formats []string
	var items []filter.Result
	members := map[string][]filter.Result{}
	for _, v := range values {
		switch {
		case v.Kind == filter.Text && v.Text == "":
		case v.Kind == filter.Text:
			formats = append(formats, formatOf(v.Text))
		case v.Kind != filter.JSON:
			types = append(types, staticTypes[v.Kind])
		case v.IsObject():
			for name, member := range v.Members() {
				if len(members) < maxSampleMembers || members[name] != nil {
					members[name] = append(members[name], member)
				}
			}
		default:
			for _, item := range v.Members() {
				items = append(items, item)
			}
			items = items[:min(len(items), maxSampleMembers)]
		}
	}
	formats = slices.Compact(formats)
	switch {
	case len(formats) == 1:
		types = append(types, typeOf(declared.String, formats[0]))
	case len(formats) > 1:
		types = append(types, stringType)
	}
	if len(items) > 0 {
		list := &declared.Variant{Class: declared.Array, Items: infer(items, depth+1)}
		types = append(types, &declared.Type{Variants: []*declared.Variant{list}})
	}
	if len(members) > 0 {
		fields := map[string]*declared.Type{}
		for name, all := range members {
			fields[name] = infer(all, depth+1)
		}
		types = append(types, objectOf(fields))
	}
	return declared.Union(types...)
}

func formatOf(text string) string {
	switch {
	case numericText().MatchString(text):
		return declared.Decimal
	case isTime(text):
		return declared.DateTime
	}
	return ""
}

// isTime reports whether a string is in RFC 3339 format, apart from a zone name in brackets.
func isTime(text string) bool {
	text, _, _ = strings.Cut(text, "[")
	_, err := time.Parse(time.RFC3339, text)
	return err == nil
}
