package constraint

import (
	"context"

	"github.com/gesta-db/gesta/internal/background"
)

// SearchAsNewLeader loads a topic's checkpoint and searches for duplicates. It writes nothing.
func SearchAsNewLeader(ctx context.Context, store Store, l *Leader, topic string) ([][]string, error) {
	b := &backfill{Leader: l, service: New(store), topic: topic, searching: background.NewJob(ctx, "searching")}
	if err := b.load(ctx); err != nil {
		return nil, err
	}
	return b.findDuplicates(ctx, b.service.Of(topic).constraints[0].prefix)
}
