package authz

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

// Judge holds callers to the policy that is in force. The zero Judge refuses nobody. It is safe for concurrent use.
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

// Policy is what holds now.
func (j *Judge) Policy() *Policy {
	if p := j.policy.Load(); p != nil {
		return p
	}
	return open
}

// Set has a policy hold from now on. Open calls end whose right it does not give.
func (j *Judge) Set(p *Policy) {
	j.policy.Store(p)
	j.review()
}

// Tick tells the time, which ends what it is over for, and gives what was refused and not reported yet. It is to be called every second or so.
func (j *Judge) Tick(now time.Time) []Refusal {
	j.now.Store(now.UnixNano())
	j.review()
	return j.refused.due(now, j.again)
}

// Allow refuses who may not do something, in a closed cluster; in an open one it notes whom it would refuse. A nil identity is nobody's.
func (j *Judge) Allow(who *Identity, a Action, what []byte) error {
	if who == nil {
		who = nobody
	}
	p := j.Policy()
	if p.Unknown {
		return errUnknown(who, a)
	}
	what = what[:min(len(what), longestName)] // nothing has a longer one, and it is remembered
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

// errUnknown lets through what says nothing of events, so that people see what the node waits for.
func errUnknown(who *Identity, a Action) error {
	if who.Server || who.Admin || a == Observe || a > Admin {
		return nil
	}
	return errs.New(errs.Unavailable, "this node has not loaded the access rules yet; nothing was written: retry, or use another node").With("reason", "access")
}

// May is Allow for what an answer leaves out when the caller may not see it: nobody is refused, so nothing is noted.
func (j *Judge) May(who *Identity, a Action, what []byte) bool {
	return !j.Policy().Closed || j.Admits(who, a, what)
}

// Admits reports whether the rules allow somebody something, also while they refuse nobody.
func (j *Judge) Admits(who *Identity, a Action, what []byte) bool {
	if who == nil {
		who = nobody
	}
	return j.Policy().Decide(who, a, what).Allowed && !j.over(who)
}

// over reports whether the time of what proved an identity has ended.
func (j *Judge) over(who *Identity) bool {
	return !who.Until.IsZero() && who.Until.UnixNano() <= j.now.Load()
}

// ended is why somebody is refused whom the rules allow what was asked for.
const ended = "credentials expired"

// longestName is that of topics, kinds and subscriptions.
const longestName = 255

// again says why a refusal would come again; empty: it would not.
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

// Refused lists what was refused since a moment, or would have been, and would be again. Others are those for which there was no room.
func (j *Judge) Refused(since time.Time) (all []Refusal, others uint64) {
	return j.refused.list(since, j.again)
}

// Grant is an open call's right to go on. The zero Grant never ends.
type Grant struct {
	judge  *Judge
	who    *Identity
	action Action
	what   []byte
	ended  chan struct{}
	err    error                   // set before ended is closed, under the judge's lock
	end    context.CancelCauseFunc // of While; nil: nobody has asked for it
}

// Grant gives an open call the right to do something until its right ends, or the error of Allow. It is to be released when the call ends.
func (j *Judge) Grant(who *Identity, a Action, what []byte) (*Grant, error) {
	if who == nil {
		who = nobody
	}
	g := &Grant{judge: j, who: who, action: a, what: append([]byte(nil), what...), ended: make(chan struct{})}
	j.mu.Lock()
	if j.grants == nil {
		j.grants = map[*Grant]struct{}{}
	}
	j.grants[g] = struct{}{} // before it is judged: no policy comes in between unseen
	j.mu.Unlock()
	if err := j.Allow(who, a, what); err != nil {
		g.Release()
		return nil, err
	}
	return g, nil
}

// Ended is closed when the right has ended; Err says why then.
func (g *Grant) Ended() <-chan struct{} { return g.ended }

// Err is why the right has ended: unauthenticated or forbidden, with the detail reason where the client can do something about it
// (expired, revoked, blocked). Nil before Ended is closed.
func (g *Grant) Err() error {
	select {
	case <-g.ended:
		return g.err
	default:
		return nil
	}
}

// Release gives the right back. It can be called again.
func (g *Grant) Release() {
	if g.judge == nil {
		return
	}
	g.judge.mu.Lock()
	defer g.judge.mu.Unlock()
	delete(g.judge.grants, g)
}

// review ends the grants whose right has ended.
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
