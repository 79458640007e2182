package authz

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// PolicySpec holds the inputs of a Policy.
type Facts struct {
	// Closed selects enforced mode, in which requests that no rule allows are denied.
	Closed bool
	Rules  []Rule
	// Blocked lists the subjects that are denied everything.
	Blocked []string
	Tokens  []Issued
	// Issuers lists the IDs of the current OIDC issuer resources. An identity from an OIDC token has one as its
	// TokenID.
	Issuers []string
}

// Policy is an immutable snapshot of the access control configuration.
type Policy struct {
	Facts
	// Unknown is set until this node has loaded the cluster's configuration. Until then, reads and writes cannot be
	// authorized.
	Unknown bool

	blocked map[string]bool
	hashes  map[string]*Issued
	ids     map[string]bool
}

// NewPolicy builds a Policy. The zero PolicySpec is permissive mode without rules.
func NewPolicy(f Facts) *Policy {
	p := &Policy{Facts: f, blocked: map[string]bool{}, hashes: map[string]*Issued{}, ids: map[string]bool{}}
	for _, subject := range f.Blocked {
		p.blocked[subject] = true
	}
	for _, id := range f.Issuers {
		p.ids[id] = true
	}
	for i := range f.Tokens {
		p.hashes[f.Tokens[i].Hash], p.ids[f.Tokens[i].ID] = &f.Tokens[i], true
	}
	return p
}

// Same reports whether two policies have the same configuration.
func (p *Policy) Same(other *Policy) bool {
	return p.Unknown == other.Unknown && reflect.DeepEqual(p.Facts, other.Facts)
}

// Token returns the token with the given hash, or nil if there is none.
func (p *Policy) Token(hash string) *Issued { return p.hashes[hash] }

// Decision is the result of an access check and its reason.
type Decision struct {
	Allowed bool
	// By names the rule that allowed the request, or another reason for the decision.
	By string

	anew    bool                  // the caller must authenticate again; not recorded as a denial
	err     error                 // set if the caller is denied everything; nil if merely no rule matches
	refused atomic.Pointer[entry] // entry that counts these denials; nil before the first
}

// Decide checks whether an identity may perform an action on a topic, entity kind or subscription. An empty name means
// all of them, or the cluster.
func (p *Policy) Decide(who *Identity, a Action, what []byte) *Decision {
	r := p.rightsOf(who)
	if known := r.known.Load(); known != nil {
		if d := (*known)[question{a, string(what)}]; d != nil {
			return d
		}
	}
	d := r.decide(who, a, what)
	r.remember(question{a, string(what)}, d)
	return d
}

// Err returns the Unauthenticated or Forbidden error for a denial. It is built on demand, because permissive mode never
// needs it.
func (d *Decision) Err(who *Identity, a Action, what []byte) error {
	switch {
	case d.Allowed:
		return nil
	case d.err != nil:
		return d.err
	}
	return refusal(who, a, string(what))
}

// permissions caches one policy's matching rules and decisions for one identity.
type rights struct {
	policy *Policy
	// override, if not nil, is the decision for every request, regardless of the rules.
	always *Decision
	rules  []*Rule
	known  atomic.Pointer[map[question]*Decision]
}

type question struct {
	action Action
	what   string
}

// maxCachedDecisions limits the decisions cached per identity. Further decisions are recomputed each time.
const mostKnown = 1024

func (r *rights) remember(q question, d *Decision) {
	next := map[question]*Decision{}
	was := r.known.Load()
	if was != nil {
		if len(*was) == mostKnown {
			return
		}
		maps.Copy(next, *was)
	}
	next[q] = d
	r.known.CompareAndSwap(was, &next) // after a lost race, the decision is simply recomputed
}

func (r *rights) decide(who *Identity, a Action, what []byte) *Decision {
	if r.always != nil {
		return r.always
	}
	if a == Greet {
		return &Decision{Allowed: true, By: "allowed for all callers"}
	}
	for _, rule := range r.rules {
		if rule.allows(a, what) {
			return &Decision{Allowed: true, By: "rule " + rule.Name}
		}
	}
	if a == Find && who.Subject != "" {
		return &Decision{Allowed: true, By: "allowed for all authenticated callers"}
	}
	return &Decision{By: "no rule allows it"}
}

func (p *Policy) rightsOf(who *Identity) *rights {
	if r := who.judged.Load(); r != nil && r.policy == p {
		return r
	}
	r := &rights{policy: p, always: p.always(who)}
	subjects := who.subjects()
	for i := range p.Rules {
		if slices.ContainsFunc(p.Rules[i].Subjects, func(s string) bool { return slices.Contains(subjects, s) }) {
			r.rules = append(r.rules, &p.Rules[i])
		}
	}
	who.judged.Store(r)
	return r
}

// override returns the decision for an identity to which the rules do not apply, or nil if they do.
func (p *Policy) always(who *Identity) *Decision {
	switch {
	case who.Server, who.Admin:
		return &Decision{Allowed: true, By: who.By}
	case who.Flaw != nil:
		return &Decision{By: who.Flaw.Error(), anew: errs.CodeOf(who.Flaw) == errs.Unavailable, err: who.Flaw}
	case !strings.HasPrefix(who.Subject, "token:") && who.TokenID != "" && !p.ids[who.TokenID]:
		return &Decision{By: "the token's issuer was modified", anew: true, err: errs.New(errs.Unavailable,
			"the issuer of the token for %s was modified or deleted; nothing was written: retry to validate the token again", who.Subject)}
	case who.TokenID != "" && !p.ids[who.TokenID]:
		return &Decision{By: "the token was revoked", err: errRevoked(who)}
	}
	for _, subject := range who.subjects() {
		if p.blocked[subject] {
			return &Decision{By: "the subject is blocked", err: errs.New(errs.Forbidden, "%s is blocked; an admin can unblock it with `gesta access unblock %[1]s`", subject).
				With("reason", "blocked")}
		}
	}
	return nil
}

func errRevoked(who *Identity) error {
	return errs.New(errs.Unauthenticated, "%s was revoked; request a new token", who.Subject).With("reason", "revoked")
}

func errExpired(who *Identity, now time.Time) error {
	return errs.New(errs.Unauthenticated, "credentials for %s expired at %s (now %s); get a new token and resume",
		who.Subject, who.Until.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339)).With("reason", "expired")
}

// errDenied returns an error that names the caller, action and topic. An anonymous caller is asked to authenticate.
func refusal(who *Identity, a Action, what string) error {
	doing := a.String()
	switch {
	case a == Admin:
		doing = "perform admin operations"
	case what != "":
		doing += " " + what
	case a.Topical():
		doing += " all topics"
	}
	if who.Subject == "" {
		return errs.New(errs.Unauthenticated, "authentication is required to %s: provide a token (--token-file or GESTA_TOKEN) or a client certificate", doing).
			With("reason", "no_credentials")
	}
	return errs.New(errs.Forbidden, "%s is not permitted to %s: no access rule allows it; an admin can add one, or inspect the rules with `gesta access check`", who.Subject, doing).
		With("subject", who.Subject).With("action", a.String()).With("topic", what)
}

// RulesOf returns the names of the rules that match an identity.
func (p *Policy) RulesOf(who *Identity) (all []string) {
	for _, r := range p.rightsOf(who).rules {
		all = append(all, r.Name)
	}
	return all
}

// ActionsOf returns the actions that an identity may perform on at least one resource.
func (p *Policy) ActionsOf(who *Identity) (all []string) {
	r := p.rightsOf(who)
	for i, name := range names {
		a := Action(i + 1)
		may := r.always != nil && r.always.Allowed
		for _, rule := range r.rules {
			may = may || r.always == nil && (slices.Contains(rule.Actions, a) || slices.Contains(rule.Actions, Admin))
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
