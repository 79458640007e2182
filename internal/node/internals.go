package node

import (
	"github.com/gesta-db/gesta/internal/apply/viewuse"
	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/cluster"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/subscription/runner"
)

// Internals exposes the components of a started node to the tests in test/integration, which run nodes in process and
// need to observe and disturb more than the API allows. It bypasses access control; product code must not use it.
type Internals struct {
	Config        Config
	Host          *cluster.Host
	Health        *health.Registry
	Router        *router.Router
	Authn         *authn.Server
	Authorizer    *authz.Enforcer
	Subscriptions *runner.Subscriptions
	Sources       *source.Sources
	ViewUse       *viewuse.Tracker
	AdminToken    string   // the token in the data directory's admin token file
	Listeners     []string // the names of the built-in listeners
	// StateVersions returns the state versions that the handlers of an entity kind write, as far as this node knows.
	StateVersions func(kind string) []uint32
}

// Internals returns the node's components, for tests.
func (n *Node) Internals() Internals {
	var listeners []string
	for _, l := range builtinListeners() {
		listeners = append(listeners, l.name)
	}
	return Internals{
		Config: n.config, Host: n.engine.host, Health: n.health, Router: n.engine.router, Authn: n.authn, Authorizer: &n.authorizer,
		ViewUse:       n.viewUse,
		Subscriptions: n.subscriptions, Sources: n.sources, AdminToken: n.access.Admin.Token(), Listeners: listeners,
		StateVersions: n.states.Versions,
	}
}
