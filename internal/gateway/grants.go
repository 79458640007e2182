package gateway

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// grantedReader is a reader that fails once its caller loses read permission.
type grantedReader struct {
	event.Reader
	grant  *authz.Grant
	follow bool // Next may block indefinitely

	lastCtx  context.Context // context of the last Next call; rarely changes
	grantCtx context.Context // lastCtx, also canceled when the grant is revoked
	cancel   context.CancelFunc
}

// Next implements event.Reader.
func (r *grantedReader) Next(ctx context.Context) (event.Batch, error) {
	if err := r.grant.Err(); err != nil {
		return event.Batch{}, err
	}
	if r.follow {
		ctx = r.contextFor(ctx)
	}
	b, err := r.Reader.Next(ctx)
	if err != nil && r.grant.Err() != nil {
		return event.Batch{}, r.grant.Err()
	}
	return b, err
}

// contextFor returns a child of ctx that is also canceled when the grant is revoked. It reuses the child for as long as
// ctx stays the same.
func (r *grantedReader) contextFor(ctx context.Context) context.Context {
	if ctx != r.lastCtx {
		if r.cancel != nil {
			r.cancel()
		}
		r.lastCtx = ctx
		r.grantCtx, r.cancel = r.grant.WithContext(ctx)
	}
	return r.grantCtx
}

// Close implements event.Reader.
func (r *grantedReader) Close() {
	if r.cancel != nil {
		r.cancel()
	}
	r.grant.Release()
	r.Reader.Close()
}

const (
	// revokeGracePeriod is how long a handler may finish its in-flight tasks after it loses permission.
	revokeGracePeriod = 5 * time.Second
	// maxEarlyDrain is the maximum time before its credentials expire at which a handler is asked to reattach. This
	// gives other handlers, or its own new connection, time to take over.
	maxEarlyDrain = 30 * time.Second
)

// watchGrants detaches a handler when its caller loses one of the grants of grantKinds. The handler gets no new
// tasks, may finish those in flight, and receives the reason. Shortly before its credentials expire, it is asked to
// reattach with new ones, so that no command has to wait. watchGrants returns when the handler has left, which cancels
// ctx.
func (es *entityService) watchGrants(ctx context.Context, caller Caller, grants []*authz.Grant, a *entity.Attached, h entity.Handler) {
	grantCtx := ctx
	var shortened <-chan time.Time // all grants have the same caller
	for _, k := range grants {
		defer k.Release()
		var end context.CancelFunc
		grantCtx, end = k.WithContext(grantCtx)
		defer end()
		shortened = k.Shortened()
	}
	var expiring <-chan time.Time
	for until := caller.Identity.Expires; grantCtx.Err() == nil; {
		if !until.IsZero() {
			remaining := until.Sub(es.clock.Now())
			expiring = time.After(remaining - min(remaining/10, maxEarlyDrain))
		}
		select {
		case until = <-shortened:
		case <-expiring:
			a.Drain("handler credentials expire soon; attach again with new ones")
			<-grantCtx.Done()
		case <-grantCtx.Done():
		}
	}
	if ctx.Err() != nil {
		return
	}
	reason := context.Cause(grantCtx)
	a.Drain("handler is no longer authorized: " + reason.Error())
	grace := time.NewTimer(revokeGracePeriod)
	defer grace.Stop()
	select {
	case <-grace.C:
		h.End(reason)
	case <-ctx.Done():
	}
}

// grantKinds returns a Serve grant for each kind and an Execute grant for each other kind that it sends actions to, or
// the error for the first permission that the caller lacks.
func (es *entityService) grantKinds(caller Caller, kinds []entity.KindConfig) (grants []*authz.Grant, err error) {
	grant := func(action Action, kind string) {
		if err != nil {
			return
		}
		var one *authz.Grant
		if one, err = es.auth.Grant(caller, action, []byte(kind)); err == nil {
			grants = append(grants, one)
		}
	}
	targets := map[string]bool{}
	for i := range kinds {
		grant(authz.Serve, kinds[i].Name)
		for _, to := range kinds[i].Sends {
			if to != kinds[i].Name && !targets[to] {
				targets[to] = true
				grant(authz.Execute, to)
			}
		}
	}
	if err != nil {
		releaseAll(grants)
		return nil, err
	}
	return grants, nil
}

// releaseAll releases every grant.
func releaseAll(grants []*authz.Grant) {
	for _, g := range grants {
		g.Release()
	}
}
