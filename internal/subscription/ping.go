package subscription

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Pinger is a sink that can test its access to the external system inexpensively.
type Pinger interface {
	// Ping connects and, if that needs no delivery, authenticates. Its error contains no secrets.
	Ping(ctx context.Context) error
}

// PingSink opens a subscription's sink, which reads its secrets. If connect is set, it also tests the connection. Unlike
// CheckSink, it runs no statements on the target's tables.
func PingSink(ctx context.Context, open Factory, s *resource.Subscription, connect bool) error {
	if open == nil {
		return errs.New(errs.Unsupported, "this binary was built without the %q sink", s.To.Kind())
	}
	r, err := open(s)
	if err != nil {
		return err
	}
	var opened interface{ Close() } = r.Sink
	if r.TxSink != nil {
		opened = r.TxSink
	}
	defer opened.Close()
	if remote, ok := opened.(Pinger); ok && connect {
		return remote.Ping(ctx)
	}
	return nil
}
