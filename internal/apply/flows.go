package apply

import (
	"cmp"
	"context"
	"slices"
	"strings"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/resource"
)

// Flows implements the Flows service.
type Flows struct {
	gestav1.UnimplementedFlowsServer
	store  Store
	topics func() []string
}

// NewFlows returns a Flows server. topics returns the sorted names of all topics.
func NewFlows(store Store, topics func() []string) *Flows {
	return &Flows{store: store, topics: topics}
}

// ListFlows returns the sources and subscriptions with their topics. It does not refresh the store, so that it also
// works without a quorum.
func (s *Flows) ListFlows(context.Context, *gestav1.ListFlowsRequest) (*gestav1.ListFlowsResponse, error) {
	all, _, _ := s.store.Resources("")
	list := flowsOf(all)
	topics := s.topics()
	for _, f := range slices.Concat(list.Sources, list.Subscriptions) {
		f.Inputs, f.Outputs = matchingTopics(topics, f.InputPatterns), matchingTopics(topics, f.OutputPatterns)
	}
	return list, nil
}

// flowsOf returns the flows among the resources, with patterns but without topics.
func flowsOf(all []resource.Resource) *gestav1.ListFlowsResponse {
	list, topics := &gestav1.ListFlowsResponse{}, resource.WorkerTopics(all)
	for i := range all {
		r := &all[i]
		f := &gestav1.Flow{Name: r.Name, Paused: r.Paused}
		switch r.Kind {
		case resource.KindSubscription:
			if s, err := r.Subscription(); err == nil { // an error means that a newer version wrote it
				f.Type, f.InputPatterns = "consumers", s.Patterns()
				if s.To != nil {
					f.Type, f.OutputPatterns = cmp.Or(s.To.Kind(), f.Type), targetKinds(s.To)
				}
			}
			list.Subscriptions = append(list.Subscriptions, f)
		case resource.KindSource:
			if s, err := r.Source(); err == nil {
				f.Type, f.OutputPatterns = s.Kind(), topics[authz.SourceTarget+r.Name]
				if s.Events != nil {
					f.InputPatterns = s.Events.Patterns()
				}
			}
			list.Sources = append(list.Sources, f)
		case resource.KindTopic:
			if t, err := r.Topic(); err == nil && t.Kafka != nil {
				f.Type, f.OutputPatterns = "kafka_backed", []string{r.Name}
				list.Sources = append(list.Sources, f)
			}
		}
	}
	byName := func(a, b *gestav1.Flow) int { return strings.Compare(a.Name, b.Name) }
	slices.SortStableFunc(list.Sources, byName)
	slices.SortStableFunc(list.Subscriptions, byName)
	return list
}

// targetKinds returns a pattern for the entity kinds to which a sink sends commands, or nil if it sends none. An
// expression in the kind's template becomes an asterisk.
func targetKinds(to *resource.To) []string {
	if to.Entity == nil {
		return nil
	}
	parts, _ := resource.Template(to.Entity.Kind).Parts() // validated when the subscription was applied
	pattern := ""
	for _, p := range parts {
		if pattern += p.Text; p.Expression != "" {
			pattern += "*"
		}
	}
	return []string{pattern}
}

// matchingTopics returns the topics that match any of the patterns. Both topics and the result are sorted.
func matchingTopics(topics, patterns []string) (found []string) {
	for _, pattern := range patterns {
		prefix, _, _ := strings.Cut(pattern, "*")
		for i, _ := slices.BinarySearch(topics, prefix); i < len(topics) && strings.HasPrefix(topics[i], prefix); i++ {
			if authz.Matches(pattern, topics[i]) {
				found = append(found, topics[i])
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}
