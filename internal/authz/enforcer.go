package authz

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Enforcer applies the current policy to callers. The zero value denies nothing. It is safe for concurrent use.
type Enforcer struct {
	policy  atomic.Pointer[Policy]
	now     atomic.Int64
	denials denialLog

	mu     sync.Mutex
	grants map[*Grant]struct{}
}

var (
	permissivePolicy = NewPolicy(PolicySpec{})
	anonymous        = &Identity{}
)

// Policy returns the current policy.
func (j *Enforcer) Policy() *Policy {
	if p := j.policy.Load(); p != nil {
		return p
	}
	return permissivePolicy
}

// Set installs a new policy and revokes the grants that it does not allow.
func (j *Enforcer) Set(p *Policy) {
	j.policy.Store(p)
	j.revokeStaleGrants()
}

// Tick sets the current time, revokes grants whose credentials have expired, and returns the denials that are due to be
// reported. Call it about once a second.
func (j *Enforcer) Tick(now time.Time) []Denial {
	j.now.Store(now.UnixNano())
	j.revokeStaleGrants()
	return j.denials.due(now, j.recheck)
}

// Allow returns an error if the caller may not perform the action in enforced mode. In permissive mode, it only records
// the would-be denial. A nil identity is anonymous.
func (j *Enforcer) Allow(identity *Identity, a Action, target []byte) error {
	if identity == nil {
		identity = anonymous
	}
	p := j.Policy()
	if p.NotLoaded {
		return checkBeforePolicy(identity, a)
	}
	target = target[:min(len(target), maxNameLen)] // no valid name is longer, and the name is cached
	d, expired := p.Decide(identity, a, target), j.expired(p, identity)
	if d.Allowed && !expired {
		return nil
	}
	if d.reauthenticate {
		if p.Enforced {
			return d.err
		}
		return nil
	}
	now := j.now.Load()
	by := d.Reason
	if expired {
		by = reasonExpired
	}
	j.denials.record(d, by, identity, a, target, now)
	switch {
	case !p.Enforced:
		return nil
	case expired:
		return p.errExpired(identity, time.Unix(0, now))
	}
	return d.Err(identity, a, target)
}

// AllowView completes the check of a request that was admitted with ManageResources or RebuildViews, once the topic of
// the view is known. An empty topic stands for a resource that is not a view.
func (j *Enforcer) AllowView(identity *Identity, admitted Action, topic string) error {
	switch {
	case j.RulesAllow(identity, admitted.general(), nil):
		return nil
	case !j.Policy().Enforced && !j.RulesAllow(identity, admitted, nil):
		return nil // the admission has recorded the would-be denial
	case topic == "":
		return j.Allow(identity, admitted.general(), nil)
	}
	return j.Allow(identity, ManageViews, []byte(topic))
}

// checkBeforePolicy decides a request before this node has loaded the policy. It allows only actions that change
// nothing and reveal no events, so that operators can see what the node is waiting for.
func checkBeforePolicy(identity *Identity, a Action) error {
	if identity.Server || identity.Admin || a == Observe || a == GetIdentity || a == Discover || a == Describe || a == Authenticate {
		return nil
	}
	return errs.New(errs.Unavailable, "this node has not loaded the access rules yet; nothing was written; retry, or use another node").With("reason", "access")
}

// Permits reports whether Allow would succeed, without recording a denial. Use it to filter items out of a response.
func (j *Enforcer) Permits(identity *Identity, a Action, target []byte) bool {
	return !j.Policy().Enforced || j.RulesAllow(identity, a, target)
}

// RulesAllow reports whether the rules allow an action, regardless of whether they are enforced.
func (j *Enforcer) RulesAllow(identity *Identity, a Action, target []byte) bool {
	if identity == nil {
		identity = anonymous
	}
	p := j.Policy()
	return p.Decide(identity, a, target).Allowed && !j.expired(p, identity)
}

// expired reports whether an identity's credentials have expired.
func (j *Enforcer) expired(p *Policy, identity *Identity) bool {
	return hasExpired(p.Expires(identity), time.Unix(0, j.now.Load()))
}

// reasonExpired is the denial reason for a caller whose credentials have expired.
const reasonExpired = "credentials expired"

// maxNameLen is the maximum length of a topic, kind or subscription name.
const maxNameLen = 255

// recheck returns the reason why a recorded request would still be denied, or "" if it would now be allowed.
func (j *Enforcer) recheck(e *denialEntry) string {
	p := j.Policy()
	switch d := p.Decide(e.identity, e.action, []byte(e.target)); {
	case j.expired(p, e.identity):
		return reasonExpired
	case d.Allowed, d.reauthenticate:
		return ""
	default:
		return d.Reason
	}
}

// Denials returns the actual or would-be denials since a time that the current policy would repeat. The result others
// counts denials that were not tracked because the table was full.
func (j *Enforcer) Denials(since time.Time) (all []Denial, others uint64) {
	return j.denials.list(since, j.recheck)
}

// Grant is the revocable permission of a long-lived call. The zero Grant is never revoked.
type Grant struct {
	enforcer *Enforcer
	identity *Identity
	action   Action
	target   []byte
	revoked  chan struct{}
	err      error                   // set under the enforcer's lock, before ended is closed
	end      context.CancelCauseFunc // cancels the context from WithContext; nil if there is none
	// shortened is the channel that Shortened returns, and expires the last time sent on it. Both are guarded by the
	// enforcer's lock.
	shortened chan time.Time
	expires   time.Time
}

// Grant authorizes a long-lived call, or returns the error from Allow. The caller must release the grant when the call
// ends.
func (j *Enforcer) Grant(identity *Identity, a Action, target []byte) (*Grant, error) {
	if identity == nil {
		identity = anonymous
	}
	g := &Grant{enforcer: j, identity: identity, action: a, target: append([]byte(nil), target...), revoked: make(chan struct{})}
	j.mu.Lock()
	if j.grants == nil {
		j.grants = map[*Grant]struct{}{}
	}
	j.grants[g] = struct{}{} // register before checking, so that no policy change is missed
	j.mu.Unlock()
	if err := j.Allow(identity, a, target); err != nil {
		g.Release()
		return nil, err
	}
	return g, nil
}

// Revoked returns a channel that is closed when the grant is revoked. Err then returns the reason.
func (g *Grant) Revoked() <-chan struct{} { return g.revoked }

// Err returns nil until the grant is revoked, and then an Unauthenticated or Forbidden error. If the client can act on
// the cause, the detail "reason" is expired, revoked or blocked.
func (g *Grant) Err() error {
	select {
	case <-g.revoked:
		return g.err
	default:
		return nil
	}
}

// Shortened returns a channel that receives the new expiration time of the caller's credentials, within a tick of a
// rotation that has shortened them.
func (g *Grant) Shortened() <-chan time.Time {
	if g.enforcer == nil {
		return nil
	}
	g.enforcer.mu.Lock()
	defer g.enforcer.mu.Unlock()
	if g.shortened == nil {
		g.shortened, g.expires = make(chan time.Time, 1), g.identity.Expires
	}
	return g.shortened
}

// reportExpiry sends a changed expiration time to the channel of Shortened. If that is full, the next tick retries.
func (g *Grant) reportExpiry(p *Policy) {
	if expires := p.Expires(g.identity); !expires.Equal(g.expires) && !expires.IsZero() {
		select {
		case g.shortened <- expires:
			g.expires = expires
		default:
		}
	}
}

// Release unregisters the grant. It is idempotent.
func (g *Grant) Release() {
	if g.enforcer == nil {
		return
	}
	g.enforcer.mu.Lock()
	defer g.enforcer.mu.Unlock()
	delete(g.enforcer.grants, g)
}

// revokeStaleGrants revokes the grants that are no longer allowed.
func (j *Enforcer) revokeStaleGrants() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.Policy().Enforced {
		return
	}
	for g := range j.grants {
		g.reportExpiry(j.Policy())
		if err := j.Allow(g.identity, g.action, g.target); err != nil {
			g.err = err
			close(g.revoked)
			delete(j.grants, g)
			if g.end != nil {
				g.end(err)
			}
		}
	}
}
