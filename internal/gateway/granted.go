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

	asked context.Context // context of the last Next call; rarely changes
	while context.Context // lastCtx, also canceled when the grant is revoked
	end   context.CancelFunc
}

// Next implements event.Reader.
func (r *grantedReader) Next(ctx context.Context) (event.Batch, error) {
	if err := r.grant.Err(); err != nil {
		return event.Batch{}, err
	}
	if r.follow {
		ctx = r.granted(ctx)
	}
	b, err := r.Reader.Next(ctx)
	if err != nil && r.grant.Err() != nil {
		return event.Batch{}, r.grant.Err()
	}
	return b, err
}

func (r *grantedReader) granted(ctx context.Context) context.Context {
	if ctx != r.asked {
		if r.end != nil {
			r.end()
		}
		r.asked = ctx
		r.while, r.end = r.grant.While(ctx)
	}
	return r.while
}

// Close implements event.Reader.
func (r *grantedReader) Close() {
	if r.end != nil {
		r.end()
	}
	r.grant.Release()
	r.Reader.Close()
}

const (
	// revokeGracePeriod is how long a handler may finish its in-flight tasks after it loses permission.
	lastTasks = 5 * time.Second
	// maxEarlyDrain is the maximum time before its credentials expire at which a handler is asked to reattach. This
	// gives other handlers, or its own new connection, time to take over.
	earlyDrain = 30 * time.Second
)

// watchGrants detaches a handler when its caller loses permission to serve one of its kinds. The handler gets no new
// tasks, may finish those in flight, and receives the reason. Shortly before its credentials expire, it is asked to
// reattach with new ones, so that no command has to wait. watchGrants returns when the handler has left, which cancels
// ctx.
func (g *Gateway) serveWhile(ctx context.Context, who Caller, kinds []*authz.Grant, a *entity.Attached, h entity.Handler) {
	while := ctx
	for _, k := range kinds {
		defer k.Release()
		var end context.CancelFunc
		while, end = k.While(while)
		defer end()
	}
	if until := who.Identity.Until; !until.IsZero() {
		rest := until.Sub(g.clock.Now())
		soon := func() { a.Drain("handler credentials expire soon; attach again with new ones") }
		defer time.AfterFunc(rest-min(rest/10, earlyDrain), soon).Stop()
	}
	<-while.Done()
	if ctx.Err() != nil {
		return
	}
	why := context.Cause(while)
	a.Drain("handler is no longer authorized: " + why.Error())
	late := time.NewTimer(lastTasks)
	defer late.Stop()
	select {
	case <-late.C:
		h.End(why)
	case <-ctx.Done():
	}
}

// grantKinds returns a Serve grant for each kind, or the error for the first kind that the caller may not serve.
func (g *Gateway) grantKinds(who Caller, kinds []entity.KindConfig) (grants []*authz.Grant, err error) {
	for i := range kinds {
		one, err := g.auth.Grant(who, authz.Serve, []byte(kinds[i].Name))
		if err != nil {
			releaseAll(grants)
			return nil, err
		}
		grants = append(grants, one)
	}
	return grants, nil
}

func releaseAll(grants []*authz.Grant) {
	for _, g := range grants {
		g.Release()
	}
}
