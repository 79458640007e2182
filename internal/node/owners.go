package node

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention/ownership"
)

// WithOwnership adjusts the dependencies of erasure by owner, for tests.
func WithOwnership(change func(*ownership.Options)) Option {
	return func(o *options) { o.ownership = change }
}

// startOwners registers the API for erasure by owner. resumeErasures starts its worker.
func (n *Node) startOwners(o *options) {
	e := n.engine
	opts := ownership.Options{
		Meta: e.host.Meta(), Router: e.router, Erasures: n.erasures, Authorize: n.gateway.Allow, CallPeers: e.callOthers,
		Losses: e.losses(), NewestRemoval: e.newestRemoval, TypeConflict: n.resources.OwnerConflict,
		Schemas: func() event.SchemaView { return e.schemas.View() },
		Limits:  &n.config.Limits, Clock: o.clock, Health: n.health,
	}
	if o.ownership != nil {
		o.ownership(&opts)
	}
	n.owners = ownership.New(opts)
	gestav1.RegisterOwnersServer(n.gateway.Admin(), n.owners)
	n.owners.ServePeers(&e.mux)
}
