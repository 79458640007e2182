package router

import (
	"context"
	"strconv"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Locate returns the shard of a commit. known is false if a topic that it writes or has a condition on does not exist.
// A commit that spans shards is invalid, as is a stream without a key in a partitioned topic.
func (r *Router) Locate(commit *event.Commit) (shard uint32, known bool, err error) {
	shard, first := FirstShard, -1
	for i := range commit.NumChecked() {
		s := commit.Checked(i)
		t, ok := r.o.Topics.Topic(s.Topic)
		switch {
		case !ok && i > 0 && (s.IsReceipt() || s.HoldsActions()): // it goes to the shard of the other streams
			continue
		case !ok && i >= len(commit.Streams): // a guarded stream of a missing topic is empty on every shard
			continue
		case !ok:
			return 0, false, nil
		}
		if len(t.Partitions) > 0 && len(s.Key) == 0 {
			return 0, true, errNoKey(&t, streamField(commit, i, "key"))
		}
		at := t.ShardOf(s.Key)
		if first < 0 {
			shard, first = at, i
		} else if at != shard {
			return 0, true, errShards(commit, first, i, shard, at)
		}
	}
	known, err = r.checkConditions(commit, shard)
	return shard, known, err
}

// checkConditions rejects a commit with a condition that its shard cannot check completely. known is false if the topic
// of a condition does not exist.
func (r *Router) checkConditions(commit *event.Commit, shard uint32) (known bool, err error) {
	for i := range commit.Conditions {
		switch t, ok := r.o.Topics.Topic(commit.Conditions[i].Topic); {
		case !ok:
			return false, nil
		case len(t.Partitions) > 0:
			return true, event.ConditionError(i, errs.Invalid, "cannot be checked, because topic %s has %d partitions; use a topic with one partition", t.Name, len(t.Partitions)).
				With("topic", t.Name)
		case t.Shard != shard:
			return true, event.ConditionError(i, errs.Invalid, "cannot be checked, because topic %s is in shard %d and the commit is in shard %d; use colocated topics (gesta topics create --colocate)", t.Name, t.Shard, shard).
				With("topic", t.Name).With("shards", formatShard(shard)+","+formatShard(t.Shard))
		}
	}
	return true, nil
}

// errNoKey returns the error for an append without a key to a partitioned topic.
func errNoKey(t *Topic, field string) error {
	return errs.New(errs.Invalid,
		"topic %s has %d partitions, so events require a key; set a key, or use a single-partition topic", t.Name, len(t.Partitions)).
		With("field", field).With("topic", t.Name)
}

// errShards returns the error for a commit whose stream with index one is in shard first, while the stream with index
// other is in shard second.
func errShards(commit *event.Commit, one, other int, first, second uint32) error {
	a, b := commit.Checked(one), commit.Checked(other)
	return errs.New(errs.Invalid,
		"a commit cannot span shards: stream %s/%s is in shard %d and %s/%s is in shard %d; write two commits, or use the same key in colocated topics (gesta topics create --colocate)",
		a.Topic, a.Key, first, b.Topic, b.Key, second).
		With("field", streamField(commit, other, "stream")).With("shards", formatShard(first)+","+formatShard(second))
}

// streamField returns the path of a field in commit.Checked(i).
func streamField(commit *event.Commit, i int, name string) string {
	if i >= len(commit.Streams) {
		return "guards[" + strconv.Itoa(i-len(commit.Streams)) + "]." + name
	}
	return "appends[" + strconv.Itoa(i) + "]." + name
}

// formatShard formats a shard number.
func formatShard(n uint32) string { return strconv.FormatUint(uint64(n), 10) }

// ShardOf returns a stream's shard according to this node's metadata. It returns FirstShard if the topic does not
// exist.
func (r *Router) ShardOf(topic, key []byte) uint32 {
	if t, ok := r.o.Topics.Topic(topic); ok {
		return t.ShardOf(key)
	}
	return FirstShard
}

// Head returns a stream's head, linearizably. The head is zero if the stream has no events or its topic does not exist.
func (r *Router) Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error) {
	t, ok, err := r.Topic(ctx, topic)
	if err != nil {
		return event.Head{}, position.Position{}, err
	}
	number := uint32(FirstShard)
	if ok {
		number = t.ShardOf(key)
	}
	s, err := r.Shard(number)
	if err != nil {
		return event.Head{}, position.Position{}, err
	}
	return s.Head(ctx, topic, key)
}

// Load reads an entity.
func (r *Router) Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error) {
	s, err := r.Shard(r.ShardOf(spec.Topic, spec.Key))
	if err != nil {
		return event.LoadResult{}, err
	}
	return s.Load(ctx, spec)
}

// Lookup looks up stream heads and command outcomes in one shard. The results include every write acknowledged before
// the call.
func (r *Router) Lookup(ctx context.Context, shard uint32, lookups []*event.Lookup) error {
	s, err := r.Shard(shard)
	if err != nil {
		return err
	}
	return s.Lookup(ctx, lookups)
}

// Command returns the newest outcome of a command ID and the digest of that request, as far as this node knows.
func (r *Router) Command(topic, key, id []byte) (o event.Outcome, digest [32]byte, ok bool, err error) {
	s, err := r.Shard(r.ShardOf(topic, key))
	if err != nil {
		return o, digest, false, err
	}
	return s.Command(topic, key, id)
}

// Batch groups one caller's calls by shard, preserving their order within each shard.
type Batch struct {
	r        *Router
	capacity int
	by       []shardBatch // one element per shard that has had a call
}

// shardBatch holds the calls of a Batch for one shard.
type shardBatch struct {
	shard *Shard
	calls []*event.Call
}

// Batch returns an empty batch with the given capacity per shard.
func (r *Router) Batch(capacity int) Batch { return Batch{r: r, capacity: capacity} }

// Add appends a call to those for its shard.
func (b *Batch) Add(number uint32, c *event.Call) error {
	for i := range b.by {
		if b.by[i].shard.number == number {
			b.by[i].calls = append(b.by[i].calls, c)
			return nil
		}
	}
	s, err := b.r.Shard(number)
	if err != nil {
		return err
	}
	calls := make([]*event.Call, 0, b.capacity)
	b.by = append(b.by, shardBatch{s, append(calls, c)})
	return nil
}

// Len returns the number of calls that Flush would submit.
func (b *Batch) Len() (n int) {
	for i := range b.by {
		n += len(b.by[i].calls)
	}
	return n
}

// Flush submits the collected calls.
func (b *Batch) Flush() {
	for i := range b.by {
		if calls := b.by[i].calls; len(calls) > 0 {
			b.by[i].calls = calls[len(calls):]
			b.by[i].shard.Submit(calls)
		}
	}
}
