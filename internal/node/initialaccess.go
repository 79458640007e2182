package node

import (
	"log/slog"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/cluster"
)

// initialAccess lists the values of initial_access. open and closed are synonyms of permissive and enforced.
var initialAccess = []string{"permissive", "enforced", "open", "closed"}

// StartsEnforced reports whether a new cluster enforces access control from the start.
func (c *Config) StartsEnforced() bool {
	return c.InitialAccess == "enforced" || c.InitialAccess == "closed"
}

func (c *Config) checkInitialAccess() error {
	if !slices.Contains(initialAccess, c.InitialAccess) {
		return invalidSetting("initial_access", "is %q; it must be one of %s", c.InitialAccess, strings.Join(initialAccess, ", "))
	}
	return nil
}

// checkBootstrap refuses to bootstrap a multi-node cluster in enforced mode without mutual TLS, because the nodes would
// reject each other.
func (c *Config) checkBootstrap(f *cluster.BootstrapConfig) error {
	if c.StartsEnforced() && max(len(f.Initial), f.Count) > 1 && c.Cluster.PeerCA == "" {
		return invalidSetting("initial_access", "is %s, which requires nodes to authenticate each other; set tls.cert, tls.key and tls.peer_ca on every node, or set initial_access to permissive", c.InitialAccess)
	}
	return nil
}

// warnIfPermissive logs a warning if initial_access requests enforced mode but the existing cluster is permissive.
func (c *Config) warnIfPermissive(log *slog.Logger, p *authz.Policy) {
	if c.StartsEnforced() && !p.Enforced && !p.NotLoaded {
		log.Warn("access control is disabled: initial_access applies only to a new cluster; run gesta access enable to enforce it")
	}
}
