package sqlsink

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/login"
)

// Ping implements subscription.Pinger.
func (s Store[C]) Ping(ctx context.Context) error {
	return s.WithConn(ctx, func(C) error { return nil })
}

// Account implements login.Holder.
func (s Store[C]) Account() *login.Account { return login.AccountOf(s.db) }
