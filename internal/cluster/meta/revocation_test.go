package meta

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestOnlyRevocationHasAGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			cause         error
			timeout, want time.Duration
		}{
			{context.Canceled, time.Hour, 0},
			{errs.New(errs.Forbidden, "the rule has changed"), time.Hour, revocationGracePeriod},
			{errs.New(errs.Unauthenticated, "the token is revoked"), time.Hour, revocationGracePeriod},
			{errs.New(errs.Forbidden, "the deadline is near"), time.Millisecond, time.Millisecond},
		} {
			limited, release := context.WithTimeout(t.Context(), c.timeout)
			caller, end := context.WithCancelCause(limited)
			ctx, cancel := outlastRevocation(caller)
			began := time.Now()
			end(c.cause)
			<-ctx.Done()
			if got := time.Since(began); got != c.want {
				t.Errorf("%v: the context ended after %v, want %v", c.cause, got, c.want)
			}
			cancel()
			release()
		}
	})
}
