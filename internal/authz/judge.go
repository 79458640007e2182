package authz

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// Enforcer applies the current policy to callers. The zero value denies nothing. It is safe for concurrent use.
type Judge struct {
	policy  atomic.Pointer[Policy]
	now     atomic.Int64
	refused refusals

	mu     sync.Mutex
	grants map[*Grant]struct{}
}

var (
	open   = NewPolicy(Facts{})
	nobody = &Identity{}
)

// Policy returns the current policy.
func (j *Judge) Policy() *Policy {
	if p := j.policy.Load(); p != nil {
		return p
	}
	return open
}

// Set installs a new policy and revokes the grants that it does not allow.
func (j *Judge) Set(p *Policy) {
	j.policy.Store(p)
	j.review()
}

// Tick sets the current time, revokes grants whose credentials have expired, and returns the denials that are due to be
// reported. Call it about once a second.
func (j *Judge) Tick(now time.Time) []Refusal {
	j.now.Store(now.UnixNano())
	j.review()
	return j.refused.due(now, j.again)
}

// Allow returns an error if the caller may not perform the action in enforced mode. In permissive mode, it only records
// the would-be denial. A nil identity is anonymous.
func (j *Judge) Allow(who *Identity, a Action, what []byte) error {
	if who == nil {
		who = nobody
	}
	p := j.Policy()
	if p.Unknown {
		return errUnknown(who, a)
	}
	what = what[:min(len(what), longestName)] // no valid name is longer, and the name is cached
	d, over := p.Decide(who, a, what), j.over(who)
	if d.Allowed && !over {
		return nil
	}
	if d.anew {
		if p.Closed {
			return d.err
		}
		return nil
	}
	now := j.now.Load()
	by := d.By
	if over {
		by = ended
	}
	j.refused.note(d, by, who, a, what, now)
	switch {
	case !p.Closed:
		return nil
	case over:
		return errExpired(who, time.Unix(0, now))
	}
	return d.Err(who, a, what)
}

// checkBeforePolicy decides a request before this node has loaded the policy. It allows only actions that reveal no
// events, so that operators can see what the node is waiting for.
func errUnknown(who *Identity, a Action) error {
	if who.Server || who.Admin || a == Observe || a > Admin {
		return nil
	}
	return errs.New(errs.Unavailable, "this node has not loaded the access rules yet; nothing was written: retry, or use another node").With("reason", "access")
}

// May reports whether Allow would succeed, without recording a denial. Use it to filter items out of a response.
func (j *Judge) May(who *Identity, a Action, what []byte) bool {
	return !j.Policy().Closed || j.Admits(who, a, what)
}

// Admits reports whether the rules allow an action, regardless of whether they are enforced.
func (j *Judge) Admits(who *Identity, a Action, what []byte) bool {
	if who == nil {
		who = nobody
	}
	return j.Policy().Decide(who, a, what).Allowed && !j.over(who)
}

// expired reports whether an identity's credentials have expired.
func (j *Judge) over(who *Identity) bool {
	return !who.Until.IsZero() && who.Until.UnixNano() <= j.now.Load()
}

// reasonExpired is the denial reason for a caller whose credentials have expired.
const ended = "credentials expired"

// maxNameLen is the maximum length of a topic, kind or subscription name.
const longestName = 255

// recheck returns the reason why a recorded request would still be denied, or "" if it would now be allowed.
func (j *Judge) again(e *entry) string {
	switch d := j.Policy().Decide(e.who, e.action, []byte(e.what)); {
	case j.over(e.who):
		return ended
	case d.Allowed, d.anew:
		return ""
	default:
		return d.By
	}
}

// Refused returns the actual or would-be denials since a time that the current policy would repeat. The result others
// counts denials that were not tracked because the table was full.
func (j *Judge) Refused(since time.Time) (all []Refusal, others uint64) {
	return j.refused.list(since, j.again)
}

// Grant is the revocable permission of a long-lived call. The zero Grant is never revoked.
type Grant struct {
	judge  *Judge
	who    *Identity
	action Action
	what   []byte
	ended  chan struct{}
	err    error                   // set under the enforcer's lock, before ended is closed
	end    context.CancelCauseFunc // cancels the context from WithContext; nil if there is none
}

// Grant authorizes a long-lived call, or returns the error from Allow. The caller must release the grant when the call
// ends.
func (j *Judge) Grant(who *Identity, a Action, what []byte) (*Grant, error) {
	if who == nil {
		who = nobody
	}
	g := &Grant{judge: j, who: who, action: a, what: append([]byte(nil), what...), ended: make(chan struct{})}
	j.mu.Lock()
	if j.grants == nil {
		j.grants = map[*Grant]struct{}{}
	}
	j.grants[g] = struct{}{} // register before checking, so that no policy change is missed
	j.mu.Unlock()
	if err := j.Allow(who, a, what); err != nil {
		g.Release()
		return nil, err
	}
	return g, nil
}

// Ended returns a channel that is closed when the grant is revoked. Err then returns the reason.
func (g *Grant) Ended() <-chan struct{} { return g.ended }

// Err returns nil until the grant is revoked, and then an Unauthenticated or Forbidden error. If the client can act on
// the cause, the detail "reason" is expired, revoked or blocked.
func (g *Grant) Err() error {
	select {
	case <-g.ended:
		return g.err
	default:
		return nil
	}
}

// Release unregisters the grant. It is idempotent.
func (g *Grant) Release() {
	if g.judge == nil {
		return
	}
	g.judge.mu.Lock()
	defer g.judge.mu.Unlock()
	delete(g.judge.grants, g)
}

// revokeStaleGrants revokes the grants that are no longer allowed.
func (j *Judge) review() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if !j.Policy().Closed {
		return
	}
	for g := range j.grants {
		if err := j.Allow(g.who, g.action, g.what); err != nil {
			g.err = err
			close(g.ended)
			delete(j.grants, g)
			if g.end != nil {
				g.end(err)
			}
		}
	}
}
