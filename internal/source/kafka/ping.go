package kafka

import (
	"context"

	"github.com/gesta-db/gesta/internal/connector/login"
)

// Ping implements source.Pinger.
func (o *Connector) Ping(ctx context.Context) error {
	return o.cluster.Ping(ctx)
}

// Account implements login.Holder.
func (o *Connector) Account() *login.Account { return o.cluster.Account() }
