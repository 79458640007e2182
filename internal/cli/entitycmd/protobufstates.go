package entitycmd

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"github.com/gesta-db/gesta/client"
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

// isReordered reports whether two encodings of a Protobuf message differ only in the order of fields and map entries.
func isReordered(sets []*schema.Set, message string, a, b []byte) bool {
	i := slices.IndexFunc(sets, func(s *schema.Set) bool { return s.Has(message) })
	// Outdated descriptors would hide a change in a newer field, so both must also consist of the same bytes.
	if i < 0 || !bytes.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b))) {
		return false
	}
	x, okX := sets[i].Decode(message, a)
	y, okY := sets[i].Decode(message, b)
	return okX && okY && bytes.Equal(x, y)
}
