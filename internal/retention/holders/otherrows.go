package holders

import (
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/subscription/rowscope"
)

// SinkWarnings implements the field of retention.ErasureOptions.
func (f *Finder) SinkWarnings(topic string) (all []retention.Warning) {
	topics := f.reachedByTombstones(topic)
	subscriptions, _, _ := f.meta.Resources(resource.KindSubscription)
	for _, r := range subscriptions {
		s, err := r.Subscription()
		if err != nil || !slices.ContainsFunc(topics, s.Reads) {
			continue
		}
		if text := rowscope.Warning(r.Name, s, subscriptions); text != "" {
			all = append(all, retention.Warning{Code: retention.WarnOtherRows, Text: text})
		}
	}
	return all
}

// reachedByTombstones returns a topic and the derived topics to which its tombstones propagate.
func (f *Finder) reachedByTombstones(topic string) []string {
	sources, _, _ := f.meta.Resources(resource.KindSource)
	topics := []string{topic}
	for i := 0; i < len(topics); i++ {
		for _, r := range sources {
			s, err := r.Source()
			if err != nil || s.Events == nil || isRekeyed(s) {
				continue
			}
			if s.Events.Reads(topics[i]) && !slices.Contains(topics, s.Topic) {
				topics = append(topics, s.Topic)
			}
		}
	}
	return topics
}
