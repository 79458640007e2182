package node

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/cluster"
)

// initialAccessEnforced is the value of initial_access that makes a new cluster enforce access control from the start.
const initialAccessEnforced = "closed"

var initialAccess = []string{"open", initialAccessEnforced}

func (c *Config) checkInitialAccess() error {
	if !slices.Contains(initialAccess, c.InitialAccess) {
		return invalidSetting("initial_access", "is %q; it must be one of %s", c.InitialAccess, strings.Join(initialAccess, ", "))
	}
	return nil
}

// checkBootstrap refuses to bootstrap a multi-node cluster in enforced mode without mutual TLS, because the nodes would
// reject each other.
func (c *Config) checkBootstrap(f *cluster.Forming) error {
	if c.InitialAccess == initialAccessEnforced && max(len(f.Initial), f.Count) > 1 && c.Cluster.PeerCA == "" {
		return invalidSetting("initial_access", "is closed, which requires nodes to authenticate each other; set tls.cert, tls.key and tls.peer_ca on every node, or set initial_access to open")
	}
	return nil
}

// warnIfPermissive logs a warning if initial_access requests enforced mode but the existing cluster is permissive.
func (n *Node) warnIfPermissive() {
	if p := n.judge.Policy(); n.config.InitialAccess == initialAccessEnforced && !p.Closed && !p.Unknown {
		n.log.Warn("access control is disabled: initial_access=closed applies only to a new cluster; run gesta access enable to enforce it")
	}
}
