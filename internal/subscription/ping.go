package subscription

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/resource"
)

// Pinger is a sink that can test its access to the external system inexpensively.
type Pinger interface {
	// Ping connects and, if that needs no delivery, authenticates. Its error contains no secrets.
	Ping(ctx context.Context) error
}

// OpenTarget opens a subscription's sink for a probe, which reads its secrets. Unlike CheckSink, the target's Ping runs no
// statements on the sink's tables. The caller must close the target.
func OpenTarget(open Factory, s *resource.Subscription) (login.Target, error) {
	if open == nil {
		return login.Target{}, errs.New(errs.Unsupported, "this binary was built without the %q sink", s.To.Kind())
	}
	r, err := open(s)
	if err != nil {
		return login.Target{}, err
	}
	var opened any = r.Sink
	if r.TxSink != nil {
		opened = r.TxSink
	}
	target := login.Target{Account: login.AccountOf(opened), Close: r.Close}
	target.Ping = func(context.Context) error { return nil }
	if remote, ok := opened.(Pinger); ok {
		target.Ping = remote.Ping
	}
	return target, nil
}
