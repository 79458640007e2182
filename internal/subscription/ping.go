package subscription

import (
	"context"
	"errors"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
)

// Pinger is a sink that can test its access to the external system inexpensively.
type Pinger interface {
	// Ping connects and, if that needs no delivery, authenticates. Its error contains no secrets.
	Ping(ctx context.Context) error
}

// rejectedLoginCodes has the values of Failure.Code for wrong credentials and locked accounts.
var rejectedLoginCodes = []string{
	"28000", "28P01", // PostgreSQL
	"1045", "1698", "3118", "3955", "4150", "4151", // MySQL and MariaDB
	"58",        // Kafka
	"WRONGPASS", // Redis
}

// PingSink opens a subscription's sink, which reads its secrets. If connect is set, it also tests the connection. Unlike
// CheckSink, it runs no statements on the target's tables. A rejected login has the code errs.Unauthenticated.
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
		err = remote.Ping(ctx)
	}
	var failure *Failure
	if errors.As(err, &failure) && slices.Contains(rejectedLoginCodes, failure.Code) {
		return errs.New(errs.Unauthenticated, "%w", err)
	}
	return err
}
