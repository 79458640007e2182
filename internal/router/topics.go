package router

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/partition"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Topics says where topics live.
type Topics interface {
	// Topic looks a name up in memory; it does not keep the slice.
	Topic(name []byte) (Topic, bool)
	// Refresh waits until what was changed anywhere before the call can be looked up here.
	Refresh(ctx context.Context) error
}

// Topic is a named set of streams and where it lives.
type Topic struct {
	Name string
	// Shard is where it lives, the first of them when there are several.
	Shard uint32
	// Partitions are its shards when there are several, in the order by which keys find theirs; nil: Shard alone.
	Partitions []uint32
	Created    time.Time
	// Kafka is the topic there that has the truth of this one; empty: none has.
	Kafka string
}

// Shards are those that the topic lives on.
func (t *Topic) Shards() []uint32 {
	if len(t.Partitions) == 0 {
		return []uint32{t.Shard}
	}
	return t.Partitions
}

// ShardOf is where the stream of a key lives.
func (t *Topic) ShardOf(key []byte) uint32 {
	if len(t.Partitions) == 0 {
		return t.Shard
	}
	return t.Partitions[partition.Of(key, len(t.Partitions))]
}

// Topic looks a topic up. One that is not known here may have been made through another node a moment ago: before that
// is denied, what was changed anywhere before the question is waited for. What cannot be waited for is not denied: that
// is the error.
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

// Existing is Topic for who needs one: without it the error is not_found.
func (r *Router) Existing(ctx context.Context, name []byte) (Topic, error) {
	t, ok, err := r.Topic(ctx, name)
	if err == nil && !ok {
		err = errNoTopic(name)
	}
	return t, err
}

func errNoTopic(name []byte) error {
	return errs.New(errs.NotFound, "topic %s not found", name).With("topic", string(name))
}

// errNoTopicOf names the first topic of a commit that does not exist.
func (r *Router) errNoTopicOf(c *event.Commit) error {
	i := slices.IndexFunc(c.Streams, func(s event.Append) bool { _, ok := r.o.Topics.Topic(s.Topic); return !ok })
	return errNoTopic(c.Streams[max(i, 0)].Topic) // it may have been made a moment ago
}

// over asks all shards of a topic, one after another.
func (r *Router) over(t *Topic, ask func(*Shard) error) error {
	for _, number := range t.Shards() {
		s, err := r.Shard(number)
		if err == nil {
			err = ask(s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// TopicEvents counts a topic's events.
func (r *Router) TopicEvents(t *Topic) (sum uint64, err error) {
	name := []byte(t.Name)
	err = r.over(t, func(s *Shard) error {
		n, err := s.TopicEvents(name)
		sum += n
		return err
	})
	return sum, err
}

// Counts counts a topic's events in even parts of the time from one moment, included, to another, excluded.
func (r *Router) Counts(ctx context.Context, t *Topic, from, to time.Time, buckets int) ([]uint64, error) {
	sums := make([]uint64, buckets)
	err := r.over(t, func(s *Shard) error {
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
	return r.over(t, func(s *Shard) error {
		_, _, err := s.Head(ctx, []byte(t.Name), nil)
		return err
	})
}

// Streams lists a topic's streams in the byte order of their keys: those with the prefix, after a key when hasAfter. No
// key is in two shards. What is behind the end of a shard's list that has more is left for the next page: that list may
// have something before it.
func (r *Router) Streams(t *Topic, prefix, after []byte, hasAfter bool, limit int) (
	all []event.StreamHead, more bool, err error,
) {
	var cut []byte
	err = r.over(t, func(s *Shard) error {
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
		n++ // cut itself is whole
	}
	n = min(n, limit)
	return all[:n], more || n < len(all), nil
}
