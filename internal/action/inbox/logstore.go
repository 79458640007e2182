package inbox

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/router"
)

// storeTimeout limits each operation of a LogStore.
const storeTimeout = 10 * time.Second

// LogStore reads and writes receipts in the shard of their target entity.
type LogStore struct {
	Router *router.Router
	Meta   *meta.Meta
}

// Supports reports whether the commits of an entity kind can carry receipts. Those of a Kafka-backed kind cannot.
func (s LogStore) Supports(ctx context.Context, kind string) (bool, error) {
	if s.Meta.FeatureLevel() < meta.FeatureReceipts {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	t, _, err := s.Router.Topic(ctx, []byte(kind))
	return t.Kafka == "", err
}

// Newest implements Store.
func (s LogStore) Newest(ctx context.Context, to Target, key string) (revision uint64, data []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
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

// Append implements Store. It writes nothing if the kind has no topic, and therefore no shard.
func (s LogStore) Append(ctx context.Context, to Target, c *event.Commit) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	shard, err := s.shardOf(ctx, to)
	if shard != nil {
		_, err = shard.Append(ctx, c)
	}
	return err
}

// shardOf returns the shard of an entity, or nil if its kind has no topic.
func (s LogStore) shardOf(ctx context.Context, to Target) (*router.Shard, error) {
	t, exists, err := s.Router.Topic(ctx, []byte(to.Kind))
	if !exists {
		return nil, err
	}
	return s.Router.Shard(t.ShardOf([]byte(to.Key)))
}

// CreatingStore is a LogStore that can store a receipt for any target.
type CreatingStore struct{ LogStore }

// Append implements Store. It creates the target's topic if necessary, so that an action to a kind that has never
// had a handler can be abandoned.
func (s CreatingStore) Append(ctx context.Context, to Target, c *event.Commit) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	for {
		shard, err := s.shardOf(ctx, to)
		if shard != nil {
			_, err = shard.Append(ctx, c)
			return err
		}
		if err == nil {
			_, err = s.Meta.EnsureTopic(ctx, to.Kind, meta.Layout{})
		}
		if err != nil {
			return err
		}
	}
}
