package router

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// queryTimeout limits a query to other nodes. attemptTimeout limits one attempt, since a node may stop while
	// handling it.
	queryTimeout   = 10 * time.Second
	attemptTimeout = 3 * time.Second
	// queryRetryInterval is the pause between attempts.
	queryRetryInterval = 50 * time.Millisecond
)

// Shard is the route to one shard. Appends go to its leader. Queries go to the local replica or, if none is running, to
// another node.
type Shard struct {
	r      *Router
	number uint32
	remote event.Log // nil if other nodes cannot be reached
	queue  queue
}

func newShard(r *Router, number uint32) *Shard {
	s := &Shard{r: r, number: number}
	s.queue.retried.L = &s.queue.mu
	if r.o.Transport != nil {
		s.remote = r.o.Transport.RemoteShard(number, s.remoteTarget)
	}
	return s
}

// local returns the local replica if it is running.
func (s *Shard) local() Replica {
	if l := s.r.o.Cluster.Replica(s.number); l != nil && l.Running() {
		return l
	}
	return nil
}

// IsLocal reports whether reads are served by a replica on this node.
func (s *Shard) IsLocal() bool { return s.local() != nil }

// log returns the target for queries. If no other node can be reached, it returns even a stopped replica, whose errors
// explain the cause.
func (s *Shard) log() (event.Log, error) {
	l := s.r.o.Cluster.Replica(s.number)
	switch {
	case l != nil && (s.remote == nil || l.Running()):
		return l, nil
	case s.remote != nil:
		return s.remote, nil
	}
	return nil, s.errNoLocalReplica()
}

// errNoLocalReplica returns the error for a shard without a usable local replica when other nodes cannot be reached.
func (s *Shard) errNoLocalReplica() error {
	return errs.New(errs.NoLeader, "shard %d has no replica on this node; retry, or use another node", s.number)
}

// remoteTarget returns the node to query when there is no local replica: the leader or, if that is unreachable, any
// reachable replica.
func (s *Shard) remoteTarget() (uint64, bool) {
	leader, transport := s.r.o.Cluster.Leader(s.number), s.r.o.Transport
	if leader != 0 && transport.Connected(leader) {
		return leader, true
	}
	for _, id := range s.r.o.Cluster.OtherReplicas(s.number) {
		if transport.Connected(id) {
			return id, true
		}
	}
	return leader, leader != 0
}

// Read reads from the local replica or, if none is running, from another node.
func (s *Shard) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if l := s.local(); l != nil {
		return l.Read(ctx, spec)
	}
	if s.remote == nil {
		return nil, s.errNoLocalReplica()
	}
	to, ok := s.remoteTarget()
	if !ok {
		return nil, errs.New(errs.NoLeader, "shard %d has no known leader; retry", s.number)
	}
	return s.r.o.Transport.Read(ctx, to, s.number, spec)
}

// LastRemoval is like LeaderHandle.LastRemoval, and returns 0 if no local replica is running. The result is never
// exact, because an open reader may be served by another node.
func (s *Shard) LastRemoval() (entry uint64, exact bool) {
	entry, _ = lastRemoval(s.local())
	return entry, false
}

// Head returns a stream's head, linearizably.
func (s *Shard) Head(ctx context.Context, topic, key []byte) (event.Head, position.Position, error) {
	l, err := s.log()
	if err != nil {
		return event.Head{}, position.Position{}, err
	}
	return l.Head(ctx, topic, key)
}

// Streams lists a topic's streams in this shard.
func (s *Shard) Streams(topic, prefix, after []byte, hasAfter bool, limit int) ([]event.StreamHead, bool, error) {
	l, err := s.log()
	if err != nil {
		return nil, false, err
	}
	return l.Streams(topic, prefix, after, hasAfter, limit)
}

// TopicEvents returns the number of a topic's events in this shard.
func (s *Shard) TopicEvents(topic []byte) (uint64, error) {
	l, err := s.log()
	if err != nil {
		return 0, err
	}
	return l.TopicEvents(topic)
}

// Counts returns the number of a topic's events in this shard for each time bucket.
func (s *Shard) Counts(ctx context.Context, topic []byte, from, to time.Time, buckets int) ([]uint64, error) {
	l, err := s.log()
	if err != nil {
		return nil, err
	}
	return l.Counts(ctx, topic, from, to, buckets)
}

// Load reads an entity.
func (s *Shard) Load(ctx context.Context, spec event.LoadSpec) (loaded event.LoadResult, err error) {
	err = s.query(ctx, func(ctx context.Context, l event.Log) error {
		loaded, err = l.Load(ctx, spec)
		return err
	})
	return loaded, err
}

// Lookup looks up stream heads and command outcomes.
func (s *Shard) Lookup(ctx context.Context, lookups []*event.Lookup) error {
	return s.query(ctx, func(ctx context.Context, l event.Log) error { return l.Lookup(ctx, lookups) })
}

// Command returns the newest outcome of a command ID from the local replica. Without one, it finds nothing.
func (s *Shard) Command(topic, key, id []byte) (o event.Outcome, digest [32]byte, ok bool, err error) {
	if l := s.r.o.Cluster.Replica(s.number); l != nil {
		return l.Command(topic, key, id)
	}
	if s.remote == nil {
		err = s.errNoLocalReplica()
	}
	return o, digest, false, err
}

// RemoteLeader returns the replica ID of the shard's leader, if that is known to be another node.
func (s *Shard) RemoteLeader() (leader uint64, isRemote bool) {
	leader = s.r.o.Cluster.Leader(s.number)
	return leader, leader != 0 && leader != s.r.o.Self
}

// Status returns this node's view of the shard.
func (s *Shard) Status() *gestav1.ShardStatus { return s.r.o.Cluster.Status(s.number) }

// query runs a query once on the local replica, or retries it on other nodes until one answers, since leaders change
// and nodes restart.
func (s *Shard) query(ctx context.Context, fn func(context.Context, event.Log) error) error {
	l, err := s.log()
	if err != nil {
		return err
	}
	if l != s.remote {
		return fn(ctx, l)
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	for {
		once, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := fn(once, l)
		cancel()
		if code := errs.CodeOf(err); code != errs.NoLeader && code != errs.Unavailable {
			return err
		}
		if retry.Sleep(ctx, queryRetryInterval) != nil {
			return err
		}
	}
}
