package router

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/partition"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Topics looks up the shards of topics.
type Topics interface {
	// Topic looks up a topic in memory. It does not retain name.
	Topic(name []byte) (Topic, bool)
	// Refresh waits until every change committed before the call is visible to Topic.
	Refresh(ctx context.Context) error
}

// Topic is a named set of streams, with its shards.
type Topic struct {
	Name string
	// Shard is the topic's shard, or its first shard if it has several.
	Shard uint32
	// Partitions lists the topic's shards in partition order. It is nil if the topic has only one.
	Partitions []uint32
	Created    time.Time
	// Kafka is the Kafka topic that backs this topic, or empty if there is none.
	Kafka string
}

// Shards returns the topic's shards.
func (t *Topic) Shards() []uint32 {
	if len(t.Partitions) == 0 {
		return []uint32{t.Shard}
	}
	return t.Partitions
}

// ShardOf returns the shard of the stream with the given key.
func (t *Topic) ShardOf(key []byte) uint32 {
	if len(t.Partitions) == 0 {
		return t.Shard
	}
	return t.Partitions[partition.Of(key, len(t.Partitions))]
}

// Topic looks up a topic. A topic that is unknown locally may just have been created through another node, so it
// refreshes the metadata before it reports the topic as missing. If the refresh fails, it returns that error instead.
func (r *Router) Topic(ctx context.Context, name []byte) (Topic, bool, error) {
	t, ok := r.o.Topics.Topic(name)
	if ok {
		return t, true, nil
	}
	if err := r.o.Topics.Refresh(ctx); err != nil {
		return t, false, err
	}
	t, ok = r.o.Topics.Topic(name)
	return t, ok, nil
}

// ExistingTopic is like Topic, but returns errs.NotFound for a missing topic.
func (r *Router) ExistingTopic(ctx context.Context, name []byte) (Topic, error) {
	t, ok, err := r.Topic(ctx, name)
	if err == nil && !ok {
		err = errNoTopic(name)
	}
	return t, err
}

func errNoTopic(name []byte) error {
	return errs.New(errs.NotFound, "topic %s not found", name).With("topic", string(name))
}

// errNoTopicOf returns the error for the first topic of a commit that does not exist.
func (r *Router) errNoTopicOf(c *event.Commit) error {
	i := slices.IndexFunc(c.Streams, func(s event.Append) bool { _, ok := r.o.Topics.Topic(s.Topic); return !ok })
	return errNoTopic(c.Streams[max(i, 0)].Topic) // it may just have been created
}

// eachShard calls fn for each of a topic's shards in turn.
func (r *Router) eachShard(t *Topic, fn func(*Shard) error) error {
	for _, number := range t.Shards() {
		s, err := r.Shard(number)
		if err == nil {
			err = fn(s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// TopicEvents returns the number of events in a topic.
func (r *Router) TopicEvents(t *Topic) (sum uint64, err error) {
	name := []byte(t.Name)
	err = r.eachShard(t, func(s *Shard) error {
		n, err := s.TopicEvents(name)
		sum += n
		return err
	})
	return sum, err
}

// Counts divides the time range [from, to) into equal buckets and returns the number of a topic's events in each.
func (r *Router) Counts(ctx context.Context, t *Topic, from, to time.Time, buckets int) ([]uint64, error) {
	sums := make([]uint64, buckets)
	err := r.eachShard(t, func(s *Shard) error {
		counts, err := s.Counts(ctx, []byte(t.Name), from, to, buckets)
		for i, n := range counts {
			sums[i] += n
		}
		return err
	})
	return sums, err
}

// Settle waits until everything that was proposed to a topic's shards before the call is applied.
func (r *Router) Settle(ctx context.Context, t *Topic) error {
	return r.eachShard(t, func(s *Shard) error {
		_, _, err := s.Head(ctx, []byte(t.Name), nil)
		return err
	})
}

// Streams lists a topic's streams in byte order of their keys. It returns keys with the given prefix and, if hasAfter
// is set, only those after the given key. No key is in two shards. Keys beyond the end of any shard's truncated list
// are left for the next page, because that shard may have smaller keys.
func (r *Router) Streams(t *Topic, prefix, after []byte, hasAfter bool, limit int) (
	all []event.StreamHead, more bool, err error,
) {
	var cut []byte
	err = r.eachShard(t, func(s *Shard) error {
		list, hasMore, err := s.Streams([]byte(t.Name), prefix, after, hasAfter, limit)
		if err == nil && hasMore && len(list) > 0 {
			if end := list[len(list)-1].Key; !more || bytes.Compare(end, cut) < 0 {
				cut = end
			}
		}
		all, more = append(all, list...), more || hasMore
		return err
	})
	if err != nil || len(t.Partitions) == 0 {
		return all, more, err
	}
	slices.SortFunc(all, func(a, b event.StreamHead) int { return bytes.Compare(a.Key, b.Key) })
	n := len(all)
	if more {
		byKey := func(s event.StreamHead, key []byte) int { return bytes.Compare(s.Key, key) }
		n, _ = slices.BinarySearchFunc(all, cut, byKey)
		n++ // include cut itself
	}
	n = min(n, limit)
	return all[:n], more || n < len(all), nil
}
