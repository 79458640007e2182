package router

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// FirstShard is a cluster's initial shard and the default shard of a topic.
const FirstShard = 1

// Cluster is the router's view of the cluster. Every append consults it, so it must answer from memory.
type Cluster interface {
	// HasFixedLeader reports whether the open local replica will remain the shard's leader: this is the only node, and
	// the replica is not about to be replaced.
	HasFixedLeader(shard uint32) bool
	// Shards returns the shards in ascending order. The caller may retain the slice but must not modify it.
	Shards() []uint32
	// Replica returns this node's replica of a shard, or nil if it has none.
	Replica(shard uint32) Replica
	// Leader returns the leader known to this node, or 0. OtherReplicas returns the replicas on other nodes.
	Leader(shard uint32) uint64
	OtherReplicas(shard uint32) []uint64
	// Status returns this node's view of a shard.
	Status(shard uint32) *gestav1.ShardStatus
}

// Replica is this node's replica of a shard.
type Replica interface {
	event.Log
	// Running reports whether the replica has not stopped.
	Running() bool
	// Submit queues the calls in order and returns once all are queued or done. It may read from disk first.
	Submit(calls []*event.Call)
	// Read resolves the starting point, and rejects an invalid read as early as possible.
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	// Command returns the newest outcome of a command ID and the digest of that request.
	Command(topic, key, id []byte) (o event.Outcome, digest [32]byte, ok bool, err error)
}

// Transport connects to the replicas on other nodes, which are addressed by replica ID.
type Transport interface {
	// Connected reports whether a node is currently reachable.
	Connected(to uint64) bool
	// Submit forwards commits to a shard's leader. Each call completes through its Done.
	Submit(to uint64, shard uint32, calls []*event.Call)
	// Recall fails the unanswered calls to a node that no longer leads the shard.
	Recall(to uint64, shard uint32)
	Read(ctx context.Context, to uint64, shard uint32, spec event.ReadSpec) (event.Reader, error)
	// RemoteShard returns a remote view of a shard. It calls at before every request to choose the node.
	RemoteShard(shard uint32, at func() (to uint64, ok bool)) event.Log
}

// Options configures a Router.
type Options struct {
	Cluster   Cluster
	Topics    Topics
	Self      uint64    // this node's replica ID
	Transport Transport // nil if other nodes cannot be reached
	Limits    *limits.Limits
	Clock     clock.Clock // defaults to the system clock
	// Runner supervises the workers.
	Runner background.Runner
}

// Router routes requests to shards. It is safe for concurrent use.
type Router struct {
	o      Options
	shards sync.Map // shard number → *Shard; read on every append
	closed atomic.Bool
	leads  workerSupervisor
}

// New returns a Router.
func New(o Options) *Router {
	if o.Clock == nil {
		o.Clock = clock.System()
	}
	return &Router{o: o, leads: workerSupervisor{runner: o.Runner, terms: map[uint32]*term{}}}
}

// Close fails the calls that wait for a leader, and stops any workers that Drain has not.
func (r *Router) Close() {
	r.closed.Store(true)
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	r.Drain(ended)
}

// Shards returns the shards in ascending order. The caller may retain the slice but must not modify it.
func (r *Router) Shards() []uint32 { return r.o.Cluster.Shards() }

// Shard returns the route to a shard.
func (r *Router) Shard(number uint32) (*Shard, error) {
	if s, ok := r.shards.Load(number); ok {
		return s.(*Shard), nil
	}
	if have := r.Shards(); !slices.Contains(have, number) {
		return nil, errNoShard(number, have)
	}
	s, _ := r.shards.LoadOrStore(number, newShard(r, number))
	return s.(*Shard), nil
}

// errNoShard returns the error for a shard that is not among the existing ones in have.
func errNoShard(number uint32, have []uint32) error {
	if len(have) == 1 {
		return errs.New(errs.NotFound, "shard %d not found; the only shard is %d", number, have[0]).With("field", "shard")
	}
	return errs.New(errs.NotFound,
		"shard %d not found; see gesta shards list", number).With("field", "shard")
}

// Submit sends commits to the leaders of their shards, preserving their order within each shard. Their topics must
// exist.
func (r *Router) Submit(calls []*event.Call) {
	b := r.Batch(len(calls))
	for _, c := range calls {
		shard, known, err := r.Locate(c.Commit)
		if !known {
			err = r.errNoTopicOf(c.Commit)
		}
		if err == nil {
			err = b.Add(shard, c)
		}
		if err != nil {
			c.Err = err
			c.Done(c)
		}
	}
	b.Flush()
}

// Append submits one commit and waits for its outcome.
func (r *Router) Append(ctx context.Context, commit *event.Commit) (event.Outcome, error) {
	return await(ctx, commit, r.Submit)
}

// await submits a commit and waits for its outcome, or until ctx is done.
func await(ctx context.Context, commit *event.Commit, submit func([]*event.Call)) (event.Outcome, error) {
	done := make(chan struct{})
	c := &event.Call{Commit: commit, Done: func(*event.Call) { close(done) }}
	if d, ok := ctx.Deadline(); ok {
		c.Deadline = d
	}
	submit([]*event.Call{c})
	select {
	case <-done:
		return c.Outcome, c.Err
	case <-ctx.Done():
		return event.Outcome{}, errs.New(errs.UnknownOutcome,
			"stopped waiting for the append (%w); it may have been committed, so retry with the same IDs", ctx.Err())
	}
}

// Status returns this node's view of every shard.
func (r *Router) Status() (all []*gestav1.ShardStatus) {
	for _, number := range r.Shards() {
		all = append(all, r.o.Cluster.Status(number))
	}
	return all
}
