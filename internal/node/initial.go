package node

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/cluster"
)

// beginsClosed is the initial_access of a cluster that refuses what no rule allows from its first moment on.
const beginsClosed = "closed"

var initialAccess = []string{"open", beginsClosed}

func (c *Config) checkInitialAccess() error {
	if !slices.Contains(initialAccess, c.InitialAccess) {
		return refuse("initial_access", "is %q; it must be one of %s", c.InitialAccess, strings.Join(initialAccess, ", "))
	}
	return nil
}

// checkFounding refuses to found a closed cluster whose nodes would turn each other away.
func (c *Config) checkFounding(f *cluster.Forming) error {
	if c.InitialAccess == beginsClosed && max(len(f.Initial), f.Count) > 1 && c.Cluster.PeerCA == "" {
		return refuse("initial_access", "is closed, which requires nodes to authenticate each other; set tls.cert, tls.key and tls.peer_ca on every node, or set initial_access to open")
	}
	return nil
}

// compareAccess warns who may believe that the cluster is closed.
func (n *Node) compareAccess() {
	if p := n.judge.Policy(); n.config.InitialAccess == beginsClosed && !p.Closed && !p.Unknown {
		n.log.Warn("access control is disabled and all requests are allowed: initial_access=closed applies only to a new cluster; run gesta access enable to enforce it")
	}
}
