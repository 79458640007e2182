package authz

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

// PolicySpec holds the inputs of a Policy.
type PolicySpec struct {
	// Enforced selects enforced mode, in which requests that no rule allows are denied.
	Enforced bool
	Rules    []Rule
	// Blocked lists the subjects that are denied everything.
	Blocked []string
	Tokens  []IssuedToken
	// Issuers lists the IDs of the current OIDC issuer resources. An identity from an OIDC token has one as its
	// TokenID.
	Issuers []string
	// Workers maps each subscription and source, as a target of Operate, to the patterns of the topics that it reads or
	// writes. It is needed only if a rule limits Operate.
	Workers map[string][]string
}

// Policy is an immutable snapshot of the access control configuration.
type Policy struct {
	PolicySpec
	// NotLoaded is set until this node has loaded the cluster's configuration. Until then, reads and writes cannot be
	// authorized.
	NotLoaded bool

	blocked map[string]bool
	hashes  map[string]*TokenSecret
	ids     map[string]*TokenSecret // nil for an issuer
}

// TokenSecret is a secret and the token to which it belongs.
type TokenSecret struct {
	Secret
	Token *IssuedToken
}

// NewPolicy builds a Policy. The zero PolicySpec is permissive mode without rules.
func NewPolicy(f PolicySpec) *Policy {
	p := &Policy{PolicySpec: f, blocked: map[string]bool{}, hashes: map[string]*TokenSecret{}, ids: map[string]*TokenSecret{}}
	for _, subject := range f.Blocked {
		p.blocked[subject] = true
	}
	for _, id := range f.Issuers {
		p.ids[id] = nil
	}
	for i := range f.Tokens {
		t := &f.Tokens[i]
		for _, s := range t.secrets() {
			secret := &TokenSecret{Secret: s, Token: t}
			p.hashes[s.Hash], p.ids[s.ID] = secret, secret
		}
	}
	return p
}

// Equal reports whether two policies have the same configuration.
func (p *Policy) Equal(other *Policy) bool {
	return p.NotLoaded == other.NotLoaded && reflect.DeepEqual(p.PolicySpec, other.PolicySpec)
}

// Token returns the secret with the given hash, or nil if there is none.
func (p *Policy) Token(hash string) *TokenSecret { return p.hashes[hash] }

// Expires returns when an identity's credentials expire, or zero if they do not. That is earlier than Identity.Expires
// if its token has been rotated since it authenticated.
func (p *Policy) Expires(identity *Identity) time.Time { return p.permissionsOf(identity).expires }

// Decision is the result of an access check and its reason.
type Decision struct {
	Allowed bool
	// Reason names the rule that allowed the request, or another reason for the decision.
	Reason string

	reauthenticate bool                        // the caller must authenticate again; not recorded as a denial
	err            error                       // set if the caller is denied everything; nil if merely no rule matches
	denial         atomic.Pointer[denialEntry] // entry that counts these denials; nil before the first
}

// Decide checks whether an identity may perform an action on a topic, entity kind or subscription. An empty name means
// all of them, or the cluster. For Operate, the name has a prefix such as SubscriptionTarget.
func (p *Policy) Decide(identity *Identity, a Action, target []byte) *Decision {
	r := p.permissionsOf(identity)
	if known := r.decisions.Load(); known != nil {
		if d := (*known)[decisionKey{a, string(target)}]; d != nil {
			return d
		}
	}
	d := r.decide(identity, a, target)
	r.cache(decisionKey{a, string(target)}, d)
	return d
}

// Err returns the Unauthenticated or Forbidden error for a denial. It is built on demand, because permissive mode never
// needs it.
func (d *Decision) Err(identity *Identity, a Action, target []byte) error {
	switch {
	case d.Allowed:
		return nil
	case d.err != nil:
		return d.err
	}
	return errDenied(identity, a, string(target))
}

// permissions caches one policy's matching rules and decisions for one identity.
type permissions struct {
	policy *Policy
	// override, if not nil, is the decision for every request, regardless of the rules.
	override  *Decision
	rules     []*Rule
	expires   time.Time
	decisions atomic.Pointer[map[decisionKey]*Decision]
}

type decisionKey struct {
	action Action
	target string
}

// maxCachedDecisions limits the decisions cached per identity. Further decisions are recomputed each time.
const maxCachedDecisions = 1024

func (r *permissions) cache(q decisionKey, d *Decision) {
	next := map[decisionKey]*Decision{}
	previous := r.decisions.Load()
	if previous != nil {
		if len(*previous) == maxCachedDecisions {
			return
		}
		maps.Copy(next, *previous)
	}
	next[q] = d
	r.decisions.CompareAndSwap(previous, &next) // after a lost race, the decision is simply recomputed
}

func (r *permissions) decide(identity *Identity, a Action, target []byte) *Decision {
	if r.override != nil {
		return r.override
	}
	if a == GetIdentity {
		return &Decision{Allowed: true, Reason: "allowed for all callers"}
	}
	for _, rule := range r.rules {
		if rule.allows(a, target, r.policy.Workers) {
			return &Decision{Allowed: true, Reason: "rule " + rule.Name}
		}
	}
	if a == Discover && identity.Subject != "" {
		return &Decision{Allowed: true, Reason: "allowed for all authenticated callers"}
	}
	return &Decision{Reason: "no rule allows it"}
}

func (p *Policy) permissionsOf(identity *Identity) *permissions {
	if r := identity.cached.Load(); r != nil && r.policy == p {
		return r
	}
	r := &permissions{policy: p, override: p.override(identity), expires: identity.Expires}
	if s := p.ids[identity.TokenID]; s != nil && s.ID != s.Token.ID {
		r.expires = s.Expires
	}
	subjects := identity.subjects()
	for i := range p.Rules {
		if slices.ContainsFunc(p.Rules[i].Subjects, func(s string) bool { return slices.Contains(subjects, s) }) {
			r.rules = append(r.rules, &p.Rules[i])
		}
	}
	identity.cached.Store(r)
	return r
}

// override returns the decision for an identity to which the rules do not apply, or nil if they do.
func (p *Policy) override(identity *Identity) *Decision {
	_, current := p.ids[identity.TokenID]
	switch {
	case identity.Server, identity.Admin:
		return &Decision{Allowed: true, Reason: identity.AuthMethod}
	case identity.AuthErr != nil:
		return &Decision{Reason: identity.AuthErr.Error(), reauthenticate: errs.CodeOf(identity.AuthErr) == errs.Unavailable, err: identity.AuthErr}
	case !strings.HasPrefix(identity.Subject, "token:") && identity.TokenID != "" && !current:
		return &Decision{Reason: "the token's issuer was modified", reauthenticate: true, err: errs.New(errs.Unavailable,
			"the issuer of the token for %s was modified or deleted; nothing was written; retry to validate the token again", identity.Subject)}
	case identity.TokenID != "" && !current:
		return &Decision{Reason: "the token was revoked", err: errRevoked(identity)}
	}
	for _, subject := range identity.subjects() {
		if p.blocked[subject] {
			return &Decision{Reason: "the subject is blocked", err: errs.New(errs.Forbidden, "%s is blocked; an admin can unblock it with `gesta access unblock %s`",
				subject, usertext.ShellWord(subject)).
				With("reason", "blocked")}
		}
	}
	return nil
}

func errRevoked(identity *Identity) error {
	return errs.New(errs.Unauthenticated, "%s was revoked or rotated; request a new token", identity.Subject).With("reason", "revoked")
}

func (p *Policy) errExpired(identity *Identity, now time.Time) error {
	remedy := "get a new token and resume"
	if strings.HasPrefix(identity.Subject, "cert:") {
		remedy = "renew the client certificate and reconnect"
	} else if s := p.ids[identity.TokenID]; s != nil && s.ID != s.Token.ID {
		remedy = "the token was rotated; use its new secret"
	}
	return errs.New(errs.Unauthenticated, "credentials for %s expired at %s (now %s); %s",
		identity.Subject, p.Expires(identity).UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339), remedy).With("reason", "expired")
}

// errDenied returns an error that names the caller, action and topic. An anonymous caller is asked to authenticate.
func errDenied(identity *Identity, a Action, target string) error {
	operation := a.String()
	switch {
	case a.general() == Admin:
		operation = "perform admin operations"
	case target != "":
		operation += " " + target
	case a.TopicScoped():
		operation += " all topics"
	}
	if identity.Subject == "" {
		return errs.New(errs.Unauthenticated, "authentication is required to %s: provide a token (--token-file or GESTA_TOKEN) or a client certificate", operation).
			With("reason", "no_credentials")
	}
	remedy := "an admin can add one, or inspect the rules with `gesta access check`"
	if a == ShareCursor {
		remedy = "choose another name, or ask an admin to list the cursor in the `cursors` field of your rule"
	}
	if identity.GroupsNote != "" {
		remedy += "; note that " + identity.GroupsNote
	}
	return errs.New(errs.Forbidden, "%s is not permitted to %s: no access rule allows it; %s", identity.Subject, operation, remedy).
		With("subject", identity.Subject).With("action", a.String()).With("topic", target)
}

// RulesOf returns the names of the rules that match an identity.
func (p *Policy) RulesOf(identity *Identity) (all []string) {
	for _, r := range p.permissionsOf(identity).rules {
		all = append(all, r.Name)
	}
	return all
}

// ActionsOf returns the actions that an identity may perform on at least one resource. For compatibility, Admin stands
// for Erase, ManageViews and Query, which are listed only if a rule names them.
func (p *Policy) ActionsOf(identity *Identity) (all []string) {
	r := p.permissionsOf(identity)
	for i, name := range actionNames {
		a := Action(i + 1)
		listedForAdmin := a <= Admin
		may := r.override != nil && r.override.Allowed && listedForAdmin
		for _, rule := range r.rules {
			may = may || r.override == nil && (slices.Contains(rule.Actions, a) || slices.Contains(rule.Actions, Admin) && listedForAdmin)
		}
		if may {
			all = append(all, name)
		}
	}
	return all
}

// Admins returns the subjects that rules grant Admin, excluding blocked ones.
func (p *Policy) Admins() []string {
	all := map[string]bool{}
	for i := range p.Rules {
		if !slices.Contains(p.Rules[i].Actions, Admin) {
			continue
		}
		for _, s := range p.Rules[i].Subjects {
			all[s] = !p.blocked[s]
		}
	}
	maps.DeleteFunc(all, func(_ string, admin bool) bool { return !admin })
	return slices.Sorted(maps.Keys(all))
}
