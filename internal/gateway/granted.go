package gateway

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// grantedReader ends when its reader may not read any more.
type grantedReader struct {
	event.Reader
	grant  *authz.Grant
	follow bool // it may wait for long

	asked context.Context // the one that Next was last called with, mostly always the same
	while context.Context // it, until the right ends
	end   context.CancelFunc
}

// Next is that of event.Reader.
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

// Close is that of event.Reader.
func (r *grantedReader) Close() {
	if r.end != nil {
		r.end()
	}
	r.grant.Release()
	r.Reader.Close()
}

const (
	// lastTasks is how long a handler may finish what it has in hand when it may not serve any more.
	lastTasks = 5 * time.Second
	// earlyDrain is how long before its credential ends a handler is asked to attach again, at most: meanwhile others, or it itself, take over.
	earlyDrain = 30 * time.Second
)

// serveWhile ends an attachment when its caller may not serve one of the kinds any more: it gets no more tasks, may finish what it has, and is told
// why. A little before its credential ends, it is asked to attach again with a newer one, so that no command has to wait. It returns when
// the handler has left, which ends ctx.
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

// grantKinds gives the right to serve kinds, or the error of the first that the caller may not serve.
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
