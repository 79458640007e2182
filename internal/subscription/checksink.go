package subscription

import (
	"context"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/resource"
)

// CheckSink opens a subscription's sink as its worker would and, if the sink supports it, checks that the external
// system is reachable within the timeout. It returns warnings for the operator when the check succeeds.
func CheckSink(ctx context.Context, open Factory, s *resource.Subscription, timeout time.Duration) (notes []string, err error) {
	if open == nil {
		return nil, nil
	}
	r, err := open(s)
	if errs.CodeOf(err) == errs.Invalid && errs.As(err).Details["secret"] != "" {
		return nil, errs.New(errs.Unavailable, "%w", err) // the resource itself may still be valid
	}
	if err != nil {
		return nil, err
	}
	var opened interface{ Close() } = r.Sink
	if r.TxSink != nil {
		opened = r.TxSink
	}
	defer opened.Close()
	login.AccountOf(opened).RetryFor(ctx)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	switch remote := opened.(type) {
	case interface {
		Check(ctx context.Context) ([]string, error)
	}:
		notes, err = remote.Check(ctx)
	case interface {
		Reach(ctx context.Context) error
	}:
		err = remote.Reach(ctx)
	}
	if err != nil {
		return nil, errs.New(errs.Unavailable, "%w", err)
	}
	return notes, nil
}
