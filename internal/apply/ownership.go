package apply

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkOwnerships refuses an ownership of a topic that cannot be erased, and warns about entries that may miss streams.
func (s *Server) checkOwnerships(
	ctx context.Context, all []*resource.Declaration, effects []resource.Effect, resp []*gestav1.ResourceEffect,
) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	var problems resource.Problems
	for i, d := range all {
		o, is := d.Body.(*resource.Ownership)
		if !is || effects[i].Action == resource.Unchanged {
			continue
		}
		known := s.topicsWith(all)
		backed := map[string]bool{}
		for _, r := range s.resourcesAfter(resource.KindTopic, effects) {
			topic, err := r.Topic()
			backed[r.Name] = err == nil && topic.Kafka != nil
		}
		for _, t := range o.Topics {
			if backed[t.Topic] {
				problems.Add(d.Problem("topics", "lists the Kafka-backed topic %s; remove it, and erase its data in Kafka", t.Topic))
			}
			if !known[t.Topic] {
				resp[i].Notes = append(resp[i].Notes, missingTopicNote(t.Topic, known))
			}
			notes, err := s.TryOwners(ctx, t, s.schemaViewAfter(effects))
			if err != nil {
				problems.Add(d.Problem("topics", "is not valid for topic %s: %v", t.Topic, err))
			}
			resp[i].Notes = append(resp[i].Notes, notes...)
		}
	}
	s.noteOwnershipGaps(effects, resp)
	return problems.Err()
}
