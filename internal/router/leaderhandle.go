package router

import (
	"context"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event"
)

// LeaderHandle is a worker's handle on a shard that this node leads, valid for one term. It reads and writes only the
// local replica. Once it has expired, writes fail with errs.NoLeader and are not applied.
type LeaderHandle struct {
	Shard uint32
	Term  uint64

	replica Replica
	token   *event.FencingToken
}

// Submit queues commits for streams of this shard, in order. Each call's Done is called once and must not block.
func (l LeaderHandle) Submit(calls []*event.Call) {
	for _, c := range calls {
		c.FencingToken = l.token
	}
	l.replica.Submit(calls)
}

// Append writes a commit and waits for its outcome.
func (l LeaderHandle) Append(ctx context.Context, commit *event.Commit) (event.Outcome, error) {
	return await(ctx, commit, l.Submit)
}

// Read reads from this shard: a stream, the shard's part of a topic, or the whole log.
func (l LeaderHandle) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	return l.replica.Read(ctx, spec)
}

// Head returns the head of a stream in this shard.
func (l LeaderHandle) Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error) {
	return l.replica.Head(ctx, topic, key)
}

// Load reads an entity in this shard.
func (l LeaderHandle) Load(ctx context.Context, spec event.LoadSpec) (event.LoadResult, error) {
	return l.replica.Load(ctx, spec)
}

// Streams lists a topic's streams in this shard, in byte order of their keys. It returns keys with the given prefix
// and, if hasAfter is set, only those after the given key.
func (l LeaderHandle) Streams(topic, prefix, after []byte, hasAfter bool, limit int) (streams []event.StreamHead, more bool, err error) {
	return l.replica.Streams(topic, prefix, after, hasAfter, limit)
}

// LastRemoval returns the entry index of the newest removal record that the replica has applied, or 0. If exact is set,
// no event is hidden from Read without a change of entry.
func (l LeaderHandle) LastRemoval() (entry uint64, exact bool) { return lastRemoval(l.replica) }

// RemovalSource is a Replica that reports the removal of events.
type RemovalSource interface {
	// LastRemoval returns the entry index of the newest applied removal record, or 0. It does not block.
	LastRemoval() uint64
}

// lastRemoval returns the newest removal that r has applied. ok is false if r is nil or is not a RemovalSource.
func lastRemoval(r Replica) (entry uint64, ok bool) {
	if source, ok := r.(RemovalSource); ok {
		return source.LastRemoval(), true
	}
	return 0, false
}
