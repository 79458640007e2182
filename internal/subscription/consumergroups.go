package subscription

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"sync"
)

// consumerGroups connects consumers with lanes across the cluster. It holds the hub of each subscription whose lanes
// offer events on this node, and forwards the requests of this node's consumers to the hubs of all nodes. It is safe
// for concurrent use.
type consumerGroups struct {
	peers Nodes // nil on a single node

	mu       sync.Mutex
	hubs     map[string]*hub // by subscription ID
	declared map[string]bool // IDs of the existing subscriptions
}

// newGroups returns the consumer groups of a node. peers is nil on a single node.
func newGroups(peers Nodes) *consumerGroups {
	return &consumerGroups{peers: peers, hubs: map[string]*hub{}}
}

// newSink returns the sink for one lane of the subscription with the given ID. exists, if not nil, reports whether an
// event that a consumer is about to receive is still in the log.
func (g *consumerGroups) newSink(id string, exists func(context.Context, *Event) (bool, error)) *groupSink {
	return &groupSink{hub: g.hubOf(id), exists: exists}
}

// self returns this node's ID, which is 0 on a single node.
func (g *consumerGroups) self() uint64 {
	if g.peers == nil {
		return 0
	}
	return g.peers.Self()
}

// nodes returns the IDs of all nodes, starting with this one.
func (g *consumerGroups) nodes() []uint64 {
	if g.peers == nil {
		return []uint64{0}
	}
	return append([]uint64{g.peers.Self()}, g.peers.Others()...)
}

// hubOf returns the hub of the subscription with the given ID, creating it if necessary.
func (g *consumerGroups) hubOf(id string) *hub {
	g.mu.Lock()
	defer g.mu.Unlock()
	h := g.hubs[id]
	if h == nil {
		h = &hub{attempts: newAttempts(fmt.Sprintf("%x-%s-", g.self(), rand.Text()))}
		g.hubs[id] = h
	}
	return h
}

// isDeclared reports whether a subscription with the given ID exists, as far as this node's lanes know.
func (g *consumerGroups) isDeclared(id string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.declared[id]
}

// setDeclared records the IDs of the existing subscriptions, and drops the hubs of all others.
func (g *consumerGroups) setDeclared(ids map[string]bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.declared = ids
	maps.DeleteFunc(g.hubs, func(id string, _ *hub) bool { return !ids[id] })
}
