// Package feed reports where a shard's log ends and which events have been removed from it. It asks the local replica or,
// without one, another node. Every node serves the feed, even if it maintains no views, so the package does not link
// SQLite.
package feed

import (
	"context"
	"sync"
	"time"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

// Replica is a running replica of a shard. See shard.Shard for its methods.
type Replica interface {
	End(ctx context.Context, stale bool) (end position.Position, removal uint64, err error)
	Locate(ctx context.Context, t time.Time, stale bool) (p position.Position, final bool, err error)
	Grown() <-chan struct{}
	NextRemoval(after uint64) (r event.Removal, upTo uint64, err error)
	RemovedTopics() (topics []event.TopicRemoval, term uint64, err error)
}

// Feed is the feed of all shards.
type Feed struct {
	// Local returns this node's replica of a shard, or nil.
	Local func(shard uint32) Replica
	// Others returns the reachable replicas on other nodes, in order of preference.
	Others func(shard uint32) []peer.Sender

	ends sync.Map // *sharedEnd by shard
}

// Mark identifies a state of a shard's log. Removals use no offsets, so a position alone does not.
type Mark struct {
	History uint64 `json:"history"`
	Offset  uint64 `json:"offset"`
	// Removal is the entry index of the newest removal record, or 0.
	Removal uint64 `json:"removal"`
}

type request struct {
	Shard uint32 `json:"shard"`
	Stale bool   `json:"stale,omitempty"`
	After uint64 `json:"after,omitempty"`
	Time  int64  `json:"time,omitempty"` // in Unix nanoseconds
}

type removals struct {
	Record []byte `json:"record"` // encoded by event.AppendRemoval
	UpTo   uint64 `json:"up_to"`
	// Term is no lower than the Raft term of the removal that the record's topics reflect.
	Term uint64 `json:"term,omitempty"`
}

var (
	methodEnd      = peer.NewMethod[request, Mark]("views/end")
	methodRemovals = peer.NewMethod[request, removals]("views/removals")
)

// peerTimeout limits a request to one node, so that another is tried if it hangs.
const peerTimeout = 3 * time.Second

// ServePeers registers the handlers for other nodes' requests.
func (f *Feed) ServePeers(mux *peer.Mux) {
	methodEnd.Handle(mux, onReplica(f, end))
	methodRemovals.Handle(mux, onReplica(f, nextRemovals))
	methodLocate.Handle(mux, onReplica(f, locate))
}

// End returns the end of a shard's log. Unless stale is set, it includes everything that was acknowledged before the call.
func (f *Feed) End(ctx context.Context, shard uint32, stale bool) (Mark, error) {
	send := func() (Mark, error) { return ask(ctx, f, methodEnd, end, request{Shard: shard, Stale: stale}) }
	if stale || f.Local(shard) != nil { // a replica confirms all of its waiting barriers in one round
		return send()
	}
	return f.sharedEndOf(shard).get(ctx, send)
}

// Grown returns a channel that is closed when the local replica applies the next event, or nil if there is no replica.
func (f *Feed) Grown(shard uint32) <-chan struct{} {
	if r := f.Local(shard); r != nil {
		return r.Grown()
	}
	return nil
}

// Removals returns events that were removed after a removal record: those before r.Offset and those in r.Lists. The caller
// continues after upTo, which equals after if the replica knows no later removal.
func (f *Feed) Removals(ctx context.Context, shard uint32, after uint64) (r event.Removal, upTo uint64, err error) {
	next, err := ask(ctx, f, methodRemovals, nextRemovals, request{Shard: shard, After: after})
	if err != nil {
		return r, after, err
	}
	r, err = event.DecodeRemoval(next.Record)
	return r, next.UpTo, err
}

func end(ctx context.Context, r Replica, q request) (Mark, error) {
	p, removal, err := r.End(ctx, q.Stale)
	return Mark{History: p.History, Offset: p.Offset, Removal: removal}, err
}

func nextRemovals(_ context.Context, r Replica, q request) (removals, error) {
	removal, upTo, err := r.NextRemoval(q.After)
	if err != nil || upTo == q.After {
		return removals{Record: event.AppendRemoval(nil, &removal), UpTo: upTo}, err
	}
	_, term, err := r.RemovedTopics()
	return removals{Record: event.AppendRemoval(nil, &removal), UpTo: upTo, Term: term}, err
}

// handler answers a request from a replica.
type handler[R any] func(context.Context, Replica, request) (R, error)

// onReplica returns the function that serves another node's request from the local replica.
func onReplica[R any](f *Feed, serve handler[R]) func(context.Context, request) (R, error) {
	return func(ctx context.Context, q request) (none R, _ error) {
		if r := f.Local(q.Shard); r != nil {
			return serve(ctx, r, q)
		}
		return none, errNoReplica(q.Shard)
	}
}

// ask answers a request from the local replica, or from the first other one that succeeds.
func ask[R any](ctx context.Context, f *Feed, method peer.Method[request, R], serve handler[R], q request) (response R, err error) {
	if r := f.Local(q.Shard); r != nil {
		return serve(ctx, r, q)
	}
	err = errNoReplica(q.Shard)
	for _, send := range f.Others(q.Shard) {
		if response, err = method.Send(ctx, send.WithTimeout(peerTimeout), q); err == nil {
			break
		}
	}
	return response, err
}

func errNoReplica(shard uint32) error {
	return errs.New(errs.NoLeader, "no replica of shard %d is reachable; retry, or use a stale query", shard)
}
