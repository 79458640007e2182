package meta

import (
	"context"
	"errors"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// revocationGracePeriod is how long a proposal awaits its outcome after its caller has lost access.
const revocationGracePeriod = time.Second

// outlastRevocation returns a context that ends with ctx, but later if the caller has lost access. A change can revoke
// its own caller's access just before its outcome arrives, and must not be reported as forbidden then.
func outlastRevocation(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return ctx, func() {}
	}
	detached, cancel := detach(ctx)
	stop := context.AfterFunc(ctx, func() {
		switch code := errs.CodeOf(context.Cause(ctx)); {
		case code == errs.Forbidden, code == errs.Unauthenticated:
			time.AfterFunc(revocationGracePeriod, cancel)
		case errors.Is(ctx.Err(), context.Canceled):
			cancel()
		}
	})
	return detached, func() {
		stop()
		cancel()
	}
}

// detach returns a context with the values and the deadline of ctx, which is not canceled with it.
func detach(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithDeadline(context.WithoutCancel(ctx), deadline)
	}
	return context.WithCancel(context.WithoutCancel(ctx))
}
