package meta

import (
	"context"
	"crypto/rand"

	"github.com/gesta-db/gesta/internal/resource"
)

func isView(item resource.Item) bool { return item.Kind == resource.KindView }

// RebuildView changes a view's Resource.Timeline, which makes every node rebuild it, including those that are down now.
func (m *Meta) RebuildView(ctx context.Context, name string) error {
	return m.propose(ctx, command{Pause: &pause{Refs: []ref{{resource.KindView, name}}, Timeline: rand.Text()}})
}
