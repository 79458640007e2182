package router

import (
	"context"
	"fmt"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Read starts a read of a stream, a topic or, for ScopeAll, the shard named in spec. The caller must close the reader.
// It returns errs.NotFound if the topic does not exist; a stream without events yields an empty read.
//
// A partitioned topic is read from all its shards. Each batch comes from one shard, and its position covers all of
// them.
func (r *Router) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if spec.Follow && spec.Order == event.ByRecorded {
		return nil, errs.New(errs.Invalid,
			"follow cannot be combined with ordering by recorded time, because a new event on one shard could sort before events already returned").
			With("field", "order")
	}
	shards, err := r.scope(ctx, &spec)
	if err != nil {
		return nil, err
	}
	if len(shards) > 1 {
		return r.readAll(ctx, shards, spec)
	}
	s, err := r.Shard(shards[0])
	if err != nil {
		return nil, err
	}
	if spec.Where == nil {
		return s.Read(ctx, spec)
	}
	where := &cancelablePredicate{Predicate: spec.Where}
	spec.Where = where
	reader, err := s.Read(ctx, spec)
	if err != nil {
		return nil, err
	}
	return &cancelableReader{reader, where}, nil
}

// scope returns the shards to read, and validates the starting point against them.
func (r *Router) scope(ctx context.Context, spec *event.ReadSpec) (shards []uint32, err error) {
	if spec.Scope == event.ScopeAll {
		return []uint32{spec.Shard}, checkSingleShard(spec, spec.Shard, "the requested log")
	}
	t, err := r.ExistingTopic(ctx, spec.Topic)
	switch {
	case err != nil:
		return nil, err
	case spec.Scope == event.ScopeStream:
		shard := t.ShardOf(spec.Key)
		return []uint32{shard}, checkSingleShard(spec, shard, "stream "+t.Name+"/"+string(spec.Key))
	case len(t.Partitions) == 0:
		return []uint32{t.Shard}, checkSingleShard(spec, t.Shard, "topic "+t.Name)
	}
	return t.Partitions, checkSameShards(spec, &t)
}

// checkSingleShard rejects a multi-shard position for a read of one shard. As an exception, a stream read may start at
// a position from a read of its topic.
func checkSingleShard(spec *event.ReadSpec, shard uint32, what string) error {
	if spec.From.Kind != event.AtPosition || len(spec.From.Others) == 0 {
		return nil
	}
	place := spec.From.FullPosition()
	p, ok := place.In(shard)
	if !ok || spec.Scope != event.ScopeStream {
		return errs.New(errs.Invalid,
			"position refers to %s, but %s is only in shard %d; use a position returned by a read of the same stream, topic or shard",
			formatShards(place), what, shard).With("field", "from")
	}
	spec.From.Position, spec.From.Others = p, nil
	return nil
}

// checkSameShards rejects a position that does not cover exactly the topic's shards. A missing shard would be read
// twice or not at all.
func checkSameShards(spec *event.ReadSpec, t *Topic) error {
	if spec.From.Kind != event.AtPosition {
		return nil
	}
	place := spec.From.FullPosition()
	fits := len(place) == len(t.Partitions)
	for _, shard := range t.Partitions {
		_, ok := place.In(shard)
		fits = fits && ok
	}
	if fits {
		return nil
	}
	return errs.New(errs.Invalid,
		"position refers to %s, but topic %s is in shards %s; use a position returned by a read of this topic (an append's position is valid only for its stream)",
		formatShards(place), t.Name, joinNumbers(t.Partitions)).With("field", "from").With("topic", t.Name)
}

// formatShards describes the shards of a position, as in "shard 1" or "shards 1 and 2".
func formatShards(place position.List) string {
	list := make([]uint32, len(place))
	for i, p := range place {
		list[i] = p.Shard
	}
	if len(list) == 1 {
		return "shard " + joinNumbers(list)
	}
	return "shards " + joinNumbers(list)
}

// joinNumbers formats a list as "1, 2 and 3".
func joinNumbers(list []uint32) string {
	all := ""
	for i, n := range list {
		switch {
		case i > 0 && i == len(list)-1:
			all += " and "
		case i > 0:
			all += ", "
		}
		all += formatShard(n)
	}
	return all
}

// cancelablePredicate stops a search once its caller has stopped waiting. A filter may examine very many events before
// one matches.
type cancelablePredicate struct {
	event.Predicate
	ctx context.Context // of the current call to Next
}

// Match reports whether an event satisfies the predicate.
func (a *cancelablePredicate) Match(recorded []byte, v *eventwire.View) (bool, error) {
	if err := a.ctx.Err(); err != nil {
		return false, err
	}
	return a.Predicate.Match(recorded, v)
}

// String returns the predicate's expression, for a read that is forwarded to another node.
func (a *cancelablePredicate) String() string { return textOf(a.Predicate) }

// cancelableReader passes the context of each call to Next on to its predicate.
type cancelableReader struct {
	event.Reader
	where *cancelablePredicate
}

// Next returns the next batch.
func (r *cancelableReader) Next(ctx context.Context) (event.Batch, error) {
	r.where.ctx = ctx
	return r.Reader.Next(ctx)
}

// lockedPredicate serializes the use of one predicate by the goroutines of several shards.
type lockedPredicate struct {
	event.Predicate
	mu sync.Mutex
}

// Match reports whether an event satisfies the predicate.
func (s *lockedPredicate) Match(recorded []byte, v *eventwire.View) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Predicate.Match(recorded, v)
}

// String returns the predicate's expression, for a read that is forwarded to another node.
func (s *lockedPredicate) String() string { return textOf(s.Predicate) }

// textOf returns a predicate's expression, or "" if it has none.
func textOf(p event.Predicate) string {
	if t, ok := p.(fmt.Stringer); ok {
		return t.String()
	}
	return ""
}
