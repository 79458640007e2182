package derived

import (
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// ReadUpTo returns the offset up to which each scope of a derived topic has read a shard, according to one worker's
// checkpoint. A source without scopes has one.
func ReadUpTo(at source.Checkpoint, r *resource.Resource, shard uint32) ([]uint64, error) {
	c, err := parseCheckpoint(at)
	if err != nil {
		return nil, err
	}
	scopes := r.Scopes
	if scopes == nil {
		scopes = []resource.Scope{{From: r.From}}
	}
	offsets := make([]uint64, len(scopes))
	for i, scope := range scopes {
		if p, begun := c.At[part{i, shard}]; begun || scope.From == "" {
			offsets[i] = p.Offset
			continue
		}
		from, err := position.ParseList(scope.From)
		if err != nil {
			return nil, err
		}
		if p, ok := from.In(shard); ok {
			offsets[i] = p.Offset
		}
	}
	return offsets, nil
}
