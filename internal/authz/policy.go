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

// Facts are what a policy is made of.
type Facts struct {
	// Closed: what no rule allows is refused.
	Closed bool
	Rules  []Rule
	// Blocked are subjects that nothing is allowed to.
	Blocked []string
	Tokens  []Issued
	// Issuers are the declarations in force by which tokens of other issuers count. They are the TokenID of who has shown one.
	Issuers []string
}

// Policy is what holds at a moment. It does not change.
type Policy struct {
	Facts
	// Unknown: what holds in the cluster has not come here yet, so that nobody can say who may read or write.
	Unknown bool

	blocked map[string]bool
	hashes  map[string]*Issued
	ids     map[string]bool
}

// NewPolicy makes one. The zero Facts are an open cluster without rules.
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

// Same reports whether two policies decide alike.
func (p *Policy) Same(other *Policy) bool {
	return p.Unknown == other.Unknown && reflect.DeepEqual(p.Facts, other.Facts)
}

// Token finds a token by its hash; nil: there is none.
func (p *Policy) Token(hash string) *Issued { return p.hashes[hash] }

// Decision says whether something is allowed, and why.
type Decision struct {
	Allowed bool
	// By is the rule that allows it, or what else decided.
	By string

	anew    bool                  // the caller must be identified again, which is no refusal
	err     error                 // for whom nothing is allowed; nil: no rule allows this
	refused atomic.Pointer[entry] // where the refusals are counted; nil: not yet
}

// Decide says whether somebody may do something to a topic, a kind of entities or a subscription; without one, to all, or to the cluster.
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

// Err is what a refused caller gets: unauthenticated or forbidden. It is made when it is asked for, since an open cluster refuses nobody.
func (d *Decision) Err(who *Identity, a Action, what []byte) error {
	switch {
	case d.Allowed:
		return nil
	case d.err != nil:
		return d.err
	}
	return refusal(who, a, string(what))
}

// rights are what a policy says of an identity.
type rights struct {
	policy *Policy
	// always is the answer to whatever is asked; nil: the rules say.
	always *Decision
	rules  []*Rule
	known  atomic.Pointer[map[question]*Decision]
}

type question struct {
	action Action
	what   string
}

// mostKnown bounds the decisions that are remembered of an identity; others are made again each time.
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
	r.known.CompareAndSwap(was, &next) // otherwise it is made again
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

// always decides what no rule is asked for.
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

// refusal names caller, action and topic. Who has shown nothing is asked who it is.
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

// RulesOf lists the names of the rules that name an identity.
func (p *Policy) RulesOf(who *Identity) (all []string) {
	for _, r := range p.rightsOf(who).rules {
		all = append(all, r.Name)
	}
	return all
}

// ActionsOf lists what an identity may do at least somewhere.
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

// Admins lists the subjects that rules make admins, without those that are blocked.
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
