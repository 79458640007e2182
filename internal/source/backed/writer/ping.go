package writer

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/login"
)

// Ping implements source.Pinger.
func (f *Connector) Ping(ctx context.Context) error {
	return f.cluster.Ping(ctx)
}

// Account implements login.Holder.
func (f *Connector) Account() *login.Account { return f.cluster.Account() }
