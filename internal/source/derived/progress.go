package derived

import (
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// ReadUpTo returns the offset up to which a derived topic has read a shard, according to one worker's checkpoint.
func ReadUpTo(at source.Cursor, r *resource.Resource, shard uint32) (uint64, error) {
	c, err := parseCursor(at)
	if err != nil {
		return 0, err
	}
	scopes := r.Scopes
	if scopes == nil {
		scopes = []resource.Scope{{From: r.From}}
	}
	lowest := ^uint64(0)
	for i, scope := range scopes {
		if p, begun := c.At[part{i, shard}]; begun {
			lowest = min(lowest, p.Offset)
			continue
		}
		offset := uint64(0)
		if scope.From != "" {
			from, err := position.ParseList(scope.From)
			if err != nil {
				return 0, err
			}
			if p, ok := from.In(shard); ok {
				offset = p.Offset
			}
		}
		lowest = min(lowest, offset)
	}
	return lowest, nil
}
