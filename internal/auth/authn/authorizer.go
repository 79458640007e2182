package authn

import (
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Authorizer applies the access rules to callers. It implements the gateway's interface of the same name.
type Authorizer struct {
	Rules *authz.Enforcer
	Admin *AdminAuth
}

// Authorize returns an error unless the caller may perform the action on the topic.
func (a Authorizer) Authorize(caller admin.Caller, action authz.Action, topic []byte) error {
	return a.Rules.Allow(identityOf(caller), action, topic)
}

// AuthorizeView completes the check of a call that concerns a view of the topic; see authz.Enforcer.AllowView.
func (a Authorizer) AuthorizeView(caller admin.Caller, admitted authz.Action, topic string) error {
	return a.Rules.AllowView(identityOf(caller), admitted, topic)
}

// IsAllowed reports whether the caller may perform the action on the topic. It is used to filter responses.
func (a Authorizer) IsAllowed(caller admin.Caller, action authz.Action, topic []byte) bool {
	return a.Rules.Permits(identityOf(caller), action, topic)
}

// WouldAllow reports whether an action would be allowed in enforced mode.
func (a Authorizer) WouldAllow(caller admin.Caller, action authz.Action, topic []byte) bool {
	return a.Rules.RulesAllow(identityOf(caller), action, topic)
}

// Grant authorizes a long-lived call and returns its grant.
func (a Authorizer) Grant(caller admin.Caller, action authz.Action, topic []byte) (*authz.Grant, error) {
	return a.Rules.Grant(identityOf(caller), action, topic)
}

// identityOf returns the caller's authenticated identity. A program that embeds the node acts as the server itself.
func identityOf(caller admin.Caller) *authz.Identity {
	if caller.Identity == nil && caller.Local {
		return authz.Server()
	}
	return caller.Identity
}

// CheckAccessChange returns an error unless the caller may change the access-control configuration. The check applies
// in permissive mode too, because the change takes effect once access control is enforced.
func (a Authorizer) CheckAccessChange(caller admin.Caller) error {
	if a.isTrusted(caller) {
		return nil
	}
	return errs.New(errs.Forbidden, "this node is exposed to the network, so only an admin may change access control; run gesta on the node's host as a user who can read the data directory, or pass the token in %s with --token-file or GESTA_TOKEN", TokenName)
}

// CheckExternalAccess returns an error unless the caller may apply resources that connect to external systems. Without
// this check, any caller could make use of the node's secrets.
func (a Authorizer) CheckExternalAccess(caller admin.Caller) error {
	if a.isTrusted(caller) {
		return nil
	}
	return a.Admin.checkExternal(caller)
}

// isTrusted reports whether the caller may change access control or apply resources that connect to external systems.
// If access control is enforced, that requires the Admin permission. In permissive mode, the caller must either be
// authenticated and have that permission, or pass AdminAuth.checkExternal. The permission is checked again here,
// because access control may have been enabled after the gateway admitted the request.
func (a Authorizer) isTrusted(caller admin.Caller) bool {
	enforced, identity := a.Rules.Policy().Enforced, identityOf(caller)
	if (enforced || identity != nil && identity.Subject != "") && a.Rules.RulesAllow(identity, authz.Admin, nil) {
		return true
	}
	return !enforced && a.Admin.checkExternal(caller) == nil
}

// EnforcementWarnings lists the problems that enabling access control would cause on a node. anonymous names its
// listeners whose clients have no subject, and issuerProblems describes the OIDC issuers that it cannot use.
func EnforcementWarnings(node string, anonymous, issuerProblems []string) (all []string) {
	for _, name := range anonymous {
		all = append(all, "clients of the "+name+" listener on node "+node+" usually send no credentials and would be denied; assign them a subject with the compat_subject setting")
	}
	for _, what := range issuerProblems {
		all = append(all, "on node "+node+", "+what)
	}
	return all
}
