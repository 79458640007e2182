package inbox

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/router"
)

// storeTimeout limits each operation of a LogStore.
const storeTimeout = 10 * time.Second

// LogStore reads and writes receipts in the shard of their target entity.
type LogStore struct {
	Router *router.Router
	Meta   *meta.Meta

	shard uint32 // if not 0, replaces the shard of every target
}

// Supports reports whether the commits of an entity kind can carry receipts. Those of a Kafka-backed kind cannot.
func (s LogStore) Supports(ctx context.Context, kind string) (bool, error) {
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
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(event.Inbox), Key: []byte(key)}
	e, err := logscan.Newest(ctx, shard.Read, spec)
	if err != nil || e == nil {
		return 0, nil, err
	}
	var found eventwire.Recorded
	err = eventwire.AliasRecorded(e.Encoded, &found)
	return found.Revision, found.Data, err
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
	if s.shard != 0 {
		return s.Router.Shard(s.shard)
	}
	t, exists, err := s.Router.Topic(ctx, []byte(to.Kind))
	if !exists {
		return nil, err
	}
	return s.Router.Shard(t.ShardOf([]byte(to.Key)))
}

// Placement describes where the receipts of a command are, apart from the shard of its target.
type Placement struct {
	// Orphans is set if the target's topic has been deleted. It stores receipts in the sender's shard instead.
	Orphans Store
	// Others are the remaining shards, if one of them may have a receipt from before the topic was deleted or recreated.
	Others []Store
}

// creationMargin covers the clock difference between the sender's shard and the node that created a topic.
const creationMargin = 2 * time.Second

// Place returns the placement of a command that was recorded in the shard from, at the time sent.
func (s LogStore) Place(ctx context.Context, to Target, from uint32, sent time.Time) (p Placement, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	in := func(shard uint32) Store { return LogStore{Router: s.Router, Meta: s.Meta, shard: shard} }
	t, exists, err := s.Router.Topic(ctx, []byte(to.Kind))
	own := from // the shard that stores the next receipt
	switch {
	case err != nil:
		return p, Unavailable(err)
	case exists && sent.Before(t.Created.Add(creationMargin)):
		own = t.ShardOf([]byte(to.Key))
	case !exists && s.Meta.WasDropped(to.Kind):
		p.Orphans = in(from)
	default:
		return p, nil
	}
	for _, shard := range s.Router.Shards() { // the shards of a deleted topic are no longer known
		if shard != own {
			p.Others = append(p.Others, in(shard))
		}
	}
	return p, nil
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
