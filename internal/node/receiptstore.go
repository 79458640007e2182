package node

import (
	"context"
	"errors"
	"io"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/action/inbox"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/router"
)

// receiptStore reads and writes receipts in the shard of their target entity.
type receiptStore struct {
	router *router.Router
	level  func() uint32 // returns the cluster's feature level
}

// Supports reports whether the commits of an entity kind can carry receipts. Those of a Kafka-backed kind cannot.
func (s receiptStore) Supports(ctx context.Context, kind string) (bool, error) {
	if s.level() < meta.FeatureReceipts {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, gateway.DefaultTimeout)
	defer cancel()
	t, _, err := s.router.Topic(ctx, []byte(kind))
	return t.Kafka == "", err
}

// Newest implements inbox.Store.
func (s receiptStore) Newest(ctx context.Context, to inbox.Target, key string) (revision uint64, data []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, gateway.DefaultTimeout)
	defer cancel()
	shard, err := s.shardOf(ctx, to)
	if shard == nil {
		return 0, nil, err
	}
	r, err := shard.Read(ctx, event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(event.Inbox), Key: []byte(key), From: event.Point{Kind: event.End}, Backwards: true, Limit: 1,
	})
	if err != nil {
		return 0, nil, err
	}
	defer r.Close()
	for {
		b, err := r.Next(ctx)
		switch {
		case errors.Is(err, io.EOF):
			return 0, nil, nil
		case err != nil:
			return 0, nil, err
		case len(b.Events) > 0:
			var found eventwire.Recorded
			err := eventwire.DecodeRecorded(b.Events[0], &found)
			return found.Revision, found.Data, err
		}
	}
}

// Append implements inbox.Store. It writes nothing if the kind has no topic, and therefore no shard.
func (s receiptStore) Append(ctx context.Context, to inbox.Target, c *event.Commit) error {
	ctx, cancel := context.WithTimeout(ctx, gateway.DefaultTimeout)
	defer cancel()
	shard, err := s.shardOf(ctx, to)
	if shard != nil {
		_, err = shard.Append(ctx, c)
	}
	return err
}

// shardOf returns the shard of an entity, or nil if its kind has no topic.
func (s receiptStore) shardOf(ctx context.Context, to inbox.Target) (*router.Shard, error) {
	t, exists, err := s.router.Topic(ctx, []byte(to.Kind))
	if !exists {
		return nil, err
	}
	return s.router.Shard(t.ShardOf([]byte(to.Key)))
}
