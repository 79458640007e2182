package consumer

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"sync"

	"github.com/gesta-db/gesta/internal/subscription"
)

// Groups connects consumers with lanes across the cluster. It holds the hub of each subscription whose lanes
// offer events on this node, and forwards the requests of this node's consumers to the hubs of all nodes. It is safe
// for concurrent use.
type Groups struct {
	peers Nodes // nil on a single node

	mu       sync.Mutex
	hubs     map[string]*hub // by subscription ID
	existing map[string]bool // IDs of the existing subscriptions
}

// NewGroups returns the consumer groups of a node. peers is nil on a single node.
func NewGroups(peers Nodes) *Groups {
	return &Groups{peers: peers, hubs: map[string]*hub{}}
}

// NewSink returns the sink for one lane of the subscription with the given ID. exists, if not nil, reports whether an
// event that a consumer is about to receive is still in the log.
func (g *Groups) NewSink(id string, exists func(context.Context, *subscription.Event) (bool, error)) *Sink {
	return &Sink{hub: g.hubOf(id), exists: exists}
}

// self returns this node's ID, which is 0 on a single node.
func (g *Groups) self() uint64 {
	if g.peers == nil {
		return 0
	}
	return g.peers.Self()
}

// nodes returns the IDs of all nodes, starting with this one.
func (g *Groups) nodes() []uint64 {
	if g.peers == nil {
		return []uint64{0}
	}
	return append([]uint64{g.peers.Self()}, g.peers.Others()...)
}

// hubOf returns the hub of the subscription with the given ID, creating it if necessary.
func (g *Groups) hubOf(id string) *hub {
	g.mu.Lock()
	defer g.mu.Unlock()
	h := g.hubs[id]
	if h == nil {
		h = &hub{Attempts: NewAttempts(fmt.Sprintf("%x-%s-", g.self(), rand.Text()))}
		g.hubs[id] = h
	}
	return h
}

// exists reports whether a subscription with the given ID exists, as far as this node's lanes know.
func (g *Groups) exists(id string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.existing[id]
}

// SetExisting records the IDs of the existing subscriptions, and drops the hubs of all others.
func (g *Groups) SetExisting(ids map[string]bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.existing = ids
	maps.DeleteFunc(g.hubs, func(id string, _ *hub) bool { return !ids[id] })
}
