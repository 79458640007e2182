package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// ownershipChecker is the checker of ownerships.
type ownershipChecker struct {
	baseChecker
	tryOwners func(ctx context.Context, t resource.OwnedTopic, by event.SchemaView) ([]string, error)
}

// usage lists no losses, because noteOwnershipGaps reports them, whichever of the two resources is applied last.
func (*ownershipChecker) usage(d *resource.Declaration, topic string) usage {
	u := usage{readsAnyVersion: true}
	for i, t := range d.Body.(*resource.Ownership).Topics {
		if t.Topic == topic {
			u.fieldPrefix = fmt.Sprintf("topics[%d].", i)
			u.readsData = slices.ContainsFunc(t.Owners, func(x resource.Expression) bool { return readsField(x, "data") })
		}
	}
	return u
}

// checkOwnerships refuses an ownership of a topic that cannot be erased, and warns about entries that may miss streams.
func (oc *ownershipChecker) checkOwnerships(ctx context.Context, p *plan) error {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	var problems resource.Problems
	for c, o := range modified[*resource.Ownership](p) {
		known := p.topics()
		backed := map[string]bool{}
		for _, r := range p.after.resources(resource.KindTopic) {
			topic, err := r.Topic()
			backed[r.Name] = err == nil && topic.Kafka != nil
		}
		for _, t := range o.Topics {
			if backed[t.Topic] {
				problems.Add(c.Problem("topics", "lists the Kafka-backed topic %s; remove it, and erase its data in Kafka", t.Topic))
			}
			if !known[t.Topic] {
				c.note(missingTopicNote(t.Topic, known))
				nearest := suggest.DidYouMean(t.Topic, slices.Sorted(maps.Keys(known)))
				if p.started && nearest != "" { // any other name may belong to a service that starts later
					problems.Add(c.Problem("topics", "lists topic %s, which does not exist; correct the name, "+
						"or create the topic first%s", t.Topic, nearest))
				}
			}
			notes, err := oc.tryOwners(ctx, t, p.after.schemaView())
			if err != nil {
				problems.Add(c.Problem("topics", "is not valid for topic %s: %v", t.Topic, err))
			}
			c.note(notes...)
		}
	}
	noteOwnershipGaps(p)
	return problems.Err()
}
