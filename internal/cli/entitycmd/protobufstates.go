package entitycmd

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/entity/statediff"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

// findDescriptors returns the descriptor sets that may describe a kind's state: those of its handler's events, and the
// registered one. It omits those that it cannot read, which can only make a comparison stricter.
func findDescriptors(ctx context.Context, server *client.Client, kind string) (sets []*schema.Set) {
	add := func(encoded []byte) {
		if set, err := schema.Parse(encoded); err == nil {
			sets = append(sets, set)
		}
	}
	events, _ := server.DescribedEvents(ctx, kind)
	for _, e := range events {
		add(e.Descriptors)
	}
	registered, _ := server.Resource(ctx, "descriptors", kind)
	var spec struct{ Descriptors []byte }
	if err := json.Unmarshal(registered.Spec, &spec); err == nil {
		add(spec.Descriptors)
	}
	return sets
}

// matchesSnapshot reports whether gesta entities verify accepts a replayed state, which must equal the snapshot.
// Outdated descriptors would hide a change in a newer field, so they are used only if both consist of the same bytes.
func matchesSnapshot(snapshot, replayed event.Payload, descriptors func() []*schema.Set) bool {
	asJSON := func(p event.Payload) event.Payload {
		if byteCounts(snapshot.Data) != byteCounts(replayed.Data) {
			return p
		}
		sets := descriptors()
		i := slices.IndexFunc(sets, func(s *schema.Set) bool { return s.Has(snapshot.Type) })
		if i < 0 {
			return p
		}
		text, ok := sets[i].Decode(snapshot.Type, p.Data)
		if !ok {
			return p
		}
		return event.Payload{Data: text}
	}
	return statediff.Compare(snapshot, replayed, statediff.Exact, asJSON).Verdict == statediff.Equal
}

func byteCounts(data []byte) (counts [256]int) {
	for _, b := range data {
		counts[b]++
	}
	return counts
}
