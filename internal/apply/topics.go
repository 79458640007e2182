package apply

import (
	"maps"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/resource"
)

// noteTopics warns if a subscription or derived topic names a topic that does not exist. The name may be misspelled, in
// which case no event would ever arrive. It also warns about a mirror whose topics no source writes to.
func (s *Server) noteTopics(all []*resource.Declaration, effects []resource.Effect, resp []*gestav1.ResourceEffect) {
	var known map[string]bool
	var sources []*resource.Source
	for i, d := range all {
		spec := readerOf(d.Body)
		if spec == nil || effects[i].Action == resource.Unchanged {
			continue
		}
		if known == nil {
			known, sources = s.topicsWith(all), s.tableSourcesAfter(effects)
		}
		if out, is := d.Body.(*resource.Subscription); is && out.IsMirror() && !slices.ContainsFunc(sources, out.MayRead) {
			resp[i].Notes = append(resp[i].Notes, "warning: no PostgreSQL or MySQL source captures tables into "+
				strings.Join(spec.Patterns(), ", ")+"; a mirror copies only such tables")
		}
		if out, is := d.Body.(*resource.Subscription); is && out.IsMirror() && effects[i].Old == nil {
			resp[i].Notes = append(resp[i].Notes, s.expiryNotes(out)...)
		}
		for _, name := range spec.Patterns() {
			expected := func(in *resource.Source) bool { return in.HasPatterns() && in.MayWrite(name) }
			if !strings.Contains(name, "*") && !known[name] && !slices.ContainsFunc(sources, expected) {
				resp[i].Notes = append(resp[i].Notes, missingTopicNote(name, known))
			}
		}
	}
}

// expiryNotes warns if a new mirror reads a topic whose old events may have expired.
func (s *Server) expiryNotes(mirror *resource.Subscription) []string {
	topics, _, _ := s.store.Resources(resource.KindTopic)
	for _, r := range topics {
		if t, err := r.Topic(); err == nil && t.Keep != nil && t.Keep.Limited() && mirror.Reads(r.Name) {
			return []string{"warning: the retention policy of topic " + r.Name + " deletes old events, so the copy may lack " +
				"rows or large values until you run `gesta sources resync`"}
		}
	}
	return nil
}

// missingTopicNote returns the note for a topic that is not among the known ones.
func missingTopicNote(name string, known map[string]bool) string {
	return "topic " + name + " does not exist yet" + suggest.DidYouMean(name, slices.Sorted(maps.Keys(known)))
}

// tableSourcesAfter returns the sources that will capture tables after the resources are applied.
func (s *Server) tableSourcesAfter(effects []resource.Effect) (all []*resource.Source) {
	for _, r := range s.resourcesAfter(resource.KindSource, effects) {
		if in, err := r.Source(); err == nil && in.CapturesTables() {
			all = append(all, in)
		}
	}
	return all
}

// topicsWith returns the set of topics that will exist after the resources are applied.
func (s *Server) topicsWith(all []*resource.Declaration) map[string]bool {
	known := map[string]bool{}
	for name := range s.log.Topics {
		known[name] = true
	}
	for _, d := range all {
		switch body := d.Body.(type) {
		case *resource.Topic:
			known[d.Name] = true
		case *resource.Source:
			for _, name := range body.Topics() {
				known[name] = true
			}
		}
	}
	return known
}
