package node

import (
	"slices"

	"github.com/gesta-db/gesta/internal/admin/audit"
	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/auth/oidc"
	"github.com/gesta-db/gesta/internal/authz"
)

// initAdminAuth generates the admin token and writes it to the data directory. If the write fails, for example because
// the disk is full or read-only, the node still starts, but no caller can obtain the token.
func (n *Node) initAdminAuth(o *options) error {
	admin, err := authn.NewAdminAuth(n.config.AdminTokenFile, n.config.Insecure, n.config.loopbackOnly(o))
	if err != nil {
		return err
	}
	n.adminAuth.Store(admin)
	n.access = authn.Authorizer{Rules: &n.authorizer, Admin: admin}
	if err := n.dataDir.WritePrivate(authn.TokenName, []byte(admin.Token()+"\n")); err != nil {
		n.log.Warn("failed to write the admin token; commands that require it are denied until the next start", "file", authn.TokenName, "error", err)
	}
	return nil
}

// loopbackOnly reports whether the node listens only on loopback addresses.
func (c *Config) loopbackOnly(o *options) bool {
	all := append(c.addresses(), o.addresses()...)
	return !slices.ContainsFunc(all, func(a address) bool { return a.addr != "" && !authn.IsLoopback(a.addr) })
}

// newAuditLog creates the audit log, and registers its health check.
func (n *Node) newAuditLog(o *options) *audit.Log {
	group := n.engine.host.Meta()
	log := audit.New(audit.Options{
		Policy: group.AuditPolicy, Refresh: group.Refresh, Resource: group.Resource, Submit: n.engine.router.Submit,
		EventBytes: n.config.Limits.EventBytes, Node: n.ID(), Clock: o.clock, Logger: n.log.With("part", "audit"),
	})
	n.health.Register(log.Problems)
	return log
}

// initAuthn creates the authentication server. It must run before the gateway is created.
func (n *Node) initAuthn(o *options) {
	host, peers, log := n.engine.host, n.engine.peers, n.log.With("part", "access")
	issuers := oidc.New(oidc.Options{Now: o.clock.Now, Load: n.dataDir.LoadKeys, Store: n.dataDir.StoreKeys, Logger: log})
	n.issuers = issuers
	var anonymous []string
	if n.config.CompatSubject == "" {
		for _, d := range o.extraServers {
			anonymous = append(anonymous, d.Name)
		}
	}
	opts := authn.Options{
		Store: host.Meta().ForWorkers(), Enforcer: &n.authorizer, Clock: o.clock, AdminTokenSource: n.access.Admin.TokenSource, NodeID: n.ID(), Restarted: !n.dataDir.Fresh, Issuers: issuers,
		CallPeers: n.engine.callMembers, AuthorizeChange: n.access.CheckAccessChange, Logger: log,
		StateLoaded:         func() bool { return peers == nil || host.AccessKnown() },
		EnforcementBlockers: func() []string { return authn.EnforcementWarnings(n.ID(), anonymous, issuers.Problems()) },
		OnDenial: func(r authz.Denial) {
			n.metrics.rejected.WithLabelValues(r.Action).Add(float64(r.Count))
			n.log.Warn("request denied", "caller", r.Subject, "addr", r.Addr, "program", r.Program, "action", r.Action, "topic", r.Topic, "reason", r.Reason, "times", r.Count)
			n.gateway.Audit().Denied(r)
		},
	}
	if peers != nil {
		opts.MissingPeerCredentials = func() string { return peers.auth.Problem(n.certificates.peerLeaf()) }
	}
	n.authn = authn.New(opts)
	n.authn.Update()
}
