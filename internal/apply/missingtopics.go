package apply

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/resource"
)

// noteMissingInputs warns if a subscription or derived topic names a topic that does not exist. The name may be
// misspelled, in which case no event would ever arrive.
func noteMissingInputs(_ context.Context, p *plan) {
	sources := sync.OnceValue(p.after.tableSources)
	for _, c := range p.changes {
		spec := readerOf(c.Body)
		if spec == nil || c.isUnchanged() {
			continue
		}
		for _, name := range spec.Patterns() {
			expected := func(in *resource.Source) bool { return in.HasPatterns() && in.MayWrite(name) }
			if !strings.Contains(name, "*") && !p.topics()[name] && !slices.ContainsFunc(sources(), expected) {
				c.note(missingTopicNote(name, p.topics()))
			}
		}
	}
}

// missingTopicNote returns the note for a topic that is not among the known ones.
func missingTopicNote(name string, known map[string]bool) string {
	return "topic " + name + " does not exist yet" + suggest.DidYouMean(name, slices.Sorted(maps.Keys(known)))
}

// tableSources returns the sources that capture tables.
func (o overlay) tableSources() (all []*resource.Source) {
	for _, r := range o.resources(resource.KindSource) {
		if in, err := r.Source(); err == nil && in.CapturesTables() {
			all = append(all, in)
		}
	}
	return all
}

// topicsWith returns the set of topics that will exist after the resources are applied.
func topicsWith(log LogReader, all []*resource.Declaration) map[string]bool {
	known := map[string]bool{}
	for name := range log.Topics {
		known[name] = true
	}
	for _, d := range all {
		for _, name := range d.DeclaredTopics() {
			known[name] = true
		}
	}
	return known
}
