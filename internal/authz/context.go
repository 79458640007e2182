package authz

import "context"

// WithContext returns a child of ctx that is canceled when the grant is revoked, with the grant's error as its cause.
// Only the most recently returned context is canceled on revocation. Call cancel when the call ends.
func (g *Grant) WithContext(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if g.enforcer != nil {
		g.enforcer.mu.Lock()
		defer g.enforcer.mu.Unlock()
		if g.end = cancel; g.err != nil {
			cancel(g.err)
		}
	}
	return ctx, func() { cancel(nil) }
}
