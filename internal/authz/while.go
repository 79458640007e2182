package authz

import "context"

// While returns a context that ends with ctx, or when the right does. Its cause is then why. There is one at a time. Cancel it when the call is over.
func (g *Grant) While(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if g.judge != nil {
		g.judge.mu.Lock()
		defer g.judge.mu.Unlock()
		if g.end = cancel; g.err != nil {
			cancel(g.err)
		}
	}
	return ctx, func() { cancel(nil) }
}
