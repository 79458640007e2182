package router

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
)

// FirstShard is the shard that every cluster begins with, and where topics live when nobody says.
const FirstShard = 1

// Cluster is what the router needs to know of the cluster. It is asked with every append, and answers from memory.
type Cluster interface {
	// Alone reports that this is the only node: what leads, leads here.
	Alone() bool
	// Shards lists the shards in ascending order. The list may be kept, not changed.
	Shards() []uint32
	// Replica is the one on this node; nil: there is none.
	Replica(shard uint32) Replica
	// Leader is the replica that leads, as far as is known here; 0: unknown. OthersOf are those on other nodes.
	Leader(shard uint32) uint64
	OthersOf(shard uint32) []uint64
	// Status is the shard as this node sees it.
	Status(shard uint32) *gestav1.ShardStatus
}

// Replica is a replica of a shard on this node.
type Replica interface {
	event.Log
	// Running reports that it has not stopped.
	Running() bool
	// Submit queues the calls in order and returns when all are queued or done; it may look up things on disk before.
	Submit(calls []*event.Call)
	// Read resolves the starting point; what it can refuse it refuses here.
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	// Command finds the newest outcome of a command id, and the digest of what was asked for then.
	Command(topic, key, id []byte) (o event.Outcome, digest [32]byte, ok bool, err error)
}

// Transport is the way to replicas on other nodes, which are named by their numbers.
type Transport interface {
	// Connected reports whether a node can be reached at the moment.
	Connected(to uint64) bool
	// Submit hands commits to a shard's leader; each call ends by its Done.
	Submit(to uint64, shard uint32, calls []*event.Call)
	// Recall ends the calls that a node has not answered which no longer leads the shard.
	Recall(to uint64, shard uint32)
	Read(ctx context.Context, to uint64, shard uint32, spec event.ReadSpec) (event.Reader, error)
	// RemoteShard asks about a shard at the node that at names with every question.
	RemoteShard(shard uint32, at func() (to uint64, ok bool)) event.Log
}

// Options is what a router is made of.
type Options struct {
	Cluster   Cluster
	Topics    Topics
	Self      uint64    // the number of this node's replicas
	Transport Transport // nil: other nodes cannot be reached
	Limits    *limits.Limits
	Clock     clock.Clock  // nil: the system's
	Logger    *slog.Logger // nil: silent
	// Panicked counts the workers that failed; nil: nobody counts.
	Panicked func()
}

// Router is safe for concurrent use.
type Router struct {
	o      Options
	shards sync.Map // of *Shard, by number: they are asked for with every append
	closed atomic.Bool
	leads  leads
}

// New makes a router.
func New(o Options) *Router {
	if o.Clock == nil {
		o.Clock = clock.System()
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Panicked == nil {
		o.Panicked = func() {}
	}
	return &Router{o: o, leads: leads{log: o.Logger, panicked: o.Panicked, terms: map[uint32]*term{}}}
}

// Close ends what waits for a leader, and all work beside leaders that Drain has left.
func (r *Router) Close() {
	r.closed.Store(true)
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	r.Drain(ended)
}

// Shards lists the shards in ascending order. The list may be kept, not changed.
func (r *Router) Shards() []uint32 { return r.o.Cluster.Shards() }

// Shard is the way to the shard of a number.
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

func errNoShard(number uint32, have []uint32) error {
	if len(have) == 1 {
		return errs.New(errs.NotFound, "shard %d not found; the only shard is %d", number, have[0]).With("field", "shard")
	}
	return errs.New(errs.NotFound,
		"shard %d not found; see gesta shards list", number).With("field", "shard")
}

// Submit brings commits to the leaders of their shards, those for one shard in their order. Their topics must exist.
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

// Append is Submit for one commit, awaited.
func (r *Router) Append(ctx context.Context, commit *event.Commit) (event.Outcome, error) {
	return await(ctx, commit, r.Submit)
}

// await submits a commit and waits for its outcome, or until ctx ends.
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

// Status lists the shards as this node sees them.
func (r *Router) Status() (all []*gestav1.ShardStatus) {
	for _, number := range r.Shards() {
		all = append(all, r.o.Cluster.Status(number))
	}
	return all
}
