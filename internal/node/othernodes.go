package node

import (
	"context"
	"slices"
	"sync"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/peer"
)

// callOthers is the peer.Broadcaster for the other nodes. A standalone node has none.
func (e *engine) callOthers(ctx context.Context, method string, body []byte) []peer.Result[peer.Raw] {
	if e.peers == nil {
		return nil
	}
	return e.callMembers(ctx, method, body)
}

// callMembers is like callOthers, but a node without a peer listener reports any other members as unreachable.
func (e *engine) callMembers(ctx context.Context, method string, body []byte) []peer.Result[peer.Raw] {
	others := e.otherMembers()
	results := make([]peer.Result[peer.Raw], len(others))
	var calls sync.WaitGroup
	for i, m := range others {
		calls.Go(func() {
			response, err := otherNodes{e}.Call(ctx, m.Replica, method, body)
			results[i] = peer.Result[peer.Raw]{Node: m.Node, Response: response, Err: err}
		})
	}
	calls.Wait()
	return results
}

// otherMembers returns the members of the cluster except this node.
func (e *engine) otherMembers() []meta.Member {
	self := e.host.Identity().Replica
	return slices.DeleteFunc(slices.Clone(e.host.Meta().Members()), func(m meta.Member) bool { return m.Replica == self })
}

// otherReplicas returns the replica IDs of the other members by node ID.
func (e *engine) otherReplicas() map[string]uint64 {
	others := map[string]uint64{}
	for _, m := range e.otherMembers() {
		others[m.Node] = m.Replica
	}
	return others
}

// otherNodes provides access to the other members of the cluster.
type otherNodes struct{ *engine }

// Self returns this node's replica ID.
func (o otherNodes) Self() uint64 { return o.host.Identity().Replica }

// Others returns the replica IDs of the other members, or nil on a standalone node.
func (o otherNodes) Others() (others []uint64) {
	if o.peers == nil {
		return nil
	}
	for _, m := range o.otherMembers() {
		others = append(others, m.Replica)
	}
	return others
}

// Call calls a peer method on another node.
func (o otherNodes) Call(ctx context.Context, to uint64, method string, body []byte) ([]byte, error) {
	if o.peers == nil {
		return nil, errs.New(errs.Unavailable, "cannot reach the other nodes: this node has no peer listener; start it with --peer-listen")
	}
	return o.peers.transport.Call(ctx, to, method, body)
}
