package node

import (
	"context"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
)

// queryPeers implements query.Cluster.
type queryPeers struct {
	engine *engine
	authn  *authn.Server
	// enforced is an index that the installed policy is known to reflect.
	enforced atomic.Uint64
}

// Connected returns the other nodes that are reachable.
func (p *queryPeers) Connected() (all []peer.Sender) {
	others := otherNodes{p.engine}
	for _, id := range others.Others() {
		if p.engine.peers.transport.Connected(id) {
			all = append(all, peer.To(others, id))
		}
	}
	return all
}

// RulesIndex identifies the resources and the access control state that this node has.
func (p *queryPeers) RulesIndex() uint64 { return p.engine.host.Meta().ResourcesIndex() }

// AwaitRules waits until this node enforces at least the state that another node's RulesIndex identifies.
func (p *queryPeers) AwaitRules(ctx context.Context, index uint64) error {
	if p.authn.Enforcer.Policy().NotLoaded {
		return errs.New(errs.Unavailable, "this node has not loaded the access rules yet")
	}
	if p.enforced.Load() >= index {
		return nil
	}
	if p.RulesIndex() < index {
		if err := p.engine.host.Meta().Refresh(ctx); err != nil {
			return err
		}
	}
	p.authn.Update()
	p.enforced.Store(index)
	return nil
}
