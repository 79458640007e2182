package node

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/auth/authn"
	"github.com/gesta-db/gesta/internal/auth/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/gateway"
)

// authorizer applies the access rules to the gateway's callers.
type authorizer struct{ rules *authz.Enforcer }

// Authorize returns an error unless the caller may perform the action on the topic.
func (a authorizer) Authorize(caller gateway.Caller, action gateway.Action, topic []byte) error {
	return a.rules.Allow(identityOf(caller), action, topic)
}

// Sees reports whether the caller may perform the action on the topic. It is used to filter responses.
func (a authorizer) Sees(caller gateway.Caller, action gateway.Action, topic []byte) bool {
	return a.rules.May(identityOf(caller), action, topic)
}

// Grant authorizes a long-lived call and returns its grant.
func (a authorizer) Grant(caller gateway.Caller, action gateway.Action, topic []byte) (*authz.Grant, error) {
	return a.rules.Grant(identityOf(caller), action, topic)
}

// identityOf returns the caller's authenticated identity. A program that embeds the node acts as the server itself.
func identityOf(caller gateway.Caller) *authz.Identity {
	if caller.Identity == nil && caller.Local {
		return authz.Server()
	}
	return caller.Identity
}

// initAuthn creates the authentication server. It must run before the gateway is created.
func (n *Node) initAuthn(o *options) {
	group := n.engine.host.Meta()
	n.issuers = n.newIssuers(o)
	n.authn = authn.New(authn.Options{
		Store: group, Known: func() bool { return n.engine.peers == nil || n.engine.host.AccessKnown() }, Enforcer: &n.authorizer, Clock: o.clock, Own: n.adminAuth.tokenSource, Self: n.ID(), Ran: !n.dataDir.Fresh, Issuers: n.issuers,
		Others: n.engine.callMembers, MayChange: n.checkAccessChange, Logger: n.log.With("part", "access"),
		Obstacles: func() []string { return n.enforcementWarnings(o) }, Unproved: func() string { return n.peerAuthProblem(o) },
		Refused: func(r authz.Refusal) {
			n.metrics.refused.WithLabelValues(r.Action).Add(float64(r.Count))
			n.log.Warn("request denied", "caller", r.Subject, "addr", r.Addr, "program", r.Program, "action", r.Action, "topic", r.Topic, "reason", r.Reason, "times", r.Count)
		},
	})
	n.authn.Update()
}

// serveAccess registers the access-control API.
func (n *Node) serveAccess() {
	gestav1.RegisterAccessServer(n.gate.Admin(), n.authn)
	n.authn.ServePeers(&n.engine.mux)
}

// awaitAccess waits, for a limited time, until a joining node has received the access-control state. After a timeout,
// startup continues and the node denies reads and writes until the state arrives.
func (n *Node) awaitAccess(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, meta.LeaderTimeout)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for !n.authn.Known() {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
	n.authn.Update()
}

// enforcementWarnings lists the problems that enabling access control would cause on this node.
func (n *Node) enforcementWarnings(o *options) (all []string) {
	if n.config.CompatSubject == "" {
		for _, d := range o.extraServers {
			all = append(all, "clients of the "+d.Name+" listener on node "+n.ID()+" usually send no credentials and would be denied; assign them a subject with the compat_subject setting")
		}
	}
	for _, what := range n.issuers.Problems() {
		all = append(all, "on node "+n.ID()+", "+what)
	}
	return all
}

// checkAccessChange returns an error unless the caller may change the access-control configuration. The check applies
// in permissive mode too, because the change takes effect once access control is enforced.
func (n *Node) checkAccessChange(caller gateway.Caller) error {
	if n.isTrusted(caller) {
		return nil
	}
	return errs.New(errs.Forbidden, "this node is exposed to the network, so only an admin may change access control; run gesta on the node's host as a user who can read the data directory, or pass the token in %s with --token-file or GESTA_TOKEN", TokenName)
}

// checkExternalAccess returns an error unless the caller may apply resources that connect to external systems. Without
// this check, any caller could make use of the node's secrets.
func (n *Node) checkExternalAccess(caller gateway.Caller) error {
	if n.isTrusted(caller) {
		return nil
	}
	return n.adminAuth.checkExternal(caller)
}

// isTrusted reports whether the caller may change access control or apply resources that connect to external systems.
// If access control is enforced, that requires the Admin permission. In permissive mode, the caller must either be
// authenticated and have that permission, or pass adminAuth.checkExternal. The permission is checked again here,
// because access control may have been enabled after the gateway admitted the request.
func (n *Node) isTrusted(caller gateway.Caller) bool {
	enforced, identity := n.authorizer.Policy().Closed, identityOf(caller)
	if (enforced || identity != nil && identity.Subject != "") && n.authorizer.Admits(identity, authz.Admin, nil) {
		return true
	}
	return !enforced && n.adminAuth.checkExternal(caller) == nil
}
